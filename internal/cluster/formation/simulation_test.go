package formation

import (
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/testutil/testenv"
)

// volume is a disk, with what only the simulation knows about it. A snapshot is a copy of the value.
type volume struct {
	Disk
	id      [16]byte
	cluster int      // 0 until it has taken part or is admitted
	doubts  bool     // It was formatted as a replacement.
	history []uint64 // the events at which it has stored a generation
	starts  Starts
	seen    [nodes]LastSeen
	heard   [nodes]*volume // the newest state that each node has told it of
}

type process struct {
	node    int
	volume  *volume
	flags   Flags
	reports Reports
	listens bool // It has no links before it waits or takes part.
	step    Step // with which it takes part
	links   [nodes]Peer
}

func (p *process) phase() Phase {
	if p.step.Boot > 0 {
		return Joined
	}
	return p.volume.Phase()
}

const nodes = 3

// world has three founders, or one that the others join. Slot i+nodes is a second machine that runs a clone of node i.
type world struct {
	*testing.T
	*rand.Rand
	seed, now      uint64
	grown, strict  bool // strict: only the first start may found a cluster
	loses, copies  bool
	volumes, saved [2 * nodes]*volume
	running        [2 * nodes]*process
	promised       [nodes]bool
	clusters       int
	covered        map[Action]int
}

func (w *world) failf(format string, args ...any) {
	w.Helper()
	w.Fatalf("seed %d at %d: "+format, append([]any{w.seed, w.now}, args...)...)
}

func (w *world) start(slot int) {
	v, node := w.volumes[slot], slot%nodes
	if w.running[slot] != nil || v == nil {
		return
	}
	f := Flags{Founders: nodes, Replace: w.loses && w.IntN(3) == 0}
	if w.grown {
		f.Founders, f.MayFound = 1, !w.strict || node == 0 && w.clusters == 0
		f.Join = f.Replace || node > 0 && (!w.loses || w.IntN(4) > 0)
	}
	w.running[slot] = &process{node: node, volume: v, flags: f, reports: Reports{Started: w.now}}
}

func (w *world) step(slot int) {
	p := w.running[slot]
	if p == nil || p.phase() == Joined {
		return
	}
	v := p.volume
	p.reports.Peers, p.reports.Listened = p.links[:], w.now > p.reports.Started+20_000
	s := Next(v.Disk, p.flags, p.reports)
	w.covered[s.Action]++
	p.listens = p.listens || s.Action == Wait || s.Action == TakePart
	switch s.Action {
	case Wait:
	case Ask:
		v.Asked = w.grown
		if q := w.running[w.IntN(nodes)]; q != nil && q.phase() == Joined && w.grown && (p.flags.Replace || !w.promised[p.node]) {
			v.Admitted, v.cluster = true, q.volume.cluster
		} else {
			p.reports.Denied = !w.grown || w.promised[p.node]
		}
	case Format, Replace:
		v.Formatted, v.doubts, v.id = true, s.Action == Replace, [16]byte{1, byte(w.now / 1000), byte(w.now / 256_000)}
		if s.Action == Replace {
			w.takePart(p, s)
		}
	case TakePart:
		w.takePart(p, s)
	default:
		if !w.loses && !w.copies || s.Action == RefuseOutdated && !w.copies && v.Generation > 0 {
			w.failf("node %d ends with action %d, and nothing has happened to its disk", p.node, s.Action)
		}
		v.Outdated, w.running[slot] = v.Outdated || s.Action == RefuseOutdated, nil
	}
}

func (w *world) takePart(p *process, s Step) {
	v := p.volume
	switch {
	case v.Outdated || v.SecondCluster || s.Boot <= v.Generation:
		w.failf("node %d takes part as %d with %+v", p.node, s.Boot, v)
	case !w.grown && !w.copies && v.Generation == 0 && !v.doubts && w.promised[p.node]:
		w.failf("node %d has forgotten its promises, and votes", p.node)
	case v.Generation == 0 && !v.doubts && !v.Admitted && p.reports.BootSeen > 0:
		w.failf("node %d begins, although a peer knows an earlier boot", p.node)
	case w.grown && v.cluster == 0:
		w.clusters++
		if v.cluster = w.clusters; w.strict && !w.copies && w.clusters > 1 {
			w.failf("node %d founds a second cluster, and was not told to", p.node)
		}
	}
	v.starts = v.starts.With(Start{v.Generation, s.Boot})
	p.step, v.Generation, v.history = s, s.Boot, append(slices.Clip(v.history), w.now)
}

// apply stores an op and a generation. The process may crash before any peer hears of that.
func (w *world) apply(slot int) {
	if p := w.running[slot]; p != nil && p.phase() == Joined {
		p.volume.Used, p.volume.history = true, append(slices.Clip(p.volume.history), w.now)
		p.volume.Generation++
	}
}

func (w *world) size(cluster int) (n int) {
	for _, v := range w.volumes[:nodes] {
		if v.cluster == cluster {
			n++
		}
	}
	return n
}

// dial is a handshake, followed by the dialer's phase and generation.
func (w *world) dial(from, to int) {
	p, q := w.running[from], w.running[to]
	switch {
	case p == nil || q == nil || !p.listens || !q.listens || p.node == q.node || w.grown && (p.phase() != Joined || w.size(p.volume.cluster) < 2):
	case w.grown && q.phase() != Joined:
		q.reports.Refused = q.reports.Refused || q.phase() == Empty
	case p.volume.cluster == q.volume.cluster:
		w.judge(from, q)
	case Collision{Nodes: w.size(q.volume.cluster)}.IsSecondCluster():
		q.volume.SecondCluster, w.running[to] = true, nil
	case w.size(q.volume.cluster) == 1:
		w.failf("node %d goes on serving a second cluster", q.node)
	}
}

func (w *world) judge(slot int, q *process) {
	p := w.running[slot]
	v, seen, heard := p.volume, &q.volume.seen[p.node], q.volume.heard[p.node]
	if p.phase() != Joined {
		p.reports.BootSeen = max(p.reports.BootSeen, seen.Boot)
	} else {
		verdict := seen.Judge(v.id, p.step.Boot, p.step.Last, v.starts)
		switch behind := heard != nil && heard.id == v.id && !slices.Contains(v.history, slices.Max(heard.history)); {
		case verdict != Current && !w.copies:
			w.failf("node %d gets the verdict %d, and no disk was copied", p.node, verdict)
		case verdict == Current && behind:
			w.failf("node %d accepts a copy of node %d from %d, and has heard of %d", q.node, p.node, v.history, heard.history)
		case verdict != Current:
			v.Outdated, v.Generation, w.running[slot] = verdict == OutdatedDisk, max(v.Generation, seen.Boot), nil
			return
		}
		q.volume.heard[p.node] = &volume{id: v.id, history: v.history}
		seen.Note(v.id, p.step.Boot, v.Generation)
		if q.phase() == Joined && q.node == w.keeper() {
			w.promised[p.node] = true
		}
	}
	if !w.grown { // A report stays after its sender has ended, as on a connection that still looks open.
		q.links[p.node].Connected, q.links[p.node].Phase, p.links[q.node].Accepted = true, p.phase(), true
	}
}

// keeper is the node that never loses its disk. Only the promises that it has counted must be kept.
func (w *world) keeper() int { return int(w.seed >> 4 % nodes) }

func (w *world) fault(node int) {
	switch kind, saved := w.IntN(6), w.saved[node]; {
	case kind == 0 && w.loses && node != w.keeper():
		w.running[node], w.volumes[node] = nil, &volume{}
	case kind <= 2 && w.copies:
		w.saved[node] = new(*w.volumes[node])
	case kind == 3 && saved != nil:
		slot := node + nodes*w.IntN(2)
		w.running[slot], w.volumes[slot] = nil, new(*saved)
	case kind == 4 && w.copies && w.IntN(8) == 0 && w.volumes[node].Used: // A copy has left out the boot number.
		w.running[node], w.volumes[node].Generation = nil, 0
	default:
		w.running[node] = nil
	}
}

func (w *world) run(events int, faults bool) {
	for range events {
		w.now += 1000
		slot := w.IntN(nodes)
		if w.volumes[slot+nodes] != nil {
			slot += nodes * w.IntN(2)
		}
		switch n := w.IntN(20); {
		case n < 3:
			w.start(slot)
		case n < 8:
			w.step(slot)
		case n < 10:
			w.apply(slot)
		case n < 19:
			w.dial(slot, w.IntN(nodes))
		case faults:
			w.fault(slot % nodes)
		}
	}
}

// Nodes start and crash in any order, while their disks are lost, reverted and cloned.
func TestSimulation(t *testing.T) {
	covered := map[Action]int{}
	for seed := range uint64(2000) {
		w := &world{
			T: t, Rand: rand.New(rand.NewPCG(seed, testenv.Seed())), seed: seed, covered: covered,
			grown: seed&1 > 0, strict: seed&2 > 0, loses: seed&4 > 0, copies: seed&8 > 0,
		}
		for i := range nodes {
			w.volumes[i] = &volume{}
		}
		w.run(800, true)
		if w.loses || w.copies {
			continue
		}
		w.run(2000, false)
		for i, p := range w.running[:nodes] {
			if p == nil || p.phase() != Joined || w.clusters > 1 {
				w.failf("node %d is not part of the only cluster: %+v", i, p)
			}
		}
	}
	for a := Wait; a <= RefuseToFound; a++ {
		if covered[a] == 0 {
			t.Errorf("no seed has reached action %d", a)
		}
	}
}
