package recovery

import (
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Report says what a recovery does, or would do.
type Report struct {
	Outcome   Outcome  `json:"outcome"`
	Survivors []string `json:"survivors"`
	Lost      []string `json:"lost"`
	// Metadata is nil if no plan was made. Its End is an op.
	Metadata *Group `json:"metadata,omitempty"`
	// Partitions lists those that are not kept.
	Partitions []Group `json:"partitions"`
	Kept       int     `json:"kept"`
	// TransactionalIDs counts the producers of transactions, which are all fenced.
	TransactionalIDs int `json:"transactional_ids,omitempty"`
	// Backup is nil if none was found. BackupError says why the store may have a newer one.
	Backup      *Backup `json:"backup,omitempty"`
	BackupError string  `json:"backup_error,omitempty"`
	// ClockBehind means that a winner has an op from the future, so the time does not tell how many offsets to skip.
	ClockBehind bool `json:"clock_behind,omitempty"`
}

// Outcome says how far a run has got.
type Outcome string

// The outcomes.
const (
	Planned   Outcome = "planned"   // nothing has changed
	Recovered Outcome = "recovered" // the survivors are starting
	// Unfinished means that an earlier run has committed its plan, and that only Request.Yes is missing to end it.
	Unfinished Outcome = "unfinished"
	Cancelled  Outcome = "cancelled"
	// NothingToCancel means that Request.Cancel has found no plan, because there was none or because all nodes have committed it.
	NothingToCancel Outcome = "nothing_to_cancel"
)

// Action is what happens to a group.
type Action string

// The actions. Only the metadata is listed if it is kept.
const (
	Kept    Action = "kept"   // It has a quorum, and loses nothing.
	Forced  Action = "forced" // It goes on from the winner. What was acknowledged after that copy's end is lost.
	Closed  Action = "closed" // It has no copy.
	Emptied Action = "emptied"
)

// Group is the part of a Report about the metadata or a partition.
type Group struct {
	Topic     string `json:"topic,omitempty"`
	Partition uint32 `json:"partition"`
	Action    Action `json:"action"`
	Winner    string `json:"winner,omitempty"`
	// End is the offset of the next message.
	End    uint64 `json:"end"`
	Copies int    `json:"copies"`
	// Time is that of the winner's last op in µs, or 0.
	Time uint64 `json:"time,omitempty"`
	// BackupEnd is the end in Report.Backup if that has more messages, or else 0.
	BackupEnd uint64 `json:"backup_end,omitempty"`
	// Lowered is the highest offset of a consumer group that is lowered to End, or 0.
	Lowered uint64 `json:"lowered,omitempty"`
	// Corrupt counts the ops that survivors have logged after the winner's end, and that corruption makes unusable.
	Corrupt uint64 `json:"corrupt_ops,omitempty"`
	// Disputed means that the winner will serve only after galgo trust.
	Disputed bool   `json:"disputed,omitempty"`
	Group    uint64 `json:"group"`
}

// planner decides on the groups of the best metadata.
type planner struct {
	*Request
	machine   *metadata.Machine // at a level that is served
	survivors []*survey         // by ascending node id
	lost      membership.NodeSet
	attempt   uint32

	view     *metadata.View // before the recovery
	report   Report
	change   metadata.Recovery
	epochs   map[membership.NodeID][]replica.ForcedEpoch
	corrupt  []string // the groups that would lose committed ops
	newState []byte
	metadata replica.ForcedEpoch
}

// run returns an error if the recovery must not happen. The report is complete even then.
func (p *planner) run() error {
	p.view, p.epochs = p.machine.View(), map[membership.NodeID][]replica.ForcedEpoch{}
	if err := p.checkEmpty(); err != nil {
		return err
	}
	byGroup := map[vsr.GroupID]copies{}
	for _, s := range p.survivors {
		for i := range s.Partitions {
			c := &s.Partitions[i]
			byGroup[c.Group] = append(byGroup[c.Group], copyOn{c, s.Node})
		}
	}
	if err := p.planMetadata(); err != nil {
		return err
	}
	for q := range p.view.AllPartitions() {
		p.planPartition(q, byGroup[vsr.GroupID(q.Group)])
	}
	p.report.TransactionalIDs = p.view.CountTransactionalIDs()
	p.change.LostOps = p.report.Metadata.Action == Forced || p.report.Metadata.Corrupt > 0
	p.change.NewSeries = p.report.Metadata.Action == Forced || p.report.BackupError != "" || p.report.Backup != nil && p.report.Backup.Ahead > 0
	p.change.NewSeries = p.change.NewSeries || usesTier(p.view, byGroup)
	lowered := p.machine.Recover(&p.change)
	for i := range p.report.Partitions {
		g := &p.report.Partitions[i]
		g.Lowered = lowered[g.Group]
		p.report.ClockBehind = p.report.ClockBehind || g.Time > p.Now
	}
	p.metadata.Op, p.newState = vsr.Op(p.machine.View().Op()), encodeState(p.machine.View())
	return p.refusal()
}

func (p *planner) refusal() error {
	switch {
	case len(p.corrupt) > 0 && !p.AcceptCorruption:
		return fmt.Errorf("corruption leaves no copy with all committed ops of %s; start the survivors without --await-recovery so that they repair each other, or add --accept-corruption",
			strings.Join(p.corrupt[:min(len(p.corrupt), 5)], ", "))
	case p.report.Metadata.Action == Forced || len(p.epochs) > 0 || len(p.change.Emptied) > 0:
		return nil
	case p.attempt > 1: // The nodes that have prepared an earlier plan cannot start without a commit.
		return nil
	case len(p.report.Partitions) > 0:
		return fmt.Errorf("%w, or no copy; name those partitions with --empty, or start the survivors without --await-recovery and restore their topics", ErrQuorum)
	}
	return fmt.Errorf("%w; start the survivors without --await-recovery, and use galgo node remove --dead", ErrQuorum)
}

func (p *planner) checkEmpty() error {
	unknown := map[string]bool{}
	for _, name := range p.Empty {
		unknown[name] = true
	}
	for q := range p.view.AllPartitions() {
		g := p.describe(q)
		delete(unknown, g.Topic)
		delete(unknown, g.name())
	}
	if i := slices.IndexFunc(p.Empty, func(name string) bool { return unknown[name] }); i >= 0 {
		return fmt.Errorf("--empty %s: there is no such topic or partition; write STREAM.TOPIC or STREAM.TOPIC:PARTITION", p.Empty[i])
	}
	return nil
}

func (g *Group) name() string {
	if g.Topic == "" {
		return "the metadata"
	}
	return fmt.Sprintf("%s:%d", g.Topic, g.Partition)
}

func (p *planner) describe(q *metadata.Partition) Group {
	t, _ := p.view.TopicOf(q)
	s, _ := p.view.Stream(galgo.NumericID(q.Stream))
	return Group{Topic: topicname.Join(s.Name, t.Name), Partition: q.ID, Group: q.Group}
}

func metadataCopies(surveys []*survey) (all copies) {
	for _, s := range surveys {
		all = append(all, copyOn{&s.Metadata, s.Node})
	}
	return all
}

// planMetadata forces an epoch even if the metadata has a quorum, because every survivor gets the new state at once.
func (p *planner) planMetadata() error {
	all := metadataCopies(p.survivors)
	winner, ok := all.best(false)
	if !ok {
		return errNoMetadata
	}
	a, _ := p.view.Assignment(uint64(vsr.MetadataGroup))
	g := Group{Action: Forced, End: uint64(winner.End)}
	if all.keepsQuorum(a.Assignment, p.AcceptCorruption) {
		g.Action = Kept
	}
	p.noteWinner(&g, all, winner)
	p.report.Metadata = &g

	f := all.forcedEpoch(winner, a.Epoch, p.attempt)
	f.Members, f.Timestamp = all.voters(p.zoneOf), max(f.Timestamp, p.Now)
	p.metadata = f
	p.change = metadata.Recovery{Attempt: p.attempt, Timestamp: f.Timestamp, Lost: p.lost, Forced: []metadata.ForcedGroup{{Epoch: f.Epoch, Members: f.Members}}}
	return nil
}

func (p *planner) zoneOf(id membership.NodeID) string {
	n, _ := p.view.Node(id)
	return n.Zone
}

func (p *planner) noteWinner(g *Group, all copies, winner copyOn) {
	n, _ := p.view.Node(winner.node)
	g.Winner, g.Time, g.Copies, g.Corrupt = n.Name, winner.Timestamp, len(all), uint64(all.head(winner)-winner.End)
	if all.committedIn(winner) < all.commit() {
		p.corrupt = append(p.corrupt, g.name())
	}
}

func (p *planner) planPartition(q *metadata.Partition, all copies) {
	a, _ := p.view.Assignment(q.Group)
	all = p.withUncreated(a, all)
	known := metadata.KnownGroup{Group: q.Group, PurgeGeneration: q.PurgeGeneration}
	for _, c := range all {
		if !c.Verdict.NeedsReplacement() {
			known.PurgeGeneration, known.NextConsumerGroup = max(known.PurgeGeneration, c.PurgeGeneration), max(known.NextConsumerGroup, c.NextConsumerGroup)
		}
	}
	p.change.Known = append(p.change.Known, known)
	if all.keepsQuorum(a.Assignment, p.AcceptCorruption) {
		p.report.Kept++
		return
	}
	g := p.describe(q)
	t, _ := p.view.TopicOf(q)
	switch winner, ok := all.best(p.view.IsRestoring(t)); {
	case ok:
		g.Action, g.Disputed = Forced, !winner.Verdict.Sound()
		if winner.PurgeGeneration == known.PurgeGeneration {
			g.End = winner.NextOffset
		}
		p.noteWinner(&g, all, winner)
		f := all.forcedEpoch(winner, a.Epoch, p.attempt)
		p.epochs[winner.node] = append(p.epochs[winner.node], f)
		p.change.Forced = append(p.change.Forced, metadata.ForcedGroup{Group: q.Group, Epoch: f.Epoch, Members: f.Members, NextOffset: g.End})
	case slices.Contains(p.Empty, g.Topic) || slices.Contains(p.Empty, g.name()):
		g.Action = Emptied
		node := p.survivors[len(p.change.Emptied)%len(p.survivors)].Node
		p.change.Emptied = append(p.change.Emptied, metadata.EmptiedGroup{Group: q.Group, Node: node})
	default:
		g.Action, g.Corrupt = Closed, uint64(all.commit())
	}
	p.compareWithBackup(&g, known.PurgeGeneration)
	p.report.Partitions = append(p.report.Partitions, g)
}

// usesTier reports whether any partition has uploads or will make some. A recovery can bring back a segment that a backup of the
// present series shows as gone, and whose objects its collector would delete (O12).
func usesTier(v *metadata.View, byGroup map[vsr.GroupID]copies) bool {
	for q := range v.AllPartitions() {
		t, _ := v.TopicOf(q)
		if t.Options.Configs.Tiered() || slices.ContainsFunc(byGroup[vsr.GroupID(q.Group)], func(c copyOn) bool { return c.Uploads }) {
			return true
		}
	}
	return false
}

// withUncreated adds the members of epoch 0 whose nodes have not applied the creation of the partition yet.
func (p *planner) withUncreated(a topology.Assignment, all copies) copies {
	for _, s := range p.survivors {
		id, named := p.view.MemberID(a.Group, s.Node)
		c := replica.Copy{Group: vsr.GroupID(a.Group), MemberID: id, InDoubt: s.Replaced && shard.MayBeInherited(id, a.Assignment), Members: a.Initial(), Identities: []vsr.Identity{{}}}
		added := copyOn{&shard.Copy{Copy: c}, s.Node}
		if named && c.Members.Has(added.member()) && !slices.ContainsFunc(all, func(c copyOn) bool { return c.node == s.Node }) {
			all = append(all, added)
		}
	}
	return all
}

// planOf returns the plan of one survivor. It also names the survivors of the plans that it replaces, because a node that is
// lost by now may have committed one of those.
func (p *planner) planOf(node membership.NodeID) *plan {
	head := planHead{attempt: p.attempt, epoch: p.metadata.Epoch}
	for _, s := range p.survivors {
		head.survivors = head.survivors.With(s.Node).Union(s.prepared.survivors)
	}
	return &plan{head, append([]replica.ForcedEpoch{p.metadata}, p.epochs[node]...), p.newState}
}
