package wire

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

// recorded012 returns the frames that the Rust SDK 0.11.1-edge.9 has written, by name.
func recorded012(t *testing.T) map[string][]byte {
	data, err := os.ReadFile("testdata/requests-0.12.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	frames := map[string][]byte{}
	for line := range bytes.Lines(data) {
		var v struct{ Name, Hex string }
		if err := json.Unmarshal(line, &v); err != nil {
			t.Fatal(err)
		}
		frames[v.Name] = unhex(t, v.Hex)
	}
	return frames
}

// reencoded decodes the body of a frame, and checks that it encodes to the same bytes.
func reencoded[T interface{ Append([]byte) []byte }](t *testing.T, frame []byte, decode func([]byte) (T, error)) T {
	t.Helper()
	v, err := decode(frame[HeaderSize:])
	if err != nil {
		t.Fatal(err)
	}
	diff(t, "body", v.Append(nil), frame[HeaderSize:])
	return v
}

func TestRecordedRequestsOf012(t *testing.T) {
	frames := recorded012(t)
	for name, frame := range frames {
		h, err := DecodeRequestHeader(frame)
		if err != nil || !h.Operation.Known() || !h.EffectiveCommand().Known() || h.EffectiveCommand().RetiredIn012() {
			t.Errorf("%s: %+v, %v", name, h, err)
		}
		diff(t, name, h.Append(nil), frame[:HeaderSize])
	}
	if h, _ := DecodeRequestHeader(frames["send_messages.partition"]); h.Context != (PartitionContext{101, 0, 5010}) {
		t.Errorf("context %+v", h.Context)
	}
	login := reencoded(t, frames["login_register.password"], DecodeRegisterRequest)
	bind := reencoded(t, frames["bind_session"], DecodeBindRequest)
	if login.Client.Protocol != VersionMax || login.Client.HasInterimLayouts() || login.Password == nil || bind.Secret != login.Secret || bind.Session != 4242 {
		t.Errorf("login %+v, bind %+v", login, bind)
	}
	if r := reencoded(t, frames["get_partition_route.partition_2"], DecodeRouteRequest); r.Partition != 2 {
		t.Errorf("route %+v", r)
	}
	if r := reencoded(t, frames["poll_messages_deferred.wait"], DecodeDeferredPollRequest); r.Wait.For == 0 || r.Wait.TimeLeft <= r.Wait.For {
		t.Errorf("poll %+v", r)
	}
	if r := reencoded(t, frames["fetch_messages.two_partitions"], DecodeFetchRequest); len(r.Targets) != 2 || r.Targets[0].Incarnation < 100 {
		t.Errorf("fetch %+v", r)
	}
}

func TestRecordedBatchOfAProducer(t *testing.T) {
	send := reencoded(t, recorded012(t)["send_messages.producer"], DecodeSendMessagesRequest)
	sent := bytes.Clone(send.Batch)
	if send.CheckBatch() == nil {
		t.Error("protocol 0.11 accepts the batch")
	}
	p, err := send.Batch.TakeProducer()
	if err != nil || !p.Present || send.CheckBatch() != nil {
		t.Fatalf("%+v, %v, %v", p, err, send.CheckBatch())
	}
	send.Batch.SetProducer(p)
	diff(t, "batch", send.Batch, sent)
	for i := 52; i < batch.HeaderSize; i++ {
		changed := SendMessagesRequest{MessagesCount: send.MessagesCount, Batch: bytes.Clone(sent)}
		changed.Batch[i] ^= 1
		if _, err := changed.Batch.TakeProducer(); err == nil && changed.CheckBatch() == nil {
			t.Errorf("a change of byte %d is not noticed", i)
		}
	}
}

// The Rust SDK has accepted these bytes.
func TestRepliesOf012(t *testing.T) {
	diff(t, "route", Route{Incarnation: 101, MetadataOp: 5010, Partitions: 3}.Append(nil), unhex(t, "6500000000000000 9213000000000000 00000000 03000000 00"))
	diff(t, "empty poll", PartitionContext{101, 0, 5010}.Append(PollPrefix{1, 9, 0}.Append(nil)),
		unhex(t, "01000000 0900000000000000 00000000 6500000000000000 0000000000000000 9213000000000000"))
}

func TestBoundsOfAFetch(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*FetchRequest)
		ok     bool
	}{
		"longest wait":             {func(r *FetchRequest) { r.Wait.For, r.Wait.TimeLeft = WaitMax, WaitMax+ReplyMargin }, true},
		"longer wait":              {func(r *FetchRequest) { r.Wait.For, r.Wait.TimeLeft = WaitMax+1, TimeLeftMax }, false},
		"no time for the reply":    {func(r *FetchRequest) { r.Wait.TimeLeft-- }, false},
		"too much time":            {func(r *FetchRequest) { r.Wait.TimeLeft = TimeLeftMax + 1 }, false},
		"minimum of 0":             {func(r *FetchRequest) { r.Wait.MinCount = 0 }, false},
		"minimum above the count":  {func(r *FetchRequest) { r.Wait.MinCount = 2 }, false},
		"too few bytes":            {func(r *FetchRequest) { r.Targets[0].MaxBytes-- }, false},
		"target above the request": {func(r *FetchRequest) { r.Targets[0].MaxBytes++ }, false},
		"no target":                {func(r *FetchRequest) { r.Targets = nil }, false},
		"a partition twice":        {func(r *FetchRequest) { r.Targets = append(r.Targets, r.Targets[0]) }, false},
		"from the first":           {func(r *FetchRequest) { r.Targets[0].Strategy = galgo.FromFirst() }, false},
	} {
		id := galgo.NumericID(1)
		r := FetchRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: id}, Stream: id, Topic: id, Count: 1,
			Wait:    Wait{TimeLeft: ReplyMargin, MinCount: 1, MaxBytes: 344},
			Targets: []FetchTarget{{Strategy: galgo.FromNext(), MaxBytes: 344}},
		}
		c.change(&r)
		if _, err := DecodeFetchRequest(r.Append(nil)); c.ok != (err == nil) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestStableReleases(t *testing.T) {
	for v, want := range map[ClientVersion]bool{
		{SDKName: "rust-sdk", SDKVersion: "0.11.0"}:      true,
		{SDKName: "java-sdk", SDKVersion: "0.9.0"}:       true,
		{SDKName: "go-sdk", SDKVersion: "0.9.0-edge.4"}:  false,
		{SDKName: "galgo-go", SDKVersion: "1.0.0"}:       false,
		{SDKName: "application", SDKVersion: "whatever"}: false,
	} {
		if v.IsStable() != want {
			t.Errorf("%+v is stable: %t", v, !want)
		}
	}
}
