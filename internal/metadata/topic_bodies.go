package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// newTopic is the body of CreateTopicWithAssignments in the log: the client's CreateTopic, with all
// options resolved by the primary, so that the defaults of a replica do not matter. The group ids of
// the partitions are not in it: they follow from the state.
//
//	off  size  field
//	  0     1  version     1
//	  1     4  partitions  0..1000, or from level 5 up to 10000 in a configured topic
//	  5   1+n  name
//	        n  stream      identifier as on the wire
//	     44+n  options     schema.TopicOptions.AppendState
//	      4+n  nodes       from level 5, only if a client has chosen them: count, as partitions; each a count as u8, and node ids
type newTopic struct {
	Stream     galgo.Identifier
	Partitions uint32
	Name       string
	Options    schema.TopicOptions
	Nodes      RequestedNodes
}

func (n newTopic) encode() []byte {
	b := le.AppendUint32([]byte{stored.BodyVersion}, n.Partitions)
	b = stored.AppendName(b, n.Name)
	b = schema.StreamRequest{Stream: n.Stream}.Append(b)
	return n.Nodes.append(n.Options.AppendState(b))
}

func decodeNewTopic(body []byte) (newTopic, error) {
	r := stored.NewReader("create topic body", body)
	r.Version(stored.BodyVersion)
	n := newTopic{Partitions: r.Uint32()}
	n.Name = r.Name(1, NameMax)
	n.Stream = readIdentifier(r)
	n.Options = stored.ReadTopicOptions(r)
	n.Nodes = readRequestedNodes(r, n.Partitions)
	return n, r.End()
}

// readIdentifier reads an identifier in the encoding of the client protocol.
func readIdentifier(r *stored.Reader) galgo.Identifier {
	if r.Err() != nil {
		return galgo.Identifier{}
	}
	req, err := schema.DecodeStreamRequest(r.Peek())
	if err != nil {
		r.Fail(stored.ErrCorrupt, "%v", err)
		return galgo.Identifier{}
	}
	r.Bytes(uint64(len(req.Append(nil))))
	return req.Stream
}
