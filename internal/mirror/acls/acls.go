// Package acls makes the cluster's denials, or all its ACLs, follow those of a mirror's source.
//
// A mirror claims an ACL in the metadata before it adds it, and gives up the claim after it has removed it. It claims none that
// exists without a claim. So after any crash it removes what the source has withdrawn, and nothing that was made by hand.
// Changes that take rights away come first, and an allow binding is left out with any denial that limits it.
package acls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/creator"
	"galgo/internal/mirror/source"
)

// passesMax is how often one call compares and writes. A refused denial costs a pass, and so does a concurrent change.
const passesMax = 5

// Copier serves all mirrors of a node. It is safe for concurrent use.
type Copier struct {
	broker  *broker.Broker
	backend backend.Backend
}

// New does no I/O. The backend is that of the broker.
func New(b *broker.Broker, to backend.Backend) *Copier { return &Copier{b, to} }

// CatchUp adds the denials that the source has now. It removes nothing, because it runs on every node.
func (f *Copier) CatchUp(ctx context.Context, m *mirrors.Mirror, s adminapi.MirrorSettings, _ adminapi.MirrorCredentials, from source.Cluster) ([]adminapi.MirrorOmission, error) {
	c := copying{backend: f.backend, mirror: m.ID, narrows: !s.ACLs, onlyDenials: true}
	return f.copy(ctx, &c, m, &s, from, false)
}

// Follow copies the denials of the source, or all its ACLs. It proposes nothing if nothing has changed.
func (f *Copier) Follow(ctx context.Context, m *mirrors.Mirror, s adminapi.MirrorSettings, _ adminapi.MirrorCredentials, from source.Cluster, dryRun bool) ([]adminapi.MirrorOmission, error) {
	c := copying{backend: f.backend, mirror: m.ID, narrows: !s.ACLs, onlyDenials: !s.ACLs}
	c.removable = f.backend.View().Mirrors().ClaimedACLs(m.ID)
	return f.copy(ctx, &c, m, &s, from, dryRun)
}

// read returns no error for a source without an authorizer, unless ACLs have been copied from it.
func (c *copying) read(ctx context.Context, from source.Cluster, mirror string) error {
	off := "--acls=false"
	if c.narrows {
		off = "--without denials"
	}
	listed, err := c.list(ctx, from)
	switch {
	case errors.Is(err, source.ErrNoAuthorizer) && len(c.removable) == 0:
	case errors.Is(err, source.ErrNoAuthorizer):
		return fmt.Errorf("%w, so the copied ACLs stay as they are; turn it on again, or run galgo mirror update %s %s", err, mirror, off)
	case err != nil:
		return fmt.Errorf("read the ACLs of the source: %w; %s goes on without them", err, off)
	case len(listed) > mirrors.ACLsMax:
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "the source has %d ACLs, and a mirror copies at most %d; replace single names by prefixes", len(listed), mirrors.ACLsMax)
	}
	for _, a := range listed {
		c.entries = append(c.entries, entryOf(a))
	}
	if c.narrows {
		c.entries = denialsForCopies(c.backend.View(), c.mirror, c.entries)
	}
	slices.SortFunc(c.entries, compareEntries)
	c.entries = slices.CompactFunc(c.entries, func(a, b entry) bool { return a.Binding == b.Binding })
	return nil
}

func (c *copying) list(ctx context.Context, from source.Cluster) (listed []source.ACL, err error) {
	if !c.onlyDenials {
		return from.ACLs(ctx)
	}
	var others []string
	if c.followsUsers && len(c.removable) > 0 {
		others = deniedUsers(c.backend.View())
	}
	listed, c.born, err = from.Denials(ctx, others)
	return listed, err
}

func compareEntries(a, b entry) int {
	return cmp.Or(strings.Compare(a.Principal, b.Principal), policy.CompareACLs(a.ACL, b.ACL))
}

func (f *Copier) copy(ctx context.Context, c *copying, m *mirrors.Mirror, s *adminapi.MirrorSettings, from source.Cluster, dryRun bool) ([]adminapi.MirrorOmission, error) {
	if m.Promoted || !s.ACLs && !s.Carries(adminapi.MirrorDenials) {
		return nil, nil
	}
	c.added, c.followsUsers = map[policy.Binding]bool{}, m.IsGalgo && !s.ACLs
	err := c.read(ctx, from, m.Name)
	if err != nil {
		return nil, err
	}
	first := c.plan(f.backend.View())
	err = c.findOrphans(ctx, f.backend.View(), from, first.oldDenies)
	if err != nil {
		return nil, err
	}
	if len(c.orphans) > 0 {
		first = c.plan(f.backend.View())
	}
	if c.onlyDenials && first.isEmpty() { // That is the usual case, in which the records need not wait for a quorum.
		return first.omissions, nil
	}
	c.Login, err = creator.Open(ctx, f.broker, m, metadata.RuleManageUsers, permission.ManageUsers, "ACLs")
	if err != nil {
		return nil, err
	}
	for range passesMax {
		view, err := c.FreshView(ctx)
		if err != nil {
			return nil, err
		}
		p := c.plan(view)
		if now, exists := view.Mirrors().Get(m.ID); dryRun || !exists || now.Promoted || p.isEmpty() {
			return p.omissions, nil
		}
		if err := c.apply(ctx, &p); err != nil {
			return p.omissions, fmt.Errorf("copy the ACLs of mirror %q: %w", m.Name, err)
		}
	}
	return nil, galgo.Errorf(galgo.CodeTransientNotAccepted, "others keep changing the ACLs that mirror %q copies; galgo audit shows who", m.Name)
}

// copying is one call of Follow or CatchUp.
type copying struct {
	creator.Login
	backend backend.Backend
	mirror  uint64
	// onlyDenials leaves other ACLs as they are. narrows leaves out the denials that concern no copy.
	onlyDenials, narrows bool
	// followsUsers keeps the denials of a user that has left the source; see users.go.
	followsUsers bool
	born         source.Users
	orphans      []string // see copies.go
	// removable has the claims from before the source was read, ascending. A later one may be of an ACL that is newer than the reading.
	removable []mirrors.ACLSum
	entries   []entry
	// added are claimed again if another node, which has read the source later, has given up their claims meanwhile.
	added map[policy.Binding]bool
}

// plan has the changes in the order in which they are made.
type plan struct {
	oldAllows            []policy.Binding
	newDenies, newAllows []*entry // each lacks its claim, its ACL or both
	userClaims           []mirrors.ACLSum
	oldDenies            []policy.Binding
	released             []mirrors.ACLSum
	omissions            []adminapi.MirrorOmission
}

func (p *plan) isEmpty() bool {
	return len(p.oldAllows)+len(p.newDenies)+len(p.newAllows)+len(p.userClaims)+len(p.oldDenies)+len(p.released) == 0
}

func (c *copying) plan(view *metadata.View) (p plan) {
	table := view.Mirrors()
	wanted, omissions := choose(c.entries, func(b policy.Binding) bool {
		own, others := table.ACLClaims(c.mirror, b.Sum())
		return !own && !others && !c.added[b] && view.HasBinding(b)
	})
	kept := map[mirrors.ACLSum]bool{}
	for _, e := range wanted {
		sum := e.Sum()
		switch own, _ := table.ACLClaims(c.mirror, sum); {
		case e.refusal != nil || own && view.HasBinding(e.Binding):
		case e.Deny:
			p.newDenies = append(p.newDenies, e)
		default:
			p.newAllows = append(p.newAllows, e)
		}
		kept[sum] = true
		if c.followsUsers && e.refusal == nil {
			c.planUserClaim(view, e.Binding, &p, kept)
		}
	}
	for _, o := range omissions {
		p.omissions = append(p.omissions, c.asEssential(o))
	}
	old := map[mirrors.ACLSum]bool{}
	for _, sum := range c.removable {
		own, _ := table.ACLClaims(c.mirror, sum)
		if own && !kept[sum] {
			old[sum] = true
		}
	}
	if len(old) == 0 {
		return p
	}
	for b := range view.Bindings("") {
		sum := b.Sum()
		switch _, others := table.ACLClaims(c.mirror, sum); {
		case b.IsPermission || !old[sum]:
		case !b.Deny && c.onlyDenials: // It is from a time when all ACLs followed.
			delete(old, sum)
		case others:
		case b.Deny && c.mustStay(view, b):
			delete(old, sum)
			p.omissions = append(p.omissions, keptDenial(b))
		case c.orphanUnder(b) != "":
			whose, _ := c.userClaim(b) // Without it the denial would stay for good, as that of a user who has left.
			delete(old, whose)
			delete(old, sum)
			p.omissions = append(p.omissions, keptForOrphan(b, c.orphanUnder(b)))
		case b.Deny:
			p.oldDenies = append(p.oldDenies, b)
		default:
			p.oldAllows = append(p.oldAllows, b)
		}
	}
	p.released = slices.DeleteFunc(slices.Clone(c.removable), func(sum mirrors.ACLSum) bool { return !old[sum] })
	return p
}

// asEssential marks a denial that is left out. Where all ACLs follow, those that it limits are left out with it.
func (c *copying) asEssential(o adminapi.MirrorOmission) adminapi.MirrorOmission {
	if c.narrows {
		o.Essential, o.Reason = true, o.Reason+"; --without denials goes on without any"
	}
	return o
}

// apply returns early if a denial is refused, because that needs another plan.
func (c *copying) apply(ctx context.Context, p *plan) error {
	if err := c.remove(ctx, p.oldAllows); err != nil {
		return err
	}
	if err := c.add(ctx, p.newDenies); err != nil || slices.ContainsFunc(p.newDenies, func(e *entry) bool { return e.refusal != nil }) {
		return err
	}
	if err := c.add(ctx, p.newAllows); err != nil {
		return err
	}
	err := c.claimAll(ctx, p.userClaims, false)
	if err == nil {
		err = c.remove(ctx, p.oldDenies)
	}
	if err != nil {
		return err
	}
	return c.claimAll(ctx, p.released, true)
}

func (c *copying) claimAll(ctx context.Context, all []mirrors.ACLSum, release bool) error {
	for sums := range slices.Chunk(all, mirrors.BatchMax) {
		code := c.claim(ctx, mirrors.ClaimACLs{Sums: sums, Release: release})
		if code != galgo.CodeOK {
			return broker.ErrorOf(code)
		}
	}
	return nil
}

func (c *copying) remove(ctx context.Context, bindings []policy.Binding) error {
	for _, change := range policy.ChangesOfBindings(bindings, true) {
		if code := c.alter(ctx, change.PrincipalChange); code != galgo.CodeOK {
			return fmt.Errorf("remove %v: %w", bindings[change.Indexes[0]], broker.ErrorOf(code))
		}
	}
	return nil
}

var errFull = fmt.Errorf("a principal may have %d ACLs, a mirror %d, and the metadata %d bytes; replace single names by prefixes", policy.ACLsMax, mirrors.ACLsMax, metadata.StateMax)

// add gives the entries that exceed a limit their refusal.
func (c *copying) add(ctx context.Context, entries []*entry) error {
	bindings := make([]policy.Binding, len(entries))
	for i, e := range entries {
		bindings[i] = e.Binding
	}
	for _, change := range policy.ChangesOfBindings(bindings, false) {
		var claim mirrors.ClaimACLs
		for _, i := range change.Indexes {
			sum := bindings[i].Sum()
			if own, _ := c.View().Mirrors().ACLClaims(c.mirror, sum); !own {
				claim.Sums = append(claim.Sums, sum)
			}
		}
		code := c.claim(ctx, claim)
		if code == galgo.CodeOK {
			code = c.alter(ctx, change.PrincipalChange)
		}
		for _, i := range change.Indexes {
			switch code {
			case galgo.CodeOK:
				c.added[bindings[i]] = true
			case galgo.CodeInvalidOptionValue:
				entries[i].refusal = errFull
			default:
				return fmt.Errorf("add %v: %w", bindings[i], broker.ErrorOf(code))
			}
		}
	}
	return nil
}

func (c *copying) alter(ctx context.Context, change policy.PrincipalChange) galgo.Code {
	c.Begin()
	return codeOf(c.ChangeOnce(ctx, c.Who, "", [16]byte{}, func(s *broker.Session, once broker.RequestID) metadata.Response {
		return c.Change(ctx, s, once, broker.ChangeOf(schema.OperationAlterPrincipal, change))
	}))
}

func (c *copying) claim(ctx context.Context, change mirrors.ClaimACLs) galgo.Code {
	if len(change.Sums) == 0 {
		return galgo.CodeOK
	}
	c.Begin()
	request := metadata.Request{Operation: schema.OperationMirror, Body: mirrors.Op{Mirror: c.mirror, Change: change}.Append(nil)}
	response, ok := broker.Await(ctx, c.Conn, func(done func(metadata.Response)) { c.backend.Metadata(request, done) }, nil)
	if !ok {
		return galgo.CodeTransientNotCommitted
	}
	return codeOf(response)
}

func codeOf(r metadata.Response) galgo.Code {
	_, code := backend.Result(r, galgo.CodeTransientNotCommitted, galgo.CodeTransientNotCommitted)
	return code
}
