package classic

import (
	"galgo"
	"galgo/internal/message/codec"
)

// reader reads the fields of a request in the layout of a generation, and turns its ids into
// galgo's.
type reader struct {
	codec.Reader
	g Generation
}

func read(g Generation, request string, body []byte) reader {
	return reader{codec.NewReader(request, body), g}
}

// result returns the decoded request, or the reader's error.
func result[T any](r *reader, request T) (T, error) {
	if err := r.Err(); err != nil {
		var none T
		return none, err
	}
	return request, nil
}

// id reads the number of a stream, topic, partition, group or user.
func (r *reader) id(field string) uint32 { return r.g.idIn(r.Uint32(field)) }

func (r *reader) identifier(field string) galgo.Identifier {
	id := r.Identifier(field)
	if id.Kind == galgo.IdentifierNumeric {
		id.ID = r.g.idIn(id.ID)
	}
	return id
}

// consumer reads a consumer. Clients choose the ids of single consumers, so only group ids are
// translated.
func (r *reader) consumer() galgo.Consumer {
	c := r.Consumer()
	if c.Kind == galgo.ConsumerGroup && c.ID.Kind == galgo.IdentifierNumeric {
		c.ID.ID = r.g.idIn(c.ID.ID)
	}
	return c
}

// partition reads an optional partition. G5 has no presence flag and sends 0 for absent.
func (r *reader) partition() codec.OptionalPartition {
	if r.g != G5 {
		return r.OptionalPartition()
	}
	id := r.Uint32("partition")
	if id == 0 {
		return codec.OptionalPartition{}
	}
	return codec.Partition(r.g.idIn(id))
}

func (r *reader) partitioning() galgo.Partitioning {
	p := r.Partitioning()
	if p.Kind == galgo.PartitioningPartition {
		p.PartitionID = r.g.idIn(p.PartitionID)
	}
	return p
}

func (r *reader) permissions() *galgo.Permissions {
	p := r.Permissions()
	if p != nil {
		r.g.permissionsIn(*p)
	}
	return p
}

// wantedID skips the id that a G5 client requests for a new resource. The reply has the assigned
// id.
func (r *reader) wantedID() {
	if r.g == G5 {
		r.Uint32("wanted id")
	}
}
