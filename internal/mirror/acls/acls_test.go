package acls

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
)

// listed is a source with the ACLs of parse.
type listed struct {
	source.Cluster
	text  string
	users source.Users
}

func (l listed) ACLs(context.Context) (all []source.ACL, _ error) {
	if l.text == "off" {
		return nil, source.ErrNoAuthorizer
	}
	for word := range strings.FieldsSeq(l.text) {
		all = append(all, parse(word))
	}
	return all, nil
}

func (l listed) Denials(ctx context.Context, _ []string) ([]source.ACL, source.Users, error) {
	all, err := l.ACLs(ctx)
	return slices.DeleteFunc(all, func(a source.ACL) bool { return a.Permission != deny }), l.users, err
}

// Describe has every topic that is asked for.
func (listed) Describe(_ context.Context, known []string) (d source.Description, _ error) {
	for _, name := range known {
		d.Topics = append(d.Topics, source.Topic{Name: name})
	}
	return d, nil
}

// parse takes ann+t to allow reads of a topic, and ann-t to deny them. t. is a prefix, and t-value a subject.
func parse(word string) source.ACL {
	at := strings.IndexAny(word, "+-")
	a := source.ACL{Principal: word[:at], Host: "*", Name: word[at+1:], Resource: 2, Pattern: literal, Operation: 3, Permission: map[byte]int8{'+': allow, '-': deny}[word[at]]}
	if !strings.Contains(a.Principal, ":") {
		a.Principal = policy.UserPrefix + a.Principal
	}
	if strings.HasSuffix(a.Name, ".") {
		a.Pattern = prefixed
	}
	if strings.HasSuffix(a.Name, "-value") {
		a.Resource = -128
	}
	return a
}

type rig struct {
	*testing.T
	*Copier
	node   *brokertest.Node
	mirror *mirrors.Mirror
}

func newRig(t *testing.T) *rig {
	n := brokertest.NewNode(t)
	m := n.AddMirror(t, "m", n.UserWith(t, "admin", galgo.GlobalPermissions{ManageUsers: true}))
	hasher, _ := auth.NewHasher(auth.HasherOptions{Params: auth.CheapParams()})
	b := broker.New(broker.Options{Hasher: hasher, Logger: slog.New(slog.DiscardHandler)}, n)
	t.Cleanup(b.Serve())
	return &rig{t, New(b, n), n, m}
}

func (r *rig) stored() string {
	var all []string
	for b := range r.node.View().Bindings("") {
		if !b.IsPermission {
			all = append(all, policy.StoredName(b.Principal)+map[bool]string{false: "+", true: "-"}[b.Deny]+b.Name)
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (r *rig) try(text string, dryRun bool) ([]adminapi.MirrorOmission, error) {
	return r.Follow(r.Context(), r.mirror, adminapi.MirrorSettings{ACLs: true}, adminapi.MirrorCredentials{}, listed{text: text}, dryRun)
}

func (r *rig) follow(text, want string, omitted int) {
	r.Helper()
	if omissions, err := r.try(text, false); err != nil || len(omissions) != omitted || r.stored() != want {
		r.Fatalf("after %q there are %q, want %q; omissions %v, want %d; %v", text, r.stored(), want, omissions, omitted, err)
	}
}

// intercept answers the changes of ACLs and claims for which refuse has a code.
func (r *rig) intercept(refuse func(metadata.Request) galgo.Code) {
	r.node.Between(func() {
		r.node.OnMetadata = func(q metadata.Request, done func(metadata.Response)) bool {
			if q.Operation != schema.OperationAlterPrincipal && q.Operation != schema.OperationMirror {
				return false
			}
			code := refuse(q)
			if code != galgo.CodeOK {
				done(metadata.Response{Outcome: metadata.OutcomeResult, Code: code})
			}
			return code != galgo.CodeOK
		}
	})
}

func TestOnlyCopiedACLsAreWithdrawn(t *testing.T) {
	r := newRig(t)
	r.node.UserWith(t, "ann", galgo.GlobalPermissions{}, entryOf(parse("ann+own")).ACL)
	if _, err := r.try("ann+a", true); err != nil || r.stored() != "ann+own" {
		t.Fatalf("a dry run leaves %q: %v", r.stored(), err)
	}
	r.follow("ann+own ann+a bob+b bob-c", "ann+a ann+own bob+b bob-c", 0)
	first := r.mirror
	r.mirror = r.node.AddMirror(t, "second", first.Creator)
	r.follow("bob+b", "ann+a ann+own bob+b bob-c", 0)
	first, r.mirror = r.mirror, first
	r.follow("", "ann+own bob+b", 0)
	r.mirror = first
	r.follow("ann+d", "ann+d ann+own", 0)
	r.intercept(func(metadata.Request) galgo.Code { return galgo.CodeError })
	r.follow("ann+d", "ann+d ann+own", 0)
}

func TestAllowsAreLeftOutWithTheirDenial(t *testing.T) {
	r := newRig(t)
	const allows = "*+* ann+s. ann+s.secret ann+s.x bob+s."
	r.follow(allows, allows, 0)
	r.follow(allows+" Role:guests-s.secret", "ann+s.x", 5)
	r.follow(allows, allows, 0)
	r.intercept(func(q metadata.Request) galgo.Code {
		if c, err := policy.DecodePrincipalChange(q.Body); err == nil && len(c.Add) > 0 {
			if c.Add[0].Deny {
				return galgo.CodeInvalidOptionValue
			}
			t.Errorf("%v is added after a refused denial", c.Add)
		}
		return galgo.CodeOK
	})
	r.follow(allows+" ann-s.secret ann+*", "ann+s.x bob+s.", 5)
}

func TestADenialOnASubjectLimitsItsTopic(t *testing.T) {
	r := newRig(t)
	r.follow("ann+t ann-t-value", "ann+t ann-t-value", 0)
	r.follow("ann+t Role:guests-t-value", "", 2)
}

func TestInterruptedAtEachChange(t *testing.T) {
	for n, done := 0, false; !done; n++ {
		r, left := newRig(t), n
		r.follow("ann+a. ann-a.x", "ann+a. ann-a.x", 0)
		r.intercept(func(metadata.Request) galgo.Code {
			if left--; left == -1 {
				return galgo.CodeTransientNotCommitted
			}
			return galgo.CodeOK
		})
		_, err := r.try("ann+b. ann-b.x", false)
		for _, name := range []string{"a.", "b."} {
			if got := r.stored(); strings.Contains(got, "+"+name) && !strings.Contains(got, "-"+name) {
				t.Errorf("after %d changes, %q lack a denial", n, got)
			}
		}
		done, left = err == nil, -1
		if r.follow("", "", 0); len(r.node.View().Mirrors().ClaimedACLs(r.mirror.ID)) > 0 {
			t.Errorf("after %d changes, claims stay", n)
		}
	}
}

func TestNeedsTheCreatorsPresentRights(t *testing.T) {
	r := newRig(t)
	for text, who := range map[string]schema.Actor{
		"manage_users": r.node.UserWith(t, "ann", galgo.GlobalPermissions{ManageServers: true}),
		"deleted":      {User: r.mirror.Creator.User, Born: r.mirror.Creator.Born - 1},
	} {
		r.mirror = r.node.AddMirror(t, "of "+text[:1], who)
		if _, err := r.try("ann+a", false); !strings.Contains(fmt.Sprint(err), text) || r.stored() != "" {
			t.Errorf("got %v and %q, want %q and no ACL", err, r.stored(), text)
		}
	}
}

func TestSumGolden(t *testing.T) {
	if got := fmt.Sprintf("%x", entryOf(parse("ann-a.")).Sum()); got != "186a49f215547234cd1141f926141cc3" {
		t.Error("sum", got)
	}
}

func TestABrokerWithoutAnAuthorizerWithdrawsNothing(t *testing.T) {
	r := newRig(t)
	r.follow("off", "", 0)
	r.follow("ann-a", "ann-a", 0)
	if _, err := r.try("off", false); err == nil || r.stored() != "ann-a" {
		t.Errorf("got %v and the ACLs %q", err, r.stored())
	}
}

func TestARenamedUserLosesCopiedRights(t *testing.T) {
	r := newRig(t)
	ann := r.node.UserWith(t, "ann", galgo.GlobalPermissions{}, entryOf(parse("ann+own")).ACL)
	r.node.AsRoot(t, schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "bob", Add: []policy.ACL{entryOf(parse("bob+b")).ACL}})
	r.follow("ann+a ann+b ann-c", "ann+a ann+b ann+own ann-c bob+b", 0)
	r.node.AsRoot(t, schema.OperationUpdateUser, schema.UpdateUserRequest{User: galgo.NumericID(ann.User), Username: new("bob")})
	r.follow("ann+a", "ann+a bob+b bob+own bob-c", 0)
}

func TestDenialsFollowWithoutOtherACLs(t *testing.T) {
	r := newRig(t)
	whole, none := adminapi.MirrorSettings{Whole: true}, adminapi.MirrorCredentials{}
	want := func(step, text string, err error) {
		t.Helper()
		if err != nil || r.stored() != text {
			t.Fatalf("%s: there are %q, want %q: %v", step, r.stored(), text, err)
		}
	}
	follow := func(text string) error {
		_, err := r.Follow(t.Context(), r.mirror, whole, none, listed{text: text}, false)
		return err
	}
	r.follow("old+a", "old+a", 0)
	want("a standby", "ann-s. old+a", follow("ann+a ann-s."))
	_, err := r.CatchUp(t.Context(), r.mirror, whole, none, listed{text: "bob-x"})
	want("for records", "ann-s. bob-x old+a", err)
	want("withdrawn", "bob-x old+a", follow("bob-x"))

	r.node.AddTopic(t, 1, 0)
	put, _, err := r.node.View().PlanMirroredTopic(r.mirror.ID, metadata.SourceTopic{Name: "shop.copy", Firsts: []uint64{0}}, metadata.Defaults{})
	want("a copy", "bob-x old+a", err)
	r.node.ChangeMirror(t, r.mirror.ID, put)
	want("beside an own topic", "ann-shop.copy bob-x old+a", follow("bob-x ann-shop. cy-other"))

	omissions, err := r.Follow(t.Context(), r.mirror, whole, none, listed{text: "Group:interns-shop."}, true)
	if err != nil || len(omissions) != 1 || !omissions[0].Essential {
		t.Errorf("a denial that cannot work here gives %+v, %v", omissions, err)
	}
}

func TestADenialKeepsTheFormThatTheMirrorHasClaimed(t *testing.T) {
	r := newRig(t)
	follow := func(text, want string) {
		t.Helper()
		_, err := r.Follow(t.Context(), r.mirror, adminapi.MirrorSettings{Whole: true}, adminapi.MirrorCredentials{}, listed{text: text}, false)
		if err != nil || r.stored() != want {
			t.Fatalf("after %q there are %q, want %q: %v", text, r.stored(), want, err)
		}
	}
	pattern := entryOf(parse("ann-shop.")) // Another node has taken the cluster for a standby, and is about to add it.
	r.node.ChangeMirror(t, r.mirror.ID, mirrors.ClaimACLs{Sums: []mirrors.ACLSum{pattern.Sum()}})
	r.node.AddTopic(t, 1, 0)
	put, _, err := r.node.View().PlanMirroredTopic(r.mirror.ID, metadata.SourceTopic{Name: "shop.copy", Firsts: []uint64{0}}, metadata.Defaults{})
	if err != nil {
		t.Fatal(err)
	}
	r.node.ChangeMirror(t, r.mirror.ID, put)
	follow("ann-shop. bob-shop.", "ann-shop. bob-shop.copy")

	r.node.AsRoot(t, schema.OperationDeleteTopic, schema.TopicRequest{Stream: galgo.NamedID("shop"), Topic: galgo.NamedID("copy")})
	follow("ann-shop. bob-shop.", "ann-shop. bob-shop.copy")
	follow("", "")
}

func TestTheDenialOfAUserGoesOnlyIfTheSameUserHasLostIt(t *testing.T) {
	r := newRig(t)
	galgoMirror := *r.mirror
	galgoMirror.IsGalgo = true
	settings, none := adminapi.MirrorSettings{Whole: true}, adminapi.MirrorCredentials{}
	for _, name := range []string{"pardoned", "deleted", "replaced", "unknown"} {
		r.node.UserWith(t, name, galgo.GlobalPermissions{})
	}
	before := listed{text: "pardoned-t deleted-t replaced-t unknown-t", users: source.Users{"User:pardoned": 1, "User:deleted": 2, "User:replaced": 3}}
	_, err := r.CatchUp(t.Context(), &galgoMirror, settings, none, before)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		after := listed{users: source.Users{"User:pardoned": 1, "User:replaced": 4, "User:unknown": 5}}
		omissions, err := r.Follow(t.Context(), &galgoMirror, settings, none, after, false)
		if err != nil || len(omissions) != 3 || r.stored() != "deleted-t replaced-t unknown-t" {
			t.Errorf("there are %q, with the omissions %+v: %v", r.stored(), omissions, err)
		}
	}
}
