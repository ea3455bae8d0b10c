package backup

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"

	"galgo/internal/metadata"
)

// queueBytesMax limits the states of queues in an index, so that they cannot cost the backup of everything else.
const queueBytesMax = 1 << 30

// addQueues gives a cut the states of the queues, up to so many bytes. It leaves out the largest. That does not make the
// backup partial: it has their messages, which the queues deliver again after a restore.
func (c cutter) addQueues(ctx context.Context, s *snapshot, token, left uint64) {
	sizes := make([]uint64, len(s.states))
	exceeds := func(i int, most uint64) bool {
		group := s.groups[i]
		encoded, size, ok := c.queuesOf(ctx, s, i, token, most)
		if sizes[i] = size; !ok {
			s.states[i] = nil
			s.lack(group, fmt.Errorf("%s does not send the queues of %s", s.describeSource(group), s.describe(group)))
		} else if size <= most {
			s.queues[group], left = encoded, left-size
		}
		return ok && size > most
	}
	var large []int
	share := left / uint64(max(len(s.states), 1))
	for i, state := range s.states {
		if state != nil && hasQueues(s.view, s.groups[i]) && exceeds(i, share) {
			large = append(large, i)
		}
	}
	slices.SortStableFunc(large, func(a, b int) int { return cmp.Compare(sizes[a], sizes[b]) })
	for _, i := range large {
		if sizes[i] > left || exceeds(i, left) {
			s.withoutQueues = append(s.withoutQueues, s.groups[i])
		}
	}
}

// warnOfQueues logs if the states of queues are beyond their limit, or above four fifths of it.
func (s *snapshot) warnOfQueues(log *slog.Logger, limit int) {
	used := 0
	for _, group := range s.groups {
		used += len(s.queues[group])
	}
	if n := len(s.withoutQueues); n > 0 {
		log.Warn("the backup leaves out the largest states of queues, so a restore would deliver their messages again; discard dead letters, or delete queues",
			"limit_bytes", limit, "partitions", n, "largest", s.describe(s.withoutQueues[n-1]))
	} else if used > limit/5*4 {
		log.Warn("the states of queues are near their limit in a backup, beyond which it leaves out the largest; discard dead letters, or delete queues", "limit_bytes", limit, "bytes", used)
	}
}

// queuesOf is readQueues for the state at an index of the snapshot, which may be local.
func (c cutter) queuesOf(ctx context.Context, s *snapshot, i int, token, most uint64) (encoded []byte, size uint64, ok bool) {
	source, remote := s.sources[s.groups[i]]
	if !remote {
		return s.states[i].Queues, uint64(len(s.states[i].Queues)), true
	}
	return readQueues(queuesRequest{token: token, group: s.groups[i]}, most, func(request []byte) []byte {
		if !c.cluster.Responsive(source) {
			return nil
		}
		return c.call(ctx, source, request)
	})
}

func hasQueues(view *metadata.View, group uint64) bool {
	p, _ := view.PartitionOf(group)
	for range view.Queues().OfTopic(p.Stream, p.Topic) {
		return true
	}
	return false
}

// readQueues gets the state of a partition's queues from another node. Of one above most it returns only the size.
func readQueues(req queuesRequest, most uint64, call func(request []byte) []byte) (encoded []byte, size uint64, ok bool) {
	for {
		response := call(req.encode())
		if len(response) < 8 {
			return nil, 0, false
		}
		if size = le.Uint64(response); size > most {
			return nil, size, true
		}
		encoded = append(encoded, response[8:]...)
		if req.position = uint64(len(encoded)); req.position >= size || len(response) == 8 {
			return encoded, size, req.position == size
		}
	}
}

// serveQueues returns the response to a queuesRequest.
func (h *Holder) serveQueues(req queuesRequest) []byte {
	states, _, ok := h.states(context.Background(), req.token, []uint64{req.group})
	if !ok || states[0] == nil || req.position > uint64(len(states[0].Queues)) {
		return nil
	}
	rest := states[0].Queues[req.position:]
	return append(le.AppendUint64(nil, uint64(len(states[0].Queues))), rest[:min(len(rest), responseBytes)]...)
}

// queuesRequest asks for the encoded state of a partition's queues, which may exceed a frame. The response has its size as u64, and
// up to 4 MiB of it. It is empty if the node lacks the state.
//
//	size  field
//	   1  kind      7
//	   8  token     of the cut; not 0
//	   8  group
//	   8  position  in the state
type queuesRequest struct{ token, group, position uint64 }

func (r queuesRequest) encode() []byte {
	return appendAll([]byte{kindQueues}, r.token, r.group, r.position)
}

func decodeQueuesRequest(b []byte) (queuesRequest, error) {
	if len(b) != 1+3*8 || b[0] != kindQueues || le.Uint64(b[1:]) == 0 {
		return queuesRequest{}, errMalformed
	}
	return queuesRequest{le.Uint64(b[1:]), le.Uint64(b[9:]), le.Uint64(b[17:])}, nil
}
