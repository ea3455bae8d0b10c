package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"galgo/internal/protocol/kafka"
	"galgo/internal/protocol/kafka/coordinator"
	"galgo/internal/vsr"
)

// partRebalances is the random stream of the plan for Kafka groups. The next one times the failovers, and those above it
// belong to the members.
const partRebalances part = 1 << 61

// rebalancePlan adds the members of Kafka groups to a run. Kafka's coordinator then takes the place of singleMember.
type rebalancePlan struct {
	groups       int   // 0: the run has none
	members      int   // of each group
	session      int64 // µs; also the rebalance timeout
	initialDelay time.Duration
	churn        int // a member stalls or restarts in one turn of this many
}

func (p *plan) drawRebalances(o Options) {
	if !p.features[featureRebalance] {
		return
	}
	rng, w := stream(o.Seed, partRebalances), &p.work
	w.rebalances = rebalancePlan{
		groups: 1 + rng.IntN(2), members: 2 + rng.IntN(3), session: between(rng, second, 2*second),
		initialDelay: pick(rng, 0, 100*time.Millisecond), churn: pick(rng, 15, 30, 60),
	}
	// Sessions take seconds to expire, so the other work must leave steps for many of them, and the faults time for rebalances.
	p.clients, p.every = 2, max(p.every, 2*second)
	w.apps, w.sharedApps, w.window = 0, 0, 1
	w.think, w.timeout = max(w.think, 50*millisecond), second
	w.weights[workCoordinate], w.weights[workCreate] = 0, 8*w.weights[workCreate]
	p.faults[faultFork] = p.faults[faultFork] && len(o.Faults) > 0
	if !oneIn(rng, 4) { // See rebalances.disturbed.
		for _, kind := range []work{workRemove, workShrink, workPurge, workRename} {
			w.weights[kind] = 0
		}
	}
}

func (n *node) startGroupServer(rng *rand.Rand) {
	p := &n.w.plan.work.rebalances
	n.groupServer = kafka.StartGroupServer(n.broker, &n.w.plan.config, func(env *coordinator.Env) {
		env.NewID, env.InitialDelay = func() string { return fmt.Sprintf("%x", rng.Uint64()) }, p.initialDelay
		env.Timing = func() coordinator.Timing {
			return coordinator.Timing{Session: duration(p.session), Heartbeat: duration(turnMax)}
		}
	})
}

// rebalances holds the Kafka groups of a run, and what their checks need.
type rebalances struct {
	w       *world
	groups  []*kafkaGroup
	calm    bool                           // Members no longer stall or restart.
	topics  []kafkaTopic                   // of the newest metadata; replaced, never changed
	names   map[coordinator.TopicID]string // the last one of each topic that has ever existed
	commits []*claim                       // the claim under which each was sent, by serial - 1
	// disturbed has the names of topics that were deleted, renamed, shrunk, purged or restored. A classic member knows only the
	// name, so Kafka's protocol promises neither one owner nor lasting offsets there. They must still get owners in the end.
	disturbed map[string]bool
}

type kafkaTopic struct {
	name       string
	id         coordinator.TopicID
	partitions int32
	purges     uint64
}

type kafkaGroup struct {
	name      string
	protocols []memberProtocol // from which each process of a member draws its own
	members   []*groupMember   // the processes that have not ended
	acked     map[topicPartition]int
	settled   bool // It was stable after the load had ended, and its members have stopped.
}

const kafkaGroupPrefix = "rebalancing-"

func isKafkaGroup(name string) bool { return strings.HasPrefix(name, kafkaGroupPrefix) }

func newRebalances(w *world) *rebalances {
	return &rebalances{w: w, names: map[coordinator.TopicID]string{}, disturbed: map[string]bool{}}
}

func (r *rebalances) begin() {
	w, p, rng := r.w, &r.w.plan.work.rebalances, stream(r.w.seed, partRebalances+1)
	all := []memberProtocol{protocolEager, protocolCooperative, protocolConsumer}
	for i := range p.groups {
		g := &kafkaGroup{name: fmt.Sprint(kafkaGroupPrefix, i), protocols: pick(rng, all[:2], all[2:], all, all), acked: map[topicPartition]int{}}
		r.groups = append(r.groups, g)
		for j := range p.members {
			index := 200 + 10*i + j
			c := client{w: w, index: index, rng: stream(w.seed, partRebalances+part(index)), node: pick(rng, w.nodes...)}
			var instance *string
			if oneIn(rng, 4) {
				instance = new(fmt.Sprint("instance-", j))
			}
			g.start(c, instance)
		}
	}
	if p.groups > 0 && w.plan.faults[faultCrash] {
		r.killCoordinators(rng)
	}
}

// churnTime is how long members still come and go after the faults, which in many runs leave no coordinator for most of the time.
const churnTime = 6 * second

// endChurn is the phase before the load ends.
func (r *rebalances) endChurn() {
	if len(r.groups) > 0 {
		r.w.runFor(churnTime)
	}
	r.calm = true
}

// killCoordinators adds to the crashes of the nemesis, most of which hit other nodes.
func (r *rebalances) killCoordinators(rng *rand.Rand) {
	w := r.w
	w.after(between(rng, second, 8*second), func() {
		if w.faultsEnded {
			return
		}
		if n := w.primaryOf(vsr.MetadataGroup); n != nil && !w.nemesis.mustNotDisturb() {
			n.crash(endKill)
			w.nemesis.revive(n)
		}
		r.killCoordinators(rng)
	})
}
