package restore

import (
	"slices"

	"galgo/internal/metadata"
)

// ops returns the ops that add the plan to the metadata, and last the one that starts the import. Each has its position
// as its Index.
func (p *plan) ops(number uint64) (ops []metadata.RestoreOp) {
	const most = metadata.RestoreBatchMax
	add := func(b metadata.RestoreBatch) {
		ops = append(ops, metadata.RestoreOp{Step: metadata.RestoreAdd, Number: number, Index: uint64(len(ops)), Batch: b})
	}
	for _, schemas := range p.schemas.batches() { // First, so that a producer finds its subject when it finds its topic.
		add(metadata.RestoreBatch{Schemas: schemas})
	}
	for streams := range slices.Chunk(p.streams, most) {
		add(metadata.RestoreBatch{Streams: streams})
	}
	for _, topics := range divide(p.topics, func(t plannedTopic) int { return len(t.Epochs) }, func(t plannedTopic, from, to int) metadata.RestoredTopic {
		t.First, t.Epochs = uint32(from), t.Epochs[from:to]
		return t.RestoredTopic
	}) {
		add(metadata.RestoreBatch{Topics: topics})
	}
	var rounds [][]metadata.RestoredToken // An op takes only one token of each user.
	for i := range p.users {
		add(metadata.RestoreBatch{Users: p.users[i : i+1]})
		for n, token := range p.tokens[i] {
			if n == len(rounds) {
				rounds = append(rounds, nil)
			}
			rounds[n] = append(rounds[n], token)
		}
	}
	for principals := range slices.Chunk(p.principals, 1) {
		add(metadata.RestoreBatch{Principals: principals})
	}
	for _, round := range rounds {
		for tokens := range slices.Chunk(round, most) {
			add(metadata.RestoreBatch{Tokens: tokens})
		}
	}
	for _, groups := range divide(p.groups, func(g metadata.RestoredGroup) int { return len(g.Offsets) }, func(g metadata.RestoredGroup, from, to int) metadata.RestoredGroup {
		g.Offsets = g.Offsets[from:to]
		return g
	}) {
		add(metadata.RestoreBatch{Groups: groups})
	}
	for configs := range slices.Chunk(p.configs, most) {
		add(metadata.RestoreBatch{Configs: configs})
	}
	for queues := range slices.Chunk(p.queues, most) {
		add(metadata.RestoreBatch{Queues: queues})
	}
	for denials := range slices.Chunk(p.denials, 1) { // Last, because a raise of the level in the middle of a restore adds them.
		add(metadata.RestoreBatch{Principals: denials})
	}
	return append(ops, metadata.RestoreOp{Step: metadata.RestoreImport, Number: number, Index: uint64(len(ops))})
}

// divide cuts objects that have lists into batches of at most metadata.RestoreBatchMax objects, and as many elements.
func divide[T, Part any](objects []T, length func(T) int, part func(o T, from, to int) Part) (batches [][]Part) {
	room := 0
	for _, o := range objects {
		for from, first := 0, true; first || from < length(o); first = false {
			if room == 0 {
				batches, room = append(batches, nil), metadata.RestoreBatchMax
			}
			to := min(length(o), from+room)
			batches[len(batches)-1] = append(batches[len(batches)-1], part(o, from, to))
			room, from = room-max(to-from, 1), to
		}
	}
	return batches
}
