package coordinator

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/testutil/testenv"
)

// player is a client of either protocol.
type player interface {
	step(r *rig, losesAnswer bool)
	restart(r *rig, rng *rand.Rand)
	disconnect()
}

// play has clients act, die and lose answers while time jumps and coordinators change. Then all is
// calm, and the group has to settle with exactly these clients.
func play[P player](r *rig, rng *rand.Rand, players []P, check func()) {
	const wild, calm = 300, 600
	for i := range wild + calm {
		generation, p := r.Generation, players[rng.IntN(len(players))]
		switch n := rng.IntN(40); {
		case i >= wild:
			players[i%len(players)].step(r, false)
			r.pass(100 * time.Millisecond)
		case n == 0:
			p.restart(r, rng)
		case n == 1:
			r.failOver()
			for _, p := range players {
				p.disconnect()
			}
		case n == 2:
			r.partitions["b"] = rng.Int32N(9)
		case n < 7:
			r.pass(time.Duration(rng.IntN(1<<rng.IntN(16))) * time.Millisecond)
		default:
			p.step(r, n < 10)
		}
		if r.store(); r.Generation < generation {
			r.t.Fatalf("generation %d follows %d", r.Generation, generation)
		}
		check()
	}
	r.failOver()
	r.is(fmt.Sprint("Stable ", len(players)), r.State, len(r.Members))
}

func eachSeed(t *testing.T, run func(*rig, *rand.Rand)) {
	for seed := range testenv.Rounds(uint64(100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { run(newRig(t), rand.New(rand.NewPCG(seed, 0))) })
	}
}

type classicPlayer struct {
	id       string
	instance *string
	joined   *kmsg.JoinGroupResponse
	synced   *kmsg.SyncGroupResponse
	has      int32 // the generation of its assignment
}

func (p *classicPlayer) disconnect() {
	if p.synced == nil || p.synced.Protocol == nil {
		p.joined, p.synced = nil, nil
	}
}

func (p *classicPlayer) restart(r *rig, rng *rand.Rand) {
	if rng.IntN(2) == 0 {
		r.Leave(p.id, nil)
	}
	*p = classicPlayer{instance: p.instance}
}

func (p *classicPlayer) step(r *rig, losesAnswer bool) {
	switch {
	case p.joined == nil:
		q := joinOf(p.id, p.instance, "x")
		q.Version = 9
		p.joined = r.join(q)
	case p.joined.ErrorCode == kerr.MemberIDRequired.Code:
		p.id, p.joined = p.joined.MemberID, nil
	case p.joined.ErrorCode != 0:
		*p = classicPlayer{instance: p.instance}
	case p.joined.Protocol == nil:
	case p.synced == nil:
		p.id, p.synced = p.joined.MemberID, r.sync(p.joined)
	case p.synced.ErrorCode == 0 && p.synced.Protocol == nil:
	case p.synced.ErrorCode != 0 || r.beat(p.joined) != 0:
		p.joined, p.synced = nil, nil
	default:
		if p.has = p.joined.Generation; p.instance == nil {
			r.is(fmt.Sprintf("%s@%d", p.id, p.has), string(p.synced.MemberAssignment))
		}
	}
	if losesAnswer {
		p.disconnect()
	}
}

func TestNoCommitOnceALaterGenerationReads(t *testing.T) {
	eachSeed(t, func(r *rig, rng *rand.Rand) {
		players, newest := []*classicPlayer{{}, {instance: new("i")}, {}, {}, {instance: new("j")}}[:1+rng.IntN(5)], int32(0)
		play(r, rng, players, func() {
			for _, p := range players {
				if newest = max(newest, p.has); p.has < newest && r.commit(p.id, p.has) == 0 {
					r.t.Fatalf("%s commits in generation %d, and others read in %d", p.id, p.has, newest)
				}
			}
		})
		for _, p := range players {
			r.is("0", r.commit(p.id, p.has))
		}
	})
}

type consumerPlayer struct {
	*kmsg.ConsumerGroupHeartbeatRequest // all that it would say
	updatedBy                           *kmsg.ConsumerGroupHeartbeatResponseAssignment
	said                                bool
	lag                                 int // heartbeats until it does what it was told
}

func (p *consumerPlayer) disconnect() { p.said = false }

func (p *consumerPlayer) restart(r *rig, rng *rand.Rand) {
	topics := [][]string{{"a"}, {"b"}, {"a", "b"}, {"a", "b"}}[rng.IntN(4)]
	if p.said && rng.IntN(2) == 0 {
		p.SubscribedTopicNames, p.said = topics, false
		return
	}
	*p = consumerPlayer{ConsumerGroupHeartbeatRequest: beatOf(r.env.NewID(), topics...)}
}

func (p *consumerPlayer) step(r *rig, losesAnswer bool) {
	if p.lag--; p.updatedBy != nil && p.lag < 0 {
		p.Topics = p.Topics[:0]
		for _, t := range p.updatedBy.Topics {
			p.Topics = append(p.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic(t))
		}
		p.updatedBy, p.said = nil, false
	}
	q := p.ConsumerGroupHeartbeatRequest
	if p.said {
		q = &kmsg.ConsumerGroupHeartbeatRequest{MemberID: p.MemberID, MemberEpoch: p.MemberEpoch, RebalanceTimeoutMillis: -1}
	}
	switch a := r.ConsumerHeartbeat(Client{}, q); {
	case losesAnswer:
		p.updatedBy, p.said = nil, false
	case a.ErrorCode != 0:
		*p = consumerPlayer{ConsumerGroupHeartbeatRequest: beatOf(p.MemberID, p.SubscribedTopicNames...)}
	default:
		if p.MemberEpoch, p.said = a.MemberEpoch, true; a.Assignment != nil {
			p.updatedBy, p.lag = a.Assignment, int(a.MemberEpoch%3)
		}
	}
}

func TestNoPartitionHasTwoWhoMayCommit(t *testing.T) {
	eachSeed(t, func(r *rig, rng *rand.Rand) {
		players := []*consumerPlayer{{}, {}, {}, {}, {}}[:1+rng.IntN(5)]
		for _, p := range players {
			p.restart(r, rng)
		}
		owners, load := map[[2]int32]*consumerPlayer{}, map[*consumerPlayer]int{}
		play(r, rng, players, func() {
			clear(owners)
			clear(load)
			for _, p := range players {
				for _, t := range p.Topics {
					for _, id := range t.Partitions {
						if key := [2]int32{int32(t.TopicID[0]), id}; r.commit(p.MemberID, p.MemberEpoch) == 0 {
							if owners[key] != nil {
								r.t.Fatalf("%s and %s have partition %v", owners[key].MemberID, p.MemberID, key)
							}
							owners[key] = p
							load[p]++
						}
					}
				}
			}
		})
		for _, p := range players {
			for _, name := range p.SubscribedTopicNames {
				for id := range r.partitions[name] {
					if n := load[owners[[2]int32{int32(name[0]), id}]]; n == 0 || n > load[p]+1 {
						r.t.Fatalf("the owner of partition %d of %s has %d, and another reader %d", id, name, n, load[p])
					}
				}
			}
		}
	})
}
