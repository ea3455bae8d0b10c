package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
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
	b := le.AppendUint32([]byte{internalVersion}, n.Partitions)
	b = appendName(b, n.Name)
	b = schema.StreamRequest{Stream: n.Stream}.Append(b)
	return n.Nodes.append(n.Options.AppendState(b))
}

func decodeNewTopic(body []byte) (newTopic, error) {
	r := reader{part: "create topic body", b: body}
	r.version(internalVersion)
	n := newTopic{Partitions: r.u32()}
	n.Name = r.name(1, NameMax)
	n.Stream = r.identifier()
	n.Options = r.topicOptions()
	n.Nodes = readRequestedNodes(&r, n.Partitions)
	return n, r.end()
}

// identifier reads an identifier in the encoding of the client protocol.
func (r *reader) identifier() galgo.Identifier {
	if r.err != nil {
		return galgo.Identifier{}
	}
	req, err := schema.DecodeStreamRequest(r.b[r.off:])
	if err != nil {
		r.fail(ErrCorrupt, "%v", err)
		return galgo.Identifier{}
	}
	r.off += len(req.Append(nil))
	return req.Stream
}
