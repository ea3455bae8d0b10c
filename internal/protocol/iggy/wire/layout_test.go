package wire

import (
	"testing"

	"galgo"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/metadata/schema"
)

// A client of protocol 0.12 has accepted the bytes of the stream, the partition and the cluster from a recorder.
func TestLayoutOf012(t *testing.T) {
	const at = 1700000000000000
	l := Layout{V012: true, StreamOptions: schema.StreamOptions(false), Replicas: 1, MetadataOp: 5010}
	l.Members = func(uint32) (all, inSync []uint8) { return []uint8{0}, []uint8{0} }
	topic := schema.TopicInfo{
		ID: 3, CreatedAt: at, MessageExpiry: 1000, Size: 4096, MessagesCount: 12, Name: "t",
		// An update of protocol 0.11 leaves the value as it was sent.
		Options: codectest.Options(t, codectest.Option(galgo.OptionMessageExpiry, galgo.StringValue("server_default"))),
	}
	const topicTail = `0010000000000000 0c00000000000000 01 74
		20000000 02 0e000000 6d6573736167655f657870697279 0c 08000000 e803000000000000
		48000000 02 17000000 706172746974696f6e5f726573697a655f706f6c696379 02 07000000 6d757461626c65
			02 12000000 7265706c69636174696f6e5f666163746f72 0b 04000000 01000000`
	user := schema.UserInfo{ID: 1, CreatedAt: at, Status: galgo.UserActive, Username: "ann"}
	stats := Stats{OpenFiles: 9, OpenFilesLimit: 1024}
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"stream": {l.AppendStreamDetails(nil, schema.StreamDetails{StreamInfo: schema.StreamInfo{ID: 7, CreatedAt: at, Name: "vec-stream"}}), `
			07000000 00401e18240a0600 00000000 0000000000000000 0000000000000000 0a 7665632d73747265616d 00000000 23000000
			02 15000000 656e6372797074696f6e5f6b65795f736f75726365 02 04000000 6e6f6e65`},
		"topics": {l.AppendTopics(nil, []schema.TopicInfo{topic}), `01000000 03000000 00401e18240a0600 00000000` + topicTail},
		"topic": {l.AppendTopicDetails(nil, schema.TopicDetails{TopicInfo: topic, Partitions: []schema.PartitionInfo{{ID: 1, CreatedAt: at, SegmentsCount: 1, Incarnation: 101}}}), `
			03000000 00401e18240a0600 01000000` + topicTail + `
			01000000 00401e18240a0600 01000000 0000000000000000 0000000000000000 0000000000000000
			6500000000000000 0000000000000000 9213000000000000 01 00 01 00`},
		"user": {l.AppendUserDetails(nil, schema.UserDetails{UserInfo: user}), `01000000 00401e18240a0600 01 03 616e6e 00000000 00000000 00000000`},
		"cluster": {l.AppendCluster(nil, ClusterMetadata{Name: "single-node", Nodes: []ClusterNode{{Name: "iggy-node", Address: "127.0.0.1", TCP: 8090, Replica: 2}}}), `
			0b000000 73696e676c652d6e6f6465 01000000 02 09000000 696767792d6e6f6465 09000000 3132372e302e302e31 9a1f 0000 0000 0000 00 00`},
		"end of the statistics": {l.AppendStats(nil, stats)[len(stats.Append(nil)):], `0900000000000000 0004000000000000`},
		"first option of users": {l.AppendOptionsOf(nil, galgo.ScopeUser)[:19], `02000000 08 757365726e616d65 02 01 00000000`},
	} {
		codectest.Diff(t, name, c.got, codectest.Unhex(t, c.want))
	}
}
