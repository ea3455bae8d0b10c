package v1

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/metadata/subjects"
	"galgo/internal/protocol/httpapi"
)

// encodingChoice chooses the versions that encode a send.
//
// Only the partition of a first try recognises its retry, and each schema gives a key another partition. So with an
// Idempotency-Key the request alone decides the bytes of its keys: they are encoded by the schema that it names, or else stay
// as they are. If the topic's schemas allow neither, it is refused, unless the partitions have some of it already.
type encodingChoice struct {
	in      *sendInput
	schemas *sendSchemas
	attempt httpapi.EncodedSend
	topic   string
}

func readEncoded(in *sendInput, with *sendSchemas) (*sending, error) {
	attempt, err := httpapi.BeginEncodedSend(in.r.Request)
	if err != nil {
		return nil, err
	}
	with.registry = in.r.Conn.Schemas(in.r.Context(), &in.r.Who)
	with.needsKeyID = attempt.HasIdempotencyKey()
	c := encodingChoice{in, with, attempt, topicNameOf(in.r)}
	if earlier, exists := attempt.Earlier(); exists {
		return c.readAgain(earlier)
	}
	if !with.knowsAnyOf(c.topic) { // JSON that is stored unencoded stays so.
		if err := attempt.AwaitSchemas(); err != nil {
			return nil, err
		}
		with.registry, c.topic = in.r.Conn.Schemas(in.r.Context(), &in.r.Who), topicNameOf(in.r)
	}
	if with.knowsAnyOf(c.topic) {
		if err := with.registry.Refresh(); err != nil {
			return nil, c.explain(err)
		}
		c.topic = topicNameOf(in.r) // It may have been re-created, and a very long name is made of the id.
	}
	return c.readFirst()
}

// readFirst reads a request that is new to this node.
func (c *encodingChoice) readFirst() (s *sending, _ error) {
	key, err := c.schemas.namedKey(c.topic)
	if err != nil {
		return nil, c.explain(err)
	}
	latest, refusal := c.schemas.latest(c.topic, key)
	if refusal = c.explain(refusal); refusal == nil {
		c.attempt.Use(latest)
		s, refusal = c.read(latest, false)
	}
	if !isMisfit(refusal) || !c.attempt.HasIdempotencyKey() {
		return s, refusal
	}
	stored, err := c.findStored(key)
	if err != nil || !stored.Any {
		return nil, cmp.Or(err, refusal)
	}
	return c.readStored(key, stored)
}

// readAgain reads a request that this node has tried.
func (c *encodingChoice) readAgain(earlier httpapi.Encoding) (*sending, error) {
	s, err := c.read(earlier, true)
	if err != nil && earlier != (httpapi.Encoding{}) { // Without schemas, only a lack of memory can fail, which invites a retry.
		err = c.attempt.RefuseRetry(err)
	}
	return s, err
}

// readStored reads a request of which another node has stored a part. The values of the other parts get the newest version
// that they fit. They never stay unencoded in a topic with a schema: the version of the first try may be deleted without a trace.
func (c *encodingChoice) readStored(key *subjects.Version, stored httpapi.StoredParts) (s *sending, err error) {
	for i, value := range c.schemas.registry.RecentOfTopic(c.topic) {
		if i > 0 && value == nil && !stored.All {
			break
		}
		by := httpapi.Encoding{Key: key, Value: value}
		if s, err = c.read(by, true); err == nil {
			c.attempt.Use(by)
			return s, nil
		} else if !isMisfit(err) {
			break
		}
	}
	return nil, c.attempt.RefuseRetry(err)
}

func (c *encodingChoice) findStored(key *subjects.Version) (none httpapi.StoredParts, _ error) {
	s, err := c.read(httpapi.Encoding{Key: key}, true) // Values do not choose the partition.
	if isMisfit(err) {
		return none, nil
	} else if err != nil {
		return none, err
	}
	r := c.in.r
	return c.attempt.FindStored(galgo.NamedID(r.path.Stream), galgo.NamedID(r.path.Topic), func(to broker.Partitioner) (parts []httpapi.Part) {
		for _, id := range slices.Sorted(maps.Keys(s.split(to, nil))) {
			parts = append(parts, httpapi.Part{Partitioning: partitioningOf(r, id, to)})
		}
		return parts
	})
}

func (c *encodingChoice) read(by httpapi.Encoding, isRetry bool) (s *sending, _ error) {
	with, err := c.schemas.by(by, isRetry)
	if err == nil {
		s, err = c.in.read(with)
	}
	if err != nil {
		return nil, c.explain(err)
	}
	return s, nil
}

func (c *encodingChoice) explain(err error) error {
	if subjects.CodeOf(err) == 0 {
		return err
	}
	return c.in.r.explain(admin.RegistryError(err), sendRaw)
}

// isMisfit reports whether other versions might accept what an error refuses.
func isMisfit(err error) bool {
	e, ok := errors.AsType[*httpapi.Error](err)
	return ok && (e.Status == http.StatusBadRequest || e.Status == http.StatusRequestEntityTooLarge)
}
