package v1

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/broker/schemas"
	"galgo/internal/metadata/subjects"
	"galgo/internal/protocol/httpapi"
)

// encodingChoice chooses the versions that encode a send. A retry needs those of its first try, because a newer one would
// move its keys to other partitions, or refuse what is stored already. A node that has not seen that try asks the
// partitions, but only if the topic's schemas may have changed within http.idempotency_ttl.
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
	c := encodingChoice{in, with, attempt, topicNameOf(in.r)}
	if earlier, exists := attempt.Earlier(); exists {
		return c.readAgain(earlier)
	}
	return c.readFirst()
}

// readFirst reads a request that is new to this node.
func (c *encodingChoice) readFirst() (s *sending, _ error) {
	latest, refusal := c.schemas.latest(c.topic)
	if refusal = c.explain(refusal); refusal != nil && !isMisfit(refusal) {
		return nil, refusal
	}
	if s, err := c.readIfStored(c.otherKeys(latest.Key)...); s != nil || err != nil {
		return s, err
	}
	if refusal == nil {
		c.attempt.Use(latest)
		s, refusal = c.read(latest, false)
	}
	if isMisfit(refusal) && (len(c.recent(true)) > 1 || len(c.recent(false)) > 1) {
		if s, err := c.readIfStored(latest.Key); s != nil || err != nil {
			return s, err
		}
	}
	return s, refusal
}

// readAgain reads a request that this node has tried. If that has failed, another node may have stored it since.
func (c *encodingChoice) readAgain(earlier httpapi.Encoding) (*sending, error) {
	s, err := c.readIfStored(c.otherKeys(earlier.Key)...)
	if s == nil && err == nil {
		s, err = c.read(earlier, true)
	}
	if err != nil {
		return nil, c.attempt.RefuseRetry(err)
	}
	return s, nil
}

// readIfStored returns nil unless a part of the request is stored with one of these encodings of its keys. The values of the
// other parts get the newest version that they fit.
func (c *encodingChoice) readIfStored(keys ...*subjects.Version) (s *sending, err error) {
	for _, key := range keys {
		if stored, err := c.isStored(key); err != nil {
			return nil, err
		} else if !stored {
			continue
		}
		for _, value := range c.recentValues() {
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
	return nil, nil
}

func (c *encodingChoice) isStored(key *subjects.Version) (bool, error) {
	s, err := c.read(httpapi.Encoding{Key: key}, true) // Values do not choose the partition.
	if isMisfit(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	r := c.in.r
	return c.attempt.IsStored(galgo.NamedID(r.path.Stream), galgo.NamedID(r.path.Topic), key, func(to broker.Partitioner) (parts []httpapi.Part) {
		for _, id := range slices.Sorted(maps.Keys(s.split(to, nil))) {
			parts = append(parts, httpapi.Part{Partitioning: partitioningOf(r, id, to)})
		}
		return parts
	})
}

// recent returns the versions that a try at another node may have used.
func (c *encodingChoice) recent(isKey bool) []*subjects.Version {
	if !c.attempt.MayBeStoredOtherwise() {
		return nil
	}
	return c.schemas.registry.RecentOfTopic(c.topic, isKey, time.Now(), c.in.r.Server.Config.HTTP.IdempotencyTTL)
}

// recentValues has the latest version first, and so before any newer one that was withdrawn.
func (c *encodingChoice) recentValues() []*subjects.Version {
	latest := schemas.LatestOfTopic(c.schemas.registry.Table(), c.topic, false)
	return slices.Compact(slices.Insert(c.recent(false), 0, latest))
}

func (c *encodingChoice) otherKeys(than *subjects.Version) []*subjects.Version {
	return slices.DeleteFunc(c.recent(true), func(v *subjects.Version) bool { return v.SchemaID() == than.SchemaID() })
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
