package recovery

import (
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"time"

	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
)

// A plan is a checkpoint file with one section, so that it is encrypted like the metadata in it. Its number is its phase.
const (
	planExtension               = ".plan"
	planPrepared, planCommitted = 1, 2
	sectionPlan, sectionVersion = 6, 1
)

// turnTimeout is how long a command waits for the connection of an earlier one to end.
const turnTimeout = 5 * time.Second

// Survivor is the part of one node in a recovery. Its node must run no engine meanwhile.
type Survivor struct {
	disk    disk.Disk
	options func() engine.Options
	cluster [16]byte
	plans   *snapshot.Store
	turn    chan struct{} // full while a command is connected
	ended   chan error

	prepared planHead
	state    *metadata.View // of the present connection's survey
	over     bool           // ended has its value
}

// HasPlan reports whether a data directory is in the middle of a recovery, so that no engine may be opened on it.
func HasPlan(d disk.Disk) (bool, error) {
	names, err := disk.Names(d, layout.Metadata)
	return slices.ContainsFunc(names, func(name string) bool { return path.Ext(name) == planExtension }), err
}

// Open returns the survivor of a formatted disk, after it has finished a plan that is committed there. options returns those
// for one engine.
func Open(d disk.Disk, options func() engine.Options) (*Survivor, error) {
	id, err := superblock.ReadIdentity(d)
	if err != nil {
		return nil, err
	}
	s := &Survivor{
		disk: d, options: options, cluster: id.Cluster, turn: make(chan struct{}, 1), ended: make(chan error, 1),
		plans: snapshot.NewStore(d, layout.Metadata, planExtension, options().Keys.Vault(id.Node)),
	}
	if err := s.finish(); err != nil {
		return nil, err
	}
	p, err := s.read(planPrepared)
	if p != nil {
		s.prepared = p.planHead
	}
	return s, err
}

// IsPrepared reports whether the node must await the command, whatever its settings say (F2). Call it before Serve.
func (s *Survivor) IsPrepared() bool { return s.prepared != planHead{} }

// Ended yields nil when the node may start, or the error with which it must stop.
func (s *Survivor) Ended() <-chan error { return s.ended }

// read returns nil if there is no plan in that phase.
func (s *Survivor) read(phase uint64) (*plan, error) {
	f, err := s.plans.Read(phase)
	if errors.Is(err, disk.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	b, err := f.Section(sectionPlan, sectionVersion)
	if err := errors.Join(err, f.CheckOwner(s.cluster, 0)); err != nil {
		return nil, err
	}
	return decodePlan(b)
}

// finish applies the committed plan, if there is one, and removes it.
func (s *Survivor) finish() error {
	p, err := s.read(planCommitted)
	if err != nil || p == nil {
		return err
	}
	m, err := decodeState(p.state)
	if err != nil {
		return err
	}
	// A power loss must not take the commit back once the directory has changed. An earlier sync may have failed.
	if err := s.plans.Renew(planCommitted); err != nil {
		return err
	}
	if err := engine.Force(s.disk, s.options(), m.View(), &p.epochs[0], p.epochs[1:]); err != nil {
		return fmt.Errorf("apply the plan of the recovery: %w", err)
	}
	return s.remove(planCommitted)
}

func (s *Survivor) remove(phase uint64) error {
	if err := s.disk.Remove(s.plans.Name(phase)); err != nil {
		return err
	}
	return s.disk.SyncDir(layout.Metadata)
}

// Serve handles the requests of one command. No other is served meanwhile, so the survey stays true until the connection ends.
func (s *Survivor) Serve(conn net.Conn) {
	k, body, err := readMessage(conn)
	if err != nil {
		return
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { s.state = nil; <-s.turn }()
	case <-time.After(turnTimeout):
		_ = writeMessage(conn, kindError, []byte("another galgo cluster recover is connected to it; wait until that has ended"))
		return
	}
	for ; err == nil && !s.over; k, body, err = readMessage(conn) {
		response, failure := s.handle(k, body)
		if failure != nil {
			_ = writeMessage(conn, kindError, []byte(failure.Error())) // Either way the connection ends.
		} else {
			_ = writeMessage(conn, kindOK, response) // The next read fails too.
		}
		// After a failed write only a new start knows what the disk has.
		if _, broken := errors.AsType[diskFailure](failure); broken || k == kindStart && failure == nil {
			s.over = true
			s.ended <- failure
		}
		if failure != nil {
			return
		}
	}
}

type diskFailure struct{ error }

func (f diskFailure) Unwrap() error { return f.error }

func onDisk(err error) error {
	if err != nil {
		return diskFailure{err}
	}
	return nil
}

func (s *Survivor) handle(k kind, body []byte) ([]byte, error) {
	switch {
	case k == kindSurvey:
		inventory, state, err := engine.Survey(s.disk, s.options())
		s.state = state
		return (&survey{s.prepared, inventory}).encode(), onDisk(err)
	case k == kindState && s.state != nil:
		return encodeState(s.state), nil
	case k == kindPrepare && s.state != nil:
		return nil, s.prepare(body)
	case k == kindCommit && s.IsPrepared():
		s.prepared, s.state = planHead{}, nil
		if err := s.disk.Rename(s.plans.Name(planPrepared), s.plans.Name(planCommitted)); err != nil {
			return nil, onDisk(err)
		}
		return nil, onDisk(s.finish())
	case k == kindCancel && s.IsPrepared():
		s.prepared = planHead{}
		return nil, onDisk(s.remove(planPrepared))
	case k == kindStart && !s.IsPrepared():
		return nil, nil
	}
	return nil, fmt.Errorf("request %d is unknown or out of order; use the same release of galgo everywhere", k)
}

func (s *Survivor) prepare(body []byte) error {
	p, err := decodePlan(body)
	if err == nil {
		_, err = decodeState(p.state)
	}
	if err != nil {
		return err
	}
	s.prepared = p.planHead
	header := snapshot.Header{Cluster: s.cluster, Op: uint64(p.epochs[0].Op), CreatedAt: p.epochs[0].Timestamp}
	_, err = s.plans.Write(planPrepared, header, []snapshot.Section{{Kind: sectionPlan, Version: sectionVersion, Data: [][]byte{body}}})
	return onDisk(err)
}
