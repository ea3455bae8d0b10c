package mirror

import (
	"context"
	"fmt"
	"testing"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
)

// keyedSource has the topic s.keys. Each letter of its log is a record with that key, and a dot is a hole.
type keyedSource struct {
	source.Cluster
	log string
}

func (s keyedSource) from(offset uint64) (b []byte) {
	for i, key := range []byte(s.log) {
		if key != '.' && uint64(i) >= offset {
			b = records.AppendPlain(b, int64(i), []records.Plain{{Key: []byte{key}, Value: []byte("v"), Time: 5}})
		}
	}
	return b
}

func (keyedSource) Describe(context.Context, []string) (source.Description, error) {
	return source.Description{Topics: []source.Topic{{Name: "s.keys", Leaders: []source.Leader{{}}}}}, nil
}

func (s keyedSource) Offsets(_ context.Context, _ []source.Partition, bound source.Bound) ([]source.Offset, error) {
	if bound == source.First {
		return []source.Offset{{}}, nil
	}
	return []source.Offset{{Value: uint64(len(s.log))}}, nil
}

func (s keyedSource) Fetch(_ context.Context, req source.FetchRequest) ([]source.Fetched, error) {
	return []source.Fetched{{Records: s.from(req.Positions[0].Offset), Stable: uint64(len(s.log))}}, nil
}

// addKeys copies a log into s.keys, which has the group 2.
func (r *rig) addKeys(log string) {
	topic := metadata.SourceTopic{Name: "s.keys", Firsts: []uint64{0}, Configs: map[string]string{schema.ConfigCleanupPolicy: "compact"}}
	c, _, err := r.View().PlanMirroredTopic(r.mirror().ID, topic, metadata.Defaults{CheckConfig: func(_, value string) (string, error) { return value, nil }})
	r.want(err, "<nil>")
	r.change(c)
	var copier records.Copier
	copier.Reset(keyedSource{log: log}.from(0), nil, records.Target{Limit: 1 << 20})
	run, _ := copier.Next()
	r.ApplyIn(r.t, 2, partition.Entry{Operation: partition.OpRaise})
	r.ApplyIn(r.t, 2, partition.Entry{Operation: partition.OpSource, Body: partition.Source{Version: 1}.Append(nil)})
	r.ApplyIn(r.t, 2, partition.Entry{Operation: partition.OpImport, Body: run.Batches})
}

func unverifiedTo(offset uint64) mirrors.Change {
	return mirrors.PutStops{Stops: []mirrors.Stop{{Group: 2, Reason: mirrors.Unverified, To: offset, AcceptedAt: 1}}}
}

func TestAnUnverifiedCopyIsCompared(t *testing.T) {
	for name, c := range map[string]struct {
		there        string
		to, extended uint64
		want         string
	}{
		"a replaced value":   {"a.b", 3, 0, "following []"},
		"a missed tombstone": {"..b", 3, 0, "stopped [{0 tombstones"},
		"behind":             {"a.b.c", 5, 0, "following [{0 unverified"},
		"a shortened source": {"a.b", 5, 0, "following []"},
		"another hole":       {"a.b", 3, 5, "following [{0 unverified"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.addKeys("a.b")
			r.change(unverifiedTo(c.to))
			r.beforeOp = func() { r.change(unverifiedTo(c.extended)) }
			r.want(newWorker(r.service, r.mirror()).verifyReached(t.Context(), keyedSource{log: c.there}), "<nil>")
			status := topicStatus(r.View(), r.topic("s.keys"), nil)
			r.want(fmt.Sprintln(status.State, status.Stops), c.want)
		})
	}
}

func TestAnUnverifiedCopyIsNotPromotedSilently(t *testing.T) {
	r := newRig(t)
	r.addKeys("a.b")
	r.change(unverifiedTo(3))
	p := promotion{Service: r.service, mirror: r.mirror()}
	p.checkCopies(t.Context(), new(round), new(round))
	r.want(p.Waits, "compares the keys of s.keys")
	lost := adminapi.PromoteRequest{MirrorTopics: adminapi.MirrorTopics{Name: "m"}, Lost: true, DryRun: true}
	r.want(fmt.Sprint(r.service.Promote(t.Context(), lost)), "deleted keys may have stayed")
}

func TestARecoveryLeavesCompactedCopiesUnverified(t *testing.T) {
	r := newRig(t)
	r.addKeys("a.b")
	m, err := metadata.Decode(r.View().EncodeState(), r.View().EncodeClients())
	r.want(err, "<nil>")
	m.Recover(&metadata.Recovery{Attempt: 1, Timestamp: 1 << 60})
	m, err = metadata.Decode(m.View().EncodeState(), m.View().EncodeClients())
	r.want(err, "<nil>")
	r.want(namesOf(unverifiedOf(m.View(), liveTopics(m.View(), r.mirror().ID, nil))), "[s.keys]")
}
