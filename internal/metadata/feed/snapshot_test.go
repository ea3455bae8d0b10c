package feed

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

func wantRecords(t *testing.T, p Page, want string) {
	t.Helper()
	var got []string
	for _, r := range p.Records {
		got = append(got, fmt.Sprint(r.Op, " ", r.Kind))
	}
	if got := strings.Join(got, ", "); got != want {
		t.Errorf("the records are %q, want %q", got, want)
	}
}

func TestFilters(t *testing.T) {
	r := newRig(t, roomy)
	for _, name := range []string{"a", "b", "b", "c"} {
		r.createStream(name)
	}
	all := read(t, r.Log, Query{}, StatusOK)
	wantRecords(t, all, "2 user_created, 3 session_registered, 4 stream_created, 5 stream_created, 7 stream_created")
	if all.Records[0].HasActor || !all.Records[1].HasActor || !all.Records[2].HasActor {
		t.Errorf("only the first record is the server's own:\n%s", show(all))
	}
	users := read(t, r.Log, Query{Groups: setOf(Users)}, StatusOK)
	wantRecords(t, users, "2 user_created")
	if *users.Next != r.head() {
		t.Errorf("a filtered page ends at op %d, want the head", users.Next.Op)
	}
	between := read(t, r.Log, Query{Since: new(timeOf(4)), Until: new(timeOf(5))}, StatusOK)
	wantRecords(t, between, "4 stream_created, 5 stream_created")
	wantRecords(t, read(t, r.Log, Query{Start: After, Cursor: *between.Next}, StatusOK), "7 stream_created")
	wantRecords(t, read(t, r.Log, Query{Start: Latest}, StatusOK), "")

	short := r.Snapshot().Read(Query{Groups: AllGroups, Limit: LimitMax}, 1)
	if len(short.Records) != 1 || !short.More {
		t.Errorf("a page of 1 byte has %d records, and more is %v; want 1 and true", len(short.Records), short.More)
	}
}

func TestFullPageEndsAtItsLastRecord(t *testing.T) {
	r := newRig(t, roomy)
	start := r.head()
	r.createStream("a")
	full := read(t, r.Log, Query{Start: After, Cursor: start, Limit: 1}, StatusOK)
	if full.Next.Position != full.Records[0].Position || full.More {
		t.Errorf("the last page ends at %+v, and more is %v", *full.Next, full.More)
	}
	empty := read(t, r.Log, Query{Start: After, Cursor: *full.Next, Limit: 1}, StatusOK)
	wantRecords(t, empty, "")
	read(t, r.restored(), Query{Start: After, Cursor: *empty.Next}, StatusOK)
}

func TestCreatedOps(t *testing.T) {
	r := &rig{t: t, Log: newLog(roomy)}
	create := func(stream string) {
		r.createStream(stream)
		r.as(root, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID(stream), Name: "t"})
	}
	r.bootstrap()
	create("old") // ops 3 and 4
	early := r.restored()
	r.raise()
	create("new") // ops 6 and 7
	r.as(root, schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: galgo.NamedID("new"), Name: "renamed"})
	r.catchUp(early)
	for name, l := range map[string]*Log{"the log": r.Log, "a snapshot of level 2": early, "a snapshot of level 3": r.restored()} {
		var got []any
		for _, item := range read(t, l, Query{Start: Current, Groups: setOf(Streams, Topics)}, StatusOK).Items {
			if f := fieldsOf(item.Encode); item.Group == Topics {
				got = append(got, f["stream_created_op"], f["topic_created_op"])
			}
		}
		if want := []any{timeOf(3), timeOf(4), uint64(6), uint64(7)}; !slices.Equal(got, want) {
			t.Errorf("from %s the created ops are %v, want %v", name, got, want)
		}
	}
}

func TestWhySharedSessionsClose(t *testing.T) {
	for want, end := range map[string]func(r *rig, session uint64){
		"revoked": func(r *rig, _ uint64) {
			r.as(root, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "token"})
		},
		"expired": func(r *rig, session uint64) {
			report := metadata.SessionReport{Unused: []uint64{session}, Expired: session + 1}
			r.apply(metadata.Input{Operation: schema.OperationReportSessions, Body: report.Encode()})
		},
	} {
		r := newRig(t, roomy)
		r.as(root, schema.OperationCreateToken, metadata.NewToken{Name: "token"})
		by := metadata.Credential{Kind: metadata.CredentialToken, Op: r.head().Op, Secret: metadata.SecretHash{1}}
		r.apply(metadata.Input{Operation: schema.OperationRegister, Client: galgo.ClientID{2}, Body: by.Append(nil)})
		start := r.head()
		end(r, start.Op)
		p := read(t, r.Log, Query{Start: After, Cursor: start, Groups: setOf(Sessions)}, StatusOK)
		if len(p.Records) != 1 || fieldsOf(p.Records[0].Encode)["reason"] != want || p.Records[0].HasActor != (want == "revoked") {
			t.Errorf("want one session that is %s, got\n%s", want, show(p))
		}
	}
}

func TestStatuses(t *testing.T) {
	r := newRig(t, roomy)
	early, lagging := r.head(), r.restored()
	scanned := read(t, r.Log, Query{Start: Current, Limit: 1}, StatusOK).Token
	r.createStream("a")
	late, restarted := r.head(), r.restored()

	if p := read(t, lagging, Query{Start: After, Cursor: late}, StatusBehind); *p.Next != late {
		t.Errorf("a node that is behind moves the cursor to %+v", *p.Next)
	}
	later := *scanned
	later.head = late.Op
	if p := read(t, lagging, Query{Start: Current, Token: &later}, StatusBehind); *p.Token != later || p.More {
		t.Errorf("a node that is behind responds to a page token with %+v", p)
	}

	read(t, restarted, Query{Start: After, Cursor: late}, StatusOK)
	read(t, restarted, Query{Start: Current, Token: scanned}, StatusExpired)
	read(t, restarted, Query{Start: After, Cursor: Cursor{Log: late.Log}}, StatusExpired)
	if p := read(t, restarted, Query{Start: After, Cursor: early}, StatusExpired); p.OldestOp != 5 || p.RetainedSince != timeOf(4) || p.Next != nil {
		t.Errorf("after a snapshot of op 4 the page is %+v", p)
	}

	otherCluster, otherHistory := late, early
	otherCluster.Log[0]++
	otherHistory.Checksum[0]++
	read(t, r.Log, Query{Start: After, Cursor: otherCluster}, StatusReset)
	read(t, r.Log, Query{Start: After, Cursor: otherHistory}, StatusReset)
}

func TestEvictionExpiresOnlyCursorsThatLoseRecords(t *testing.T) {
	r := newRig(t, Capacity{Resources: 3, Activity: 3})
	var cursors []Cursor
	for i := range 5 {
		cursors = append(cursors, r.head())
		r.createStream(fmt.Sprint("s", i))
	}
	const kept = "7 stream_created, 8 stream_created"
	read(t, r.Log, Query{Start: After, Cursor: cursors[2]}, StatusExpired)
	wantRecords(t, read(t, r.Log, Query{Start: After, Cursor: cursors[3]}, StatusOK), kept)
	wantRecords(t, read(t, r.Log, Query{}, StatusOK), kept)
}

func TestNoisyClientsKeepToTheirGroups(t *testing.T) {
	r := newRig(t, Capacity{Resources: 8, Activity: 8})
	start := r.head()
	r.createStream("a")
	temporary := partition.NewProducer(partition.SessionlessProducer, nil).ID
	for range 50 {
		r.login(temporary, metadata.RootUser)
		r.end(temporary, schema.OperationLogout)
	}
	wantRecords(t, read(t, r.Log, Query{Start: After, Cursor: start}, StatusOK), "4 stream_created")
	for range 50 {
		r.login(root, metadata.RootUser)
		r.as(root, schema.OperationCreateToken, metadata.NewToken{Name: "token"})
		r.as(root, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "token"})
	}
	wantRecords(t, read(t, r.Log, Query{Start: After, Cursor: start, Groups: setOf(Streams, Users)}, StatusOK), "4 stream_created")
	read(t, r.Log, Query{Start: After, Cursor: start, Groups: setOf(Tokens)}, StatusExpired)
	read(t, r.Log, Query{Start: After, Cursor: start, Groups: setOf(Sessions)}, StatusExpired)
}

func TestLargeRecordsAreBoundedByBytes(t *testing.T) {
	l := newLog(roomy)
	large := subject{permissions: &galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: make([]galgo.TopicPermissions, 8000)}}}}
	for op := range uint64(1000) {
		l.add(&Record{Position: Position{Op: op + 1}, Kind: UserUpdated, subject: large})
	}
	if got, want := len(l.history.queues[Users].records), budgetBytes/large.size(); got != want {
		t.Errorf("%d records are kept, want %d", got, want)
	}
}

func TestSnapshotDoesNotChange(t *testing.T) {
	r := newRig(t, Capacity{Resources: 4, Activity: 4})
	r.createStream("a")
	s, q := r.Snapshot(), Query{Groups: AllGroups, Limit: LimitMax}
	want := show(s.Read(q, 1<<20))
	for i := range 20 {
		r.createStream(fmt.Sprint("s", i))
	}
	if got := show(s.Read(q, 1<<20)); got != want {
		t.Errorf("the snapshot has changed from\n%s to\n%s", want, got)
	}
}
