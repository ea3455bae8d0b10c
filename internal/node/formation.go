package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"galgo/internal/cluster/formation"
	"galgo/internal/cluster/peer"
	"galgo/internal/engine"
	"galgo/internal/storage/superblock"
)

// Run returns these errors when a cluster node refuses to start.
var (
	// ErrEmpty means that the data directory is empty, although the cluster is already running.
	ErrEmpty = errors.New("node: the data directory is empty, but the cluster is already running")
	// ErrNotToldToFound means that an empty node was told neither to found a cluster nor to join one.
	ErrNotToldToFound = errors.New("node: the data directory is empty, and the node was not told to found or to join a cluster")
	// ErrNothingToReplace means that a node was started with --replace before the cluster was
	// formed.
	ErrNothingToReplace = errors.New("node: nothing to replace, because the cluster has not been formed yet")
	// ErrBootRecordLost means that the replica has run before, but the file FORMAT or the file
	// LIFE, which stores its boot number, is missing.
	ErrBootRecordLost = errors.New("node: the data directory holds data but not both of FORMAT and LIFE")
	// ErrOutdatedDisk means that the data directory is an old copy. See peer.ErrOutdatedDisk.
	ErrOutdatedDisk = errors.New("node: the data directory is an outdated copy")
	// ErrNewerBoot means that another node has seen a higher boot number from this replica.
	ErrNewerBoot = errors.New("node: the cluster has seen a higher boot number from this replica")
)

// begin connects to the other nodes and returns when this node may take part in consensus. Its boot
// number is durable by then. Package formation decides each step.
func (c *cluster) begin(ctx, work context.Context, o engine.Options) error {
	if c == nil {
		return nil
	}
	c.links.SetDisk(c.diskID) // The other founder accepts an empty disk only by the id that it inherits.
	s := &startup{cluster: c, o: o, started: o.Clock.Now()}
	return c.node.retryOnFullDisk(ctx, work, func() error { return s.run(ctx, work) })
}

// startup carries out the steps of package formation.
type startup struct {
	*cluster
	o         engine.Options
	started   uint64
	listening time.Time  // since when
	phase     peer.Phase // the last that the peers were told
	replaced  bool       // This process has formatted the disk in place of a lost one.
}

func (s *startup) run(ctx, work context.Context) error {
	d, err := s.readOwnDisk(s.o)
	d.Admitted = d.Admitted || s.replaced // The disk was full when the boot number was to be written.
	remind := time.NewTicker(10 * time.Second)
	defer remind.Stop()
	for err == nil {
		r := s.reports()
		r.Random = randomUint64()
		r.Started, r.Listened = s.started, !s.listening.IsZero() && time.Since(s.listening) >= peer.RedialWithin
		switch step := formation.Next(d, s.flags(), r); step.Action {
		case formation.Format:
			d.Formatted, err = true, s.format(s.o)
		case formation.Wait:
			if err = s.report(work, d.Phase()); err == nil {
				err = s.awaitReport(ctx, remind.C, d.Phase())
			}
		case formation.Replace, formation.TakePart:
			return s.finish(work, step, d.Generation)
		default:
			return s.refuse(step.Action, d)
		}
	}
	return err
}

func (s *startup) finish(work context.Context, step formation.Step, found uint64) error {
	if step.Action == formation.Replace {
		s.o.Replace = true
		if err := s.format(s.o); err != nil {
			return err
		}
		s.replaced, found = true, step.Last // The generations of a former disk with this id are not skipped ones.
	}
	takePart := func() error {
		if err := s.generations.recordStart(formation.Start{Found: found, Boot: step.Boot}); err != nil {
			return err
		}
		return s.takePart(step.Boot, step.Last)
	}
	if !s.listening.IsZero() {
		return takePart()
	}
	// Without the file GENERATIONS a new boot number hides the age of an old copy, so a start that cannot bind its address must not store one.
	return s.listen(work, takePart)
}

// report tells the peers a phase that is new to them. Each report wakes them, so a repeated one would never end.
func (s *startup) report(work context.Context, phase peer.Phase) error {
	if s.listening.IsZero() || phase != s.phase {
		s.phase = phase
		s.links.SetState(s.started, 0, phase)
	}
	if !s.listening.IsZero() {
		return nil
	}
	s.listening = time.Now()
	if s.founders == 1 {
		s.node.log.Info("the data directory is empty; this node founds a cluster unless a running one dials it", "within", peer.RedialWithin)
		time.AfterFunc(peer.RedialWithin, s.wakeUp)
	}
	return s.listen(work, func() error { return nil })
}

func (s *startup) awaitReport(ctx context.Context, remind <-chan time.Time, phase peer.Phase) error {
	if s.founders == 1 {
		s.node.health.waitsFor("the nodes of a cluster that it may have belonged to")
	} else {
		s.node.health.waitsFor(fmt.Sprintf("the other nodes: %v; this one is %v", s.missing(), phase))
	}
	select {
	case <-s.wake:
	case <-remind:
		s.node.log.Info("waiting for the other nodes", "this node is", phase.String(), "for", s.missing())
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

func (c *cluster) flags() formation.Flags {
	cfg := &c.node.cfg
	return formation.Flags{Founders: c.founders, Join: len(cfg.Cluster.Join) > 0, Replace: cfg.Replace, MayFound: cfg.MayFound()}
}

// reports reads the boot number last, because a peer tells it before it counts as having accepted this node.
func (c *cluster) reports() (r formation.Reports) {
	for id := range c.links.Peers().Nodes() {
		s := c.links.Status(id)
		r.Peers = append(r.Peers, formation.Peer{Connected: s.Connected, Accepted: s.Accepted, Phase: s.Phase})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r.BootSeen, r.Refused, r.Denied, r.Inherits = c.bootSeen, c.refusal != nil, c.denial != nil, c.inherits()
	return r
}

// readDisk changes nothing. It leaves Asked to the caller that has read JOIN.
func (c *cluster) readDisk(o engine.Options) (d formation.Disk, err error) {
	if _, err = superblock.ReadIdentity(c.disk); err != nil && !errors.Is(err, superblock.ErrIdentityAbsent) {
		return d, err
	}
	d.Formatted, d.Admitted = err == nil, c.memberID > 0
	if d.SecondCluster, err = isSecondCluster(c.disk); err != nil {
		return d, err
	}
	boot, booted, err := superblock.ReadBoot(c.disk)
	d.Generation, d.Outdated = boot.Number, boot.Outdated
	if err != nil || booted {
		return d, err
	}
	untouched, err := engine.Untouched(c.disk, o)
	d.Used = !untouched
	return d, err
}

// readOwnDisk also refuses the disk of another node, and one that has data and no FORMAT.
func (c *cluster) readOwnDisk(o engine.Options) (formation.Disk, error) {
	d, err := c.readDisk(o)
	if err == nil && (d.Formatted || d.Used) {
		err = c.format(o)
	}
	return d, err
}

// checkDisk refuses a disk that has taken part, and must not do so again.
func (c *cluster) checkDisk(o engine.Options) error {
	d, err := c.readOwnDisk(o)
	if a := formation.Next(d, c.flags(), formation.Reports{}).Action; err == nil && a != formation.TakePart {
		return c.refuse(a, d)
	}
	return err
}

// format formats or checks the disk, and tells the links its id.
func (c *cluster) format(o engine.Options) error {
	if err := engine.Format(c.disk, o); err != nil {
		return err
	}
	id, err := superblock.ReadIdentity(c.disk)
	c.diskID = id.Node
	c.links.SetDisk(id.Node)
	return err
}

// refuse returns the error with which a refusal ends the start.
func (c *cluster) refuse(a formation.Action, d formation.Disk) error {
	c.mu.Lock()
	refusal, bootSeen := c.refusal, c.bootSeen
	c.mu.Unlock()
	switch a {
	case formation.RefuseOutdated:
		return c.failOutdatedDisk(max(d.Generation, bootSeen), peer.ErrOutdatedDisk)
	case formation.RefuseSecondCluster:
		return errStoppedAsSecond
	case formation.RefuseBootLost:
		return fmt.Errorf("%w; restore it from a copy of this directory, or replace the disk of this replica", ErrBootRecordLost)
	case formation.RefuseUnfinished:
		return fmt.Errorf("%w; start with --join or --replace again, or empty it", ErrJoinUnfinished)
	case formation.RefuseNotAdmitted:
		return cmp.Or(c.denial, refusal)
	case formation.RefuseNothingToReplace:
		return fmt.Errorf("%w; start without --replace", ErrNothingToReplace)
	case formation.RefuseToFound:
		return fmt.Errorf("%w; mount its volume, or start it with --join ADDRESS, or once with --new-cluster if it is the first node", ErrNotToldToFound)
	case formation.RefuseEmpty:
		if refusal != nil {
			return fmt.Errorf("%w: %w", ErrEmpty, refusal)
		}
		var joined string
		for id := range c.links.Peers().Nodes() {
			if c.links.Status(id).Boot > 0 {
				joined = c.links.Name(id)
			}
		}
		return fmt.Errorf("%w, as node %q says; if the disk of this replica is lost, start once with --replace, else attach its data directory", ErrEmpty, joined)
	}
	return fmt.Errorf("node: the data directory has changed during the start (step %d with %+v); start again", a, d)
}
