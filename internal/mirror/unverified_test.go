package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/importer"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
)

// keyedSource has the topic s.keys. Each letter of its log is a record with that key, and a dot is a hole.
type keyedSource struct {
	source.Cluster
	log     string
	thinned uint64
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
	return []source.Fetched{{Records: s.from(req.Positions[0].Offset), Stable: uint64(len(s.log)), Thinned: s.thinned}}, nil
}

// addKeys copies a log into s.keys, which has the group 2.
func (r *rig) addKeys(log string) { r.addKeysWith("compact", log) }

func (r *rig) addKeysWith(policy, log string) {
	topic := metadata.SourceTopic{Name: "s.keys", Firsts: []uint64{0}, Configs: map[string]string{schema.ConfigCleanupPolicy: policy}}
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
			r.want(newWorker(r.service, r.mirror()).newVerifier(keyedSource{log: c.there}).verifyReached(t.Context()), "<nil>")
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
	lost := adminapi.PromoteRequest{MirrorTopics: adminapi.MirrorTopics{Name: "m"}, Lost: true, PartialTransactions: true, DryRun: true}
	r.want(fmt.Sprint(r.service.Promote(t.Context(), lost)), "deleted keys may have stayed")
}

func TestAnUnreadableBatchErasesNoLossOrDoubt(t *testing.T) {
	for earlier, warning := range map[mirrors.Reason]string{
		0: "(unreadable)", mirrors.Unverified: "deleted keys may have stayed", mirrors.Tombstones: "(unreadable, tombstones)", mirrors.Expired: "(unreadable, expired)",
	} {
		r := newRig(t)
		r.addKeys("a.b")
		r.change(mirrors.PutStops{Stops: []mirrors.Stop{{Group: 2, Reason: earlier, Offset: 1, To: 2, AcceptedAt: 1}}})
		want := stopsOf(r.View(), r.topic("s.keys"))
		r.change(mirrors.PutStops{Stops: []mirrors.Stop{{Group: 2, Reason: mirrors.Unreadable, Offset: 3}}})
		r.want(topicStatus(r.View(), r.topic("s.keys"), nil).State, "stopped")
		r.want(fmt.Sprint(r.service.Promote(t.Context(), adminapi.PromoteRequest{MirrorTopics: adminapi.MirrorTopics{Name: "m"}, Lost: true, PartialTransactions: true, DryRun: true})), warning)
		_, err := r.service.Accept(t.Context(), adminapi.MirrorTopics{Name: "m"})
		r.want(err, "<nil>")
		r.change(mirrors.PutStops{Stops: []mirrors.Stop{{Group: 2}}}) // Another administrator has done the same.
		if got := stopsOf(r.View(), r.topic("s.keys")); !slices.Equal(got, want) || (len(want) == 0) != (earlier == 0) {
			t.Errorf("the stops are %v, want %v", got, want)
		}
	}
}

func TestARecoveryLeavesAllCopiesUnverified(t *testing.T) {
	r := newRig(t)
	r.addKeys("a.b")
	m, err := metadata.Decode(r.View().EncodeState(), r.View().EncodeClients())
	r.want(err, "<nil>")
	m.Recover(&metadata.Recovery{Attempt: 1, Timestamp: 1 << 60})
	m, err = metadata.Decode(m.View().EncodeState(), m.View().EncodeClients())
	r.want(err, "<nil>")
	r.want(len(unverifiedOf(m.View(), liveTopics(m.View(), r.mirror().ID, nil))), "2")
}

// changingSource calls a function before each fetch.
type changingSource struct {
	keyedSource
	before             func(s *changingSource) error
	described, fetched int
}

func (s *changingSource) Describe(ctx context.Context, names []string) (source.Description, error) {
	s.described++
	return s.keyedSource.Describe(ctx, names)
}

func (s *changingSource) Fetch(ctx context.Context, req source.FetchRequest) ([]source.Fetched, error) {
	s.fetched++
	if err := s.before(s); err != nil {
		return nil, err
	} else if req.Wait > 0 && req.Positions[0].Offset == uint64(len(s.log)) {
		return nil, errors.New("a fetch waits at the end")
	}
	return s.keyedSource.Fetch(ctx, req)
}

func (r *rig) wantVerdict(v *verifier, want string) {
	r.t.Helper()
	r.want(v.verifyReached(r.t.Context()), "<nil>")
	r.want(stopsOf(r.View(), r.topic("s.keys")), want)
}

func TestAComparisonOutlastsAFailureAndAPassingDifference(t *testing.T) {
	r := newRig(t)
	r.addKeys("a.b")
	r.change(unverifiedTo(3))
	version := r.mirror().Version
	from := &changingSource{keyedSource: keyedSource{log: "..b"}, before: func(s *changingSource) error {
		if s.fetched == 1 {
			return errors.New("no leader")
		} else if s.described == 3 {
			s.log = "a.b"
		}
		return nil
	}}
	r.wantVerdict(newWorker(r.service, r.mirror()).newVerifier(from), "[]")
	r.want(r.mirror().Version == version, "true")
}

func TestAShortenedSourceThatGrowsAgainLeavesTheDoubt(t *testing.T) {
	r := newRig(t)
	r.addKeys("a.b")
	r.change(unverifiedTo(5))
	from := &changingSource{keyedSource: keyedSource{log: "a.b"}, before: func(s *changingSource) error {
		s.log = "a.b.c"
		return nil
	}}
	r.wantVerdict(newWorker(r.service, r.mirror()).newVerifier(from), "unverified")
}

func TestATopicThatIsNoLongerCompactedGetsAVerdict(t *testing.T) {
	for there, want := range map[string]string{"..ab": "[]", "...b": "tombstones"} {
		r := newRig(t)
		r.addKeysWith("delete", "a.ab")
		r.change(unverifiedTo(4))
		r.wantVerdict(newWorker(r.service, r.mirror()).newVerifier(keyedSource{log: there}), want)
	}
}

func TestThinningAtTheSourceIsNoMissedTombstone(t *testing.T) {
	for _, c := range []struct {
		policy  string
		thinned uint64
		want    string
	}{{"delete", 3, "[]"}, {"compact,delete", 3, "[]"}, {"delete", 2, "offset 2 has"}, {"delete", 0, "offset 1 has"}} {
		r := newRig(t)
		r.addKeysWith(c.policy, "abcd")
		r.change(unverifiedTo(4))
		r.wantVerdict(newWorker(r.service, r.mirror()).newVerifier(keyedSource{log: "a..d", thinned: c.thinned}), c.want)
	}
}

func TestAPartitionRestsOnlyWhileItIsBehind(t *testing.T) {
	for there, want := range map[string]string{"a.b": "[]", "a.bc": "unverified"} {
		r := newRig(t)
		r.addKeys("a.b")
		r.change(unverifiedTo(3))
		v := newWorker(r.service, r.mirror()).newVerifier(keyedSource{log: there})
		v.rests[2] = rest{until: time.Now().Add(time.Hour)}
		r.wantVerdict(v, want)
	}
}

func TestACopyThatEndsInHolesGetsAVerdict(t *testing.T) {
	r := newRig(t)
	r.addKeys("a.b")
	r.ApplyIn(t, 2, partition.Entry{Operation: partition.OpImport, Offset: 3, Body: records.Skip(records.Target{Next: 3, Time: 1 << 20}, 5).Batches})
	r.change(unverifiedTo(5))
	r.wantVerdict(newWorker(r.service, r.mirror()).newVerifier(keyedSource{log: "a.b..c"}), "[]")
}

func TestACompactedTopicIsNoRepartitionTopic(t *testing.T) {
	r := newRig(t)
	r.addKeys("a")
	local, _ := r.View().TopicOfMirror(r.topic("s.keys"))
	r.want(importer.IsRepartitionTopic(rigTopic, local), "false")
}
