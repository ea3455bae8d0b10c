package metadata

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/testutil/testenv"
)

// unenforcedRig is at level 6, with the topic s.t. That is from level 2 if old is set.
func unenforcedRig(t *testing.T, old bool) *rig {
	r := newRig(t)
	if !old {
		r.raiseTo(schema.Level6)
	}
	r.createStream("s")
	r.createTopic(0, "t", 2)
	r.createGroup(0, 0, "g")
	r.raiseTo(schema.Level6).alter(policy.EnforceACLs(false))
	return r
}

func lostText(v *View) (text string) {
	for lost := range v.LostAccess() {
		text += fmt.Sprintln(lost.User+":", strings.Join(lost.Access, "; "))
	}
	return text
}

func TestWhoLosesAccessByTheRaise(t *testing.T) {
	polls, reads := &galgo.Permissions{Global: pollsAll}, &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true, ReadTopics: true}}
	onAll := func(resource policy.ACLResource) policy.ACL { return policy.ACLAll.On(resource, policy.Wildcard).ACL() }
	describe := policy.ACLDescribe.OnCluster().ACL()
	for what, c := range map[string]struct {
		old     bool
		prepare func(*rig)
		want    string // empty if nobody loses anything
	}{
		"root alone":               {true, func(*rig) {}, ""},
		"a user without any right": {true, func(r *rig) { r.userWith("app", nil) }, ""},
		"a reader with ACLs":       {true, func(r *rig) { r.userWith("app", reads, writeTopic, readGroup.ACL()) }, "app: the single consumers"},
		"a poller of a new topic":  {false, func(r *rig) { r.claim(r.userWith("app", polls).Actor(), 7) }, ""},
		"a poller of an old topic": {true, func(r *rig) { r.userWith("app", polls) }, `app: the single consumers that it shares with other users in topic "s.t"`},
		"a poller beside an owner": {false, func(r *rig) { r.userWith("app", polls); r.claim(r.userWith("other", reads).Actor(), 7) }, "app: the single consumers"},
		"a poller beside an ACL":   {false, func(r *rig) { r.userWith("app", polls); r.userWith("other", reads, readGroup.ACL()) }, "app: the single consumers"},
		"a poller of all groups":   {true, func(r *rig) { r.userWith("app", polls, onAll(policy.ACLOnGroup)) }, ""},
		"Read on a topic":          {false, func(r *rig) { r.userWith("app", nil, readOnTopic.ACL()) }, "app: Read, Describe, Delete and AlterConfigs on each group"},
		"Write on a topic":         {false, func(r *rig) { r.userWith("app", nil, writeTopic) }, "app: Write and Describe on each transactional id"},
		"ACLs on everything": {false, func(r *rig) {
			r.userWith("app", nil, onAll(policy.ACLOnTopic), onAll(policy.ACLOnGroup), onAll(policy.ACLOnTransactionalID), policy.ACLAll.OnCluster().ACL())
		}, ""},
		"an owner": {false, func(r *rig) {
			app := r.userWith("app", nil, readOnTopic.ACL()).Actor()
			r.mustWriteAs(app, joined("billing", app))
		}, `app: Read on group "billing", which it has used`},
		"an inactive user": {false, func(r *rig) {
			r.userWith("app", nil, readOnTopic.ACL())
			r.must(schema.OperationUpdateUser, schema.UpdateUserRequest{User: name("app"), Status: new(galgo.UserInactive)}.Append(nil))
		}, ""},
		"half of read_servers": {false, func(r *rig) { r.userWith("app", reads, describe) }, "app: the reads of the server's state"},
		"all of read_servers": {false, func(r *rig) {
			r.userWith("app", &galgo.Permissions{Global: galgo.GlobalPermissions{ReadServers: true}}, describe)
		}, ""},
		"a name without a user": {false, func(r *rig) { r.alter(policy.PrincipalChange{Name: "app", Add: []policy.ACL{writeTopic}}) }, "app: the rights of kafka.anonymous_user"},
		"enforced ACLs":         {true, func(r *rig) { r.userWith("app", nil, readOnTopic.ACL()); r.alter(policy.EnforceACLs(true)) }, ""},
	} {
		r := unenforcedRig(t, c.old)
		c.prepare(r)
		got := lostText(r.m.View())
		if !strings.HasPrefix(got, c.want) || strings.Count(got, "\n") != min(len(c.want), 1) || r.m.View().RaiseMayCostAccess() != (c.want != "") {
			t.Errorf("%s: lost is %q, want %q", what, got, c.want)
		}
	}
}

func TestLostAccessIsKnownAtEveryLevel(t *testing.T) {
	for level := schema.Level2; level <= schema.Level6; level++ {
		r := coordinatedRig(t)
		if r.m.View().RaiseMayCostAccess() {
			t.Fatal("root loses access")
		}
		r.poller("app")
		if level > schema.Level2 {
			r.raiseTo(level)
		}
		if !r.m.View().RaiseMayCostAccess() {
			t.Errorf("at level %d a poller loses nothing", level)
		}
	}
}

var probedNames = map[policy.ACLResource][]string{
	policy.ACLOnTopic: {"s.t"}, policy.ACLOnCluster: {policy.ACLCluster}, policy.ACLOnGroup: {"g", "h"}, policy.ACLOnTransactionalID: {"g", "h"},
}

func randomACL(rng *rand.Rand) policy.ACL {
	resource := []policy.ACLResource{policy.ACLOnTopic, policy.ACLOnTopic, policy.ACLOnCluster, policy.ACLOnGroup, policy.ACLOnTransactionalID}[rng.IntN(5)]
	ops := append(resource.Operations(), policy.ACLAll)
	acl := policy.ACL{Resource: resource, Name: probedNames[resource][0], Operation: ops[rng.IntN(len(ops))], Deny: rng.IntN(6) == 0}
	if resource != policy.ACLOnCluster && rng.IntN(3) == 0 {
		acl.Name = policy.Wildcard
	}
	if rng.IntN(5) == 0 {
		acl.Host = "10.0.0.1"
	}
	return acl
}

// accessOf lists what a user may do from two hosts.
func accessOf(view *View, u *User) (allowed []string) {
	for _, host := range []string{"10.0.0.1", "10.0.0.2"} {
		v, who := view.From(RequestOrigin{Host: netip.MustParseAddr(host)}), u.Actor()
		topic, _ := v.Topic(id(0), id(0))
		add := func(may bool, what ...any) {
			if may {
				allowed = append(allowed, fmt.Sprintln(host, what))
			}
		}
		for resource, names := range probedNames {
			for _, op := range resource.Operations() {
				for _, name := range names {
					// IdempotentWrite is of no use without the right to send, and not needed with it.
					add(op != policy.ACLIdempotentWrite && v.May(who, op.On(resource, name)), op.On(resource, name).ACL())
					add(resource == policy.ACLOnGroup && op != policy.ACLDescribeConfigs && v.AllowsQueue(who, op, topic, name), op, "queue", name)
				}
			}
		}
		for rule := range ruleEnd {
			add(v.Allows(who, rule, 0, 0), "rule", rule)
		}
		for _, consumer := range []galgo.Identifier{id(7), id(8), name("g")} {
			add(v.Allows(who, RulePoll, 0, 0) && v.MayStoreOffset(who, topic, galgo.Consumer{Kind: galgo.ConsumerSingle, ID: consumer}, nil), "consumer", consumer)
		}
	}
	return allowed
}

func TestEveryUserWhoLosesAccessIsNamed(t *testing.T) {
	rng, losers := rand.New(rand.NewPCG(testenv.Seed(), 2)), 0
	grants := []*galgo.Permissions{nil, nil, {Global: pollsAll}, {Global: galgo.GlobalPermissions{PollMessages: true, ReadTopics: true}},
		{Streams: []galgo.StreamPermissions{{PollMessages: true}}}, {Global: galgo.GlobalPermissions{SendMessages: true}}}
	for range 500 {
		r := unenforcedRig(t, false)
		for _, user := range []string{"ann", "bob"} {
			var acls []policy.ACL
			for range rng.IntN(5) {
				acls = append(acls, randomACL(rng))
			}
			u := r.userWith(user, grants[rng.IntN(len(grants))], acls...)
			if rng.IntN(3) == 0 {
				r.claim(u.Actor(), 7)
				r.initAs(u, "h")
			}
		}
		before := r.m.View()
		after, named := r.raiseTo(schema.Level7).m.View(), lostText(before)
		for u := range before.Users() {
			kept := accessOf(after, u)
			lost := slices.DeleteFunc(accessOf(before, u), func(access string) bool { return slices.Contains(kept, access) })
			if len(lost) > 0 && !strings.Contains(named, u.Name+":") {
				t.Fatalf("%s with %+v and %v loses %v, and is not named in %q", u.Name, u.Permissions, before.Principal(u.Name).ACLs, lost, named)
			}
			losers += min(len(lost), 1)
		}
	}
	if losers < 50 {
		t.Errorf("only %d users have lost access", losers)
	}
}

func TestTheRaiseEnforcesACLsForGood(t *testing.T) {
	r := unenforcedRig(t, true)
	app := r.userWith("app", nil, readOnTopic.ACL())
	r.alter(policy.PrincipalChange{Name: "app", Add: []policy.ACL{readGroup.ACL()}})
	r.raiseTo(schema.Level7)
	r.wantExplained(app, "", readGroup, true, "applies")
	r.wantExplained(app, "", policy.ACLRead.On(policy.ACLOnGroup, "free"), false, "lacks")
	r.wantCode(galgo.CodeFeatureUnavailable, schema.OperationAlterPrincipal, policy.EnforceACLs(false).Append(nil))
	r.alter(policy.EnforceACLs(true))
}

func TestTheRaiseEndsTheMembershipsThatItTakesAway(t *testing.T) {
	r := unenforcedRig(t, true)
	app := r.userWith("app", nil, readOnTopic.ACL())
	r.mustWriteAs(app.Actor(), GroupWrite{Name: "own", Commits: commitAt(1)})
	join := schema.GroupRequest{Stream: id(0), Topic: id(0), Group: name("own")}.Append(nil)
	_, _, err := r.as(clientID(app.Born), schema.OperationJoinConsumerGroup, join)
	if err != nil {
		t.Fatal(err)
	}
	for g := range r.raiseTo(schema.Level7).m.View().Memberships(clientID(app.Born)) {
		t.Errorf("the user still holds partitions in group %s", g.Name)
	}
}

func TestAResetEndsTokensOfUnknownOriginFromLevel7(t *testing.T) {
	for level, left := range map[schema.Level]uint32{schema.Level6: 2, schema.Level7: 1} {
		r := newRig(t)
		app := r.createUser("app", nil)
		r.raiseTo(schema.Level6)
		for i, maker := range []TokenMaker{MadeByUnknown, MadeByAdministrator, MadeByLogin} {
			token := NewToken{Name: fmt.Sprint("token", i), Hash: TokenHash{byte(i)}, Origin: TokenOrigin{Maker: maker}}
			r.must(schema.OperationCreateUserToken, NewUserToken{id(app.ID), token}.Append(nil))
		}
		r.raiseTo(level).must(schema.OperationResetPassword, PasswordReset{User: id(app.ID), PasswordHash: "$argon2id$y"}.Append(nil))
		if got := r.user("app").Tokens; got != left {
			t.Errorf("at level %d, %d tokens are left, want %d", level, got, left)
		}
	}
}
