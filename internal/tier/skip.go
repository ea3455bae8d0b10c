package tier

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// skipTimeout limits the checks of the primary. An operator waits for them.
const skipTimeout = 8 * time.Second

var errNoPrimary = errors.New("the partition has no leader that responds and has uploads; galgo cluster status shows its state")

// skipResponse is JSON.
type skipResponse struct {
	First   uint64 `json:"first"`
	Last    uint64 `json:"last"`
	Failure string `json:"failure,omitempty"`
}

// SkipLost has the primary of a group replace the cold segment at an offset with a gap, and returns its first and last offset.
// That is refused unless the upload is lost now, and every member says that it has no file.
func (s *Service) SkipLost(ctx context.Context, group, offset uint64) (first, last uint64, _ error) {
	r := request{kind: requestSkip, group: group, value: offset}
	encoded := s.serveSkip(ctx, r)
	nodes, _ := s.o.Peers.others(group)
	for i := 0; len(encoded) == 0 && i < len(nodes); i++ {
		encoded = s.mover.ask(ctx, nodes[i], r, skipTimeout+lostTimeout)
	}
	var response skipResponse
	switch err := json.Unmarshal(encoded, &response); {
	case err != nil:
		return 0, 0, errNoPrimary
	case response.Failure != "":
		return 0, 0, errors.New(response.Failure)
	}
	return response.First, response.Last, nil
}

func (s *Service) serveSkip(ctx context.Context, r request) []byte {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer s.o.Clock.AfterFunc(skipTimeout, cancel).Stop()
	t := s.uploadAt(ctx, r.group, r.value)
	if t.replica == nil || !t.Leads {
		return nil
	}
	var response skipResponse
	if err := s.skip(ctx, t); err != nil {
		response.Failure = err.Error()
	} else {
		response.First, response.Last = t.Base, t.Last
	}
	encoded, _ := json.Marshal(response) // Its types always encode.
	return encoded
}

// uploadAt leaves out the replica if this node has none that the tier knows, and the segment unless that is uploaded.
func (s *Service) uploadAt(ctx context.Context, group, offset uint64) (t task) {
	states, _ := clock.Await(ctx, s.o.Clock, s.mover.deadline(), s.o.Replicas.TierStates)
	i := slices.IndexFunc(states, func(state partition.TierState) bool { return state.Group == group && state.WantsFree == 0 })
	if i < 0 {
		return t
	}
	t.replica = &replica{TierState: states[i]}
	for j, segment := range t.replica.Sealed {
		if segment.Base <= offset && offset <= segment.Last && segment.Upload.Exists() {
			t.SealedSegment = &t.replica.Sealed[j]
		}
	}
	return t
}

func (s *Service) describeFile(ctx context.Context, r request) []byte {
	if t := s.uploadAt(ctx, r.group, r.value); t.SealedSegment != nil && t.Upload == r.upload {
		return []byte{byte(t.Residence)}
	}
	return nil
}

// skip asks the members first, because one that has the file may repair the upload and evict that meanwhile.
func (s *Service) skip(ctx context.Context, t task) error {
	switch {
	case s.o.Catalog == nil:
		return errNoStore
	case t.SealedSegment == nil:
		return errors.New("no uploaded segment has that offset; galgo cluster status names those that are lost")
	}
	if err := s.confirmNoFile(ctx, t); err != nil {
		return err
	}
	switch err := s.mover.download(ctx, t.Upload, func([]byte) error { return nil }); {
	case err == nil:
		return fmt.Errorf("the store has all of the offsets %d to %d", t.Base, t.Last)
	case ctx.Err() != nil:
		s.Suspect(t.Upload) // That check notes the block that fails, with which the next download begins.
		return errors.New("the store has not shown a loss in time; try again when galgo cluster status reports the segment as lost")
	case !errors.Is(err, errLost) || errors.Is(err, objstore.ErrArchived):
		return fmt.Errorf("the segment may not be lost for good: %w", err)
	case t.replica.End <= t.Last+1: // K5
		return errors.New("no committed message follows the segment, so Kafka's consumers would never pass its gap; send a message to the partition first, and let open transactions end")
	}
	err := s.mover.await(ctx, func(done func(bool)) { s.o.Replicas.Skip(t.Group, t.id().at, t.Upload, done) })
	if err != nil {
		return fmt.Errorf("the gap may or may not have been made: %w", err)
	}
	s.o.Log.Warn("a lost cold segment is now a gap, on request", "group", t.Group, "first", t.Base, "last", t.Last)
	return nil
}

func (s *Service) confirmNoFile(ctx context.Context, t task) error {
	files := []byte{byte(t.Residence)}
	if peers := s.o.Peers; peers.Call != nil {
		for node := range peers.MembersOf(t.Group).Without(peers.Self).Nodes() {
			file := s.mover.ask(ctx, node, request{requestFile, t.Group, t.Base, t.Upload}, lostTimeout)
			if len(file) == 0 {
				return errors.New("a replica that may still have the file is down or behind; bring it back, or replace its node")
			}
			files = append(files, file[0])
		}
	}
	if slices.ContainsFunc(files, func(r byte) bool { return r != byte(partition.Cold) && r != byte(partition.Damaged) }) {
		s.SuspectEverywhere(t.Upload)
		return errors.New("a replica has the file, and uploads it again if the store lacks it")
	}
	if slices.Contains(files, byte(partition.Damaged)) {
		return fmt.Errorf("a replica has a corrupt file of the offsets %d to %d, whose intact batches may be the last copy; read those that you need. "+
			"Then stop each node that has %s in its data directory, move that file away, and start it again", t.Base, t.Last, t.Path(t.Group, t.replica.Generation))
	}
	return nil
}
