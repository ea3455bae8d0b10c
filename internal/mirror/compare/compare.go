// Package compare compares mirrored topics with their source, as Kafka's consumers get both. It works in steps, between which it
// keeps a cursor and a Memory. A partition is compared up to the end that its copy had when its turn came, so the work ends under any load.
//
// What cannot be read is an error or a difference. Each replica of a compacted topic is cleaned at its own time, so there a record
// may be on one side only, if the latest value of its key agrees.
package compare

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const (
	// A step ends at its first chance after stepTime, or after differencesMax.
	stepTime       = 2 * time.Second
	differencesMax = 100
	// A step that gets nowhere is tried again, as an election on either side may require.
	attemptsMax = 10
	retryDelay  = 300 * time.Millisecond
)

// Options holds the two sides.
type Options struct {
	Backend backend.Backend
	Cold    partition.ColdSource // may be nil
	Clock   clock.Clock
	Source  source.Cluster
	Memory  *Memory
}

// cursor is the first partition that is not finished.
type cursor struct {
	Topic     string `json:"t"`
	Partition uint32 `json:"p"`
	// Group is that of the partition if it is begun. Then the offsets from Next to End are left.
	Group uint64 `json:"g,omitempty"`
	Next  uint64 `json:"n,omitempty"`
	End   uint64 `json:"e,omitempty"`
	Start uint64 `json:"s,omitempty"`
	// Turn counts the advances of the partition's keyCheck, and is 0 without one.
	Turn uint64 `json:"k,omitempty"`
}

type step struct {
	Options
	deadline time.Time
	at       cursor
	keys     *keyCheck                   // of the partition at the cursor
	result   adminapi.MirrorVerification // of all before the cursor
}

// Step goes on for a few seconds from the cursor of the previous result, or from "". The topics are sorted by name. It reports the
// first record that differs in each partition.
func Step(ctx context.Context, o Options, topics []*mirrors.Topic, from string) (adminapi.MirrorVerification, error) {
	s := step{Options: o, deadline: o.Clock.Now().Add(stepTime)}
	if text, err := base64.RawURLEncoding.DecodeString(from); from != "" && (err != nil || json.Unmarshal(text, &s.at) != nil) {
		return s.result, galgo.Errorf(galgo.CodeInvalidFormat, "the cursor does not come from a comparison of a mirror; begin without one")
	}
	if s.keys = o.Memory.take(s.at); s.keys == nil && s.at.Turn > 0 {
		return s.result, galgo.Errorf(galgo.CodeResourceNotFound, "cannot go on comparing the keys of topic %.300q, because this node does not have those of the last step; "+
			"begin again, send all steps to one node, and run at most %d comparisons at a time", s.at.Topic, waitingMax)
	}
	defer func() { o.Memory.put(s.at, s.keys, o.Clock.Now()) }()
	for begin, attempt := s.at, 1; ; attempt++ {
		switch done, err := s.run(ctx, topics); {
		case done:
			return s.result, nil
		case s.at != begin: // The next step meets the error again, if it lasts.
			text, _ := json.Marshal(s.at)
			s.result.Cursor = base64.RawURLEncoding.EncodeToString(text)
			return s.result, nil
		case attempt == attemptsMax || attempt > 1 && s.isOver() || !clock.Sleep(ctx, o.Clock, retryDelay):
			return adminapi.MirrorVerification{}, galgo.Errorf(galgo.CodeLifecycleBusy, "cannot compare the mirror: %v; try again, or choose other topics with --topics", err)
		}
	}
}

func (s *step) isOver() bool {
	return s.Clock.Now().After(s.deadline) || len(s.result.Differences) >= differencesMax
}

// run moves the cursor unless it returns an error, or nothing is left.
func (s *step) run(ctx context.Context, topics []*mirrors.Topic) (done bool, _ error) {
	pairs, err := s.list(ctx, topics)
	if err != nil {
		return false, err
	}
	for len(pairs) > 0 {
		n := min(len(pairs), windowMax)
		if pairs[0].resumed { // It is large, so the step may not get to the others.
			n = 1
		}
		if err := s.begin(ctx, pairs[:n]); err != nil {
			return false, err
		}
		for _, p := range pairs[:n] {
			if err := s.finish(ctx, p); err != nil || !p.isDone() {
				return false, err
			}
		}
		if pairs = pairs[n:]; s.isOver() {
			break
		}
	}
	return len(pairs) == 0, nil
}

// list returns the partitions from the cursor on. A topic that cannot be compared has one pair, which says so.
func (s *step) list(ctx context.Context, topics []*mirrors.Topic) (pairs []*pair, _ error) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *mirrors.Topic) bool { return t.Name < s.at.Topic })
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	view := s.Backend.View() // It is older than all that is read of the source and of the partitions.
	all, err := s.Source.Describe(ctx, names)
	if err != nil {
		return nil, err
	}
	for _, t := range topics {
		first := uint32(0)
		if t.Name == s.at.Topic {
			first = s.at.Partition
		}
		here, there, err := findTopic(view, &all, t)
		if err != nil && first < pastTopic {
			p := &pair{there: source.Partition{Topic: t.Name, Index: pastTopic - 1}}
			p.found.Differences, pairs = []string{fmt.Sprintf("topic %q was not compared: %v", t.Name, err)}, append(pairs, p)
		}
		for i := first; err == nil && i < min(here.Partitions, uint32(len(there.Leaders))); i++ {
			p := newPair(&s.Options, view, t, here, there, i)
			if p.resumed = p.here.Group == s.at.Group; p.resumed {
				p.start, p.next, p.end, p.keys, p.found = s.at.Start, s.at.Next, s.at.End, s.keys, adminapi.MirrorVerification{}
			}
			pairs = append(pairs, p)
		}
	}
	return pairs, nil
}

// pastTopic is above all partitions.
const pastTopic = 1 << 30

func findTopic(view *metadata.View, all *source.Description, t *mirrors.Topic) (*metadata.Topic, *source.Topic, error) {
	here, exists := view.TopicOfMirror(t)
	i, listed := slices.BinarySearchFunc(all.Topics, t.Name, func(t source.Topic, name string) int { return strings.Compare(t.Name, name) })
	switch m, ok := view.Mirrors().Get(t.Mirror); {
	case !exists || !ok:
		return nil, nil, errors.New("it or its mirror has been deleted here")
	case m.ClusterID != all.ClusterID:
		return nil, nil, fmt.Errorf("the source is the cluster %q, and the copy is of %q", all.ClusterID, m.ClusterID)
	case !listed:
		return nil, nil, errors.New("the source has deleted it")
	case all.Topics[i].Err != nil:
		return nil, nil, all.Topics[i].Err
	case all.Topics[i].ID != t.SourceID:
		return nil, nil, errors.New("it has another id at the source, which has deleted it and created it again")
	case min(int(here.Partitions), len(all.Topics[i].Leaders)) == 0:
		return nil, nil, errors.New("one side has no partition")
	}
	return here, &all.Topics[i], nil
}

// finish compares the rest of a partition, or as much as time allows, and moves the cursor.
func (s *step) finish(ctx context.Context, p *pair) error {
	for p.err == nil {
		r, f := &s.result, p.found
		r.Records, r.Bytes, r.Compacted, r.Lag = r.Records+f.Records, r.Bytes+f.Bytes, r.Compacted+f.Compacted, r.Lag+f.Lag
		r.Differences, p.found = append(r.Differences, f.Differences...), adminapi.MirrorVerification{}
		if p.isDone() {
			if s.at, s.keys = (cursor{Topic: p.there.Topic, Partition: uint32(p.there.Index) + 1}), nil; p.here != nil {
				r.Partitions++
			}
			return nil
		}
		turn := uint64(0)
		if s.keys = p.keys; p.keys != nil {
			turn = s.at.Turn + 1
		}
		if s.at = (cursor{p.there.Topic, p.here.ID, p.here.Group, p.next, p.end, p.start, turn}); s.isOver() {
			return nil
		}
		s.advance(ctx, p)
	}
	return fmt.Errorf("%v: %w", p, p.err)
}
