package client

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"testing"

	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// filled returns a T in which every number and text differs from the others, and every
// list has two entries.
func filled[T any]() (v T) {
	n := 0
	setAll(reflect.ValueOf(&v).Elem(), &n)
	return v
}

func setAll(v reflect.Value, n *int) {
	*n++
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			setAll(v.Field(i), n)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range v.Len() {
			setAll(v.Index(i), n)
		}
	case reflect.String:
		v.SetString(fmt.Sprint("text ", *n))
	case reflect.Float32:
		v.SetFloat(float64(*n))
	default:
		v.SetUint(uint64(*n))
	}
}

// The public response types keep every field of the wire types, and a scripted server can encode
// them.
func TestResponsesKeepEveryField(t *testing.T) {
	same(t, statsOf)
	same(t, clusterOf)
	same(t, nodeGroupsOf)
	same(t, clientDetailsOf)
	same(t, groupDetailsOf)
	same(t, func(a schema.GroupAssignment) GroupAssignment { return GroupAssignment(a) })
	if w := filled[wire.SteppedDown](); fmt.Sprintf("%+v", steppedDownOf(w)) != fmt.Sprintf("%+v", w) {
		t.Errorf("%+v became %+v", w, steppedDownOf(w))
	}
}

// only012 matches the fields that only protocol 0.12 has, which the client does not speak.
var only012 = regexp.MustCompile(` (Replica|OpenFiles|OpenFilesLimit):\d+\b`)

func same[W, T interface{ Append([]byte) []byte }](t *testing.T, convert func(W) T) {
	t.Helper()
	w := filled[W]()
	v := convert(w)
	if got, want := fmt.Sprintf("%+v", v), only012.ReplaceAllString(fmt.Sprintf("%+v", w), ""); got != want {
		t.Errorf("%T is\n%s, want\n%s", v, got, want)
	}
	if !bytes.Equal(v.Append(nil), w.Append(nil)) {
		t.Errorf("%T is sent as other bytes than %T", v, w)
	}
}

func TestConstantsAreThoseOfTheProtocol(t *testing.T) {
	for _, c := range [][2]any{
		{RoleLeader, wire.RoleLeader}, {RoleFollower, wire.RoleFollower},
		{NodeHealthy, wire.NodeHealthy}, {NodeStarting, wire.NodeStarting}, {NodeStopping, wire.NodeStopping},
		{NodeUnreachable, wire.NodeUnreachable}, {NodeMaintenance, wire.NodeMaintenance},
		{GroupNormal, wire.GroupNormal}, {GroupViewChange, wire.GroupViewChange}, {GroupRecovering, wire.GroupRecovering},
		{GroupPrimary, wire.GroupPrimary}, {GroupLed, wire.GroupLed}, {GroupReadable, wire.GroupReadable},
		{GroupTransferring, wire.GroupTransferring},
		{StepDownBegun, wire.StepDownBegun}, {StepDownNotPrimary, wire.StepDownNotPrimary},
		{StepDownNoSuccessor, wire.StepDownNoSuccessor}, {StepDownUnknown, wire.StepDownUnknown},
		{ConnectionTCP, wire.TransportTCP}, {ConnectionQUIC, wire.TransportQUIC},
		{ConnectionHTTP, wire.TransportHTTP}, {ConnectionWebSocket, wire.TransportWebSocket},
		{SnapshotFilesystem, wire.SnapshotFilesystem}, {SnapshotProcesses, wire.SnapshotProcesses},
		{SnapshotResources, wire.SnapshotResources}, {SnapshotTest, wire.SnapshotTest},
		{SnapshotServerLogs, wire.SnapshotServerLogs}, {SnapshotServerConfig, wire.SnapshotServerConfig},
		{SnapshotAll, wire.SnapshotAll}, {SnapshotStored, wire.SnapshotStored}, {SnapshotDeflated, wire.SnapshotDeflated},
		{UserIDNone, wire.UserIDNone},
	} {
		if got, want := fmt.Sprintf("%d", c[0]), fmt.Sprintf("%d", c[1]); got != want {
			t.Errorf("%T %v is %s, want %s", c[0], c[0], got, want)
		}
	}
}
