package metadata

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/testutil/testenv"
)

var pollsAll = galgo.GlobalPermissions{PollMessages: true}

func (r *rig) poller(name string) schema.Actor {
	return r.createUser(name, &galgo.Permissions{Global: pollsAll}).Actor()
}

// writeAs runs a write of a user on the present version of the group.
func (r *rig) writeAs(by schema.Actor, w GroupWrite) galgo.Code {
	if k, ok := cow.Find(&r.m.s.coordinated.records, w.Name); ok {
		w.After = k.Version
	}
	code, _, _ := schema.SplitResult(r.apply(Input{Operation: schema.OperationGroupWrite, User: by.User, Body: w.Encode()}).Body)
	return code
}

func (r *rig) mustWriteAs(by schema.Actor, w GroupWrite) {
	r.t.Helper()
	if code := r.writeAs(by, w); code != galgo.CodeOK {
		r.t.Fatalf("write of group %s: %v", w.Name, code)
	}
}

func (r *rig) limit(name string) Limit {
	for _, l := range r.m.View().Limits() {
		if l.Name == name {
			return l
		}
	}
	panic(name)
}

func joined(name string, by schema.Actor) GroupWrite {
	return GroupWrite{Name: name, Rebalance: &Rebalance{Members: 1, By: by}, Subscribers: []TopicSubscribers{{1, []Subscriber{{Client: "c"}}}}}
}

func TestForgottenGroupsShutOutOnlyTheirUser(t *testing.T) {
	testenv.Long(t)
	r := coordinatedRig(t).raise()
	careless, other := r.poller("careless"), r.poller("other")
	made := 0
	for r.writeAs(careless, GroupWrite{Name: fmt.Sprint(made), Commits: commitAt(1)}) == galgo.CodeOK {
		made++
	}
	if l := r.limit(LimitCoordinatedGroupBytes); made != 131_072 || l.Used != l.Max {
		t.Fatalf("%d groups were made; %+v", made, l)
	}
	r.reopen()
	r.mustWriteAs(other, joined("new", other))
	r.mustWriteAs(careless, joined("7", careless))
	r.createGroup(0, 0, "of another protocol")
	if code := r.writeAs(careless, GroupWrite{Name: "more"}); code != GroupStateFull {
		t.Errorf("beyond the quota: %v", code)
	}
	r.op += OffsetsRetention / 1000
	r.mustWriteAs(careless, GroupWrite{Name: "a week later", Commits: commitAt(1)})
	if groups := r.m.s.coordinated; hasGroup(&groups, "0") || !hasGroup(&groups, "7") || !hasGroup(&groups, "100") {
		t.Error("only the oldest groups without members are to go")
	}
}

func TestLargeGroupsShutOutOnlyTheirUser(t *testing.T) {
	r := coordinatedRig(t).raise()
	greedy, other := r.poller("greedy"), r.poller("other")
	for i := range 100 {
		r.mustWriteAs(greedy, GroupWrite{Name: fmt.Sprint(i), Commits: commitAt(1)})
	}
	grown, large := 0, &Rebalance{CoordinatorState: make([]byte, CoordinatorStateMax)}
	for r.writeAs(greedy, GroupWrite{Name: fmt.Sprint(grown), Rebalance: large}) == galgo.CodeOK {
		grown++
	}
	if grown != 23 {
		t.Errorf("%d groups have grown to 8 MiB, want three quarters of the quota", grown)
	}
	r.mustWriteAs(other, joined("new", other))
}

func TestCoordinatedGroupsExpireAtLevel3(t *testing.T) {
	r := coordinatedRig(t).raise()
	r.createTopic(0, "deleted", 1)
	r.write(galgo.CodeOK, GroupWrite{Name: "offsets", Commits: commitAt(2)})
	r.write(galgo.CodeOK, GroupWrite{Name: "bare"})
	r.write(galgo.CodeOK, GroupWrite{Name: "lost its topic", Commits: []Commit{{Group: 3}}})
	r.must(schema.OperationDeleteTopic, deleteTopicBody(id(0), name("deleted")))
	r.op += 2 * OffsetsRetention / 1000
	r.write(galgo.CodeOK, GroupWrite{Name: "new"})
	if groups := r.m.s.coordinated; !hasGroup(&groups, "offsets") || hasGroup(&groups, "bare") || hasGroup(&groups, "lost its topic") {
		t.Errorf("%v stay; while there are few groups, only those without offsets are to go", slices.Collect(groups.CoordinatedGroups()))
	}
}

// A machine that has loaded a snapshot has each group at its last use, and must expire the same ones.
func TestGroupsExpireByLastUseWhateverTheirPlaces(t *testing.T) {
	const minute = 60_000 // ops
	for seed := range uint64(10) {
		r, rng := coordinatedRig(t).raise(), rand.New(rand.NewPCG(seed, 1))
		for range 40 {
			r.op += rng.Uint64N(2) * rng.Uint64N(20*minute)
			r.write(galgo.CodeOK, GroupWrite{Name: fmt.Sprint(rng.IntN(12)), Commits: commitAt(1)})
		}
		groups := slices.Collect(r.m.s.coordinated.CoordinatedGroups())
		slices.SortFunc(groups, func(a, b *CoordinatedGroup) int { return cmp.Compare(a.Used, b.Used) })
		if !slices.ContainsFunc(groups, func(k *CoordinatedGroup) bool { return k.listedAt < k.Used }) {
			t.Fatalf("seed %d: no group has kept an old place", seed)
		}
		if seed%3 == 0 {
			r.reopen()
		}
		s := &r.m.s
		s.applied++ // No op evicts the group that it has written.
		for _, k := range groups {
			s.timestamp = k.Used + OffsetsRetention - 1
			early := s.expire(expiresWithOffsets)
			s.timestamp++
			if early || !s.expire(expiresWithOffsets) || hasGroup(&s.coordinated, k.Name) {
				t.Fatalf("seed %d: group %s does not expire at its time; one did before: %t", seed, k.Name, early)
			}
		}
	}
}

func (r *rig) mayUse(who schema.Actor, group string) bool {
	g, _ := r.m.View().ConsumerGroup(r.topic(id(0), id(0)), name(group))
	return r.m.View().mayUseThroughCoordinator(who, g)
}

// The coordinator writes an empty round as root, and an operator resets offsets. Neither has made the group.
func TestCreatorOfAGroupOfLevel2IsItsFirstUser(t *testing.T) {
	r := coordinatedRig(t)
	ann := r.poller("ann")
	r.mustWriteAs(ann, GroupWrite{Name: "g", Commits: commitAt(1)})
	r.raise()
	root := r.m.s.users.actorOf(0)
	r.mustWriteAs(root, GroupWrite{Name: "g", Rebalance: &Rebalance{}})
	r.mustWriteAs(root, GroupWrite{Name: "g", Commits: commitAt(2)})
	r.mustWriteAs(ann, GroupWrite{Name: "g", Commits: commitAt(3)})
	if k, _ := cow.Find(&r.m.s.coordinated.records, "g"); k.account.creator != ann.Born {
		t.Errorf("the creator was born at %d; ann at %d and root at %d", k.account.creator, ann.Born, root.Born)
	}
}

func TestOwnersOfCoordinatedGroups(t *testing.T) {
	for name, test := range map[string]struct {
		then   func(r *rig, ann, bob schema.Actor)
		bobMay bool
	}{
		"the owner keeps others out":      {func(*rig, schema.Actor, schema.Actor) {}, false},
		"a reset by root changes nothing": {func(r *rig, _, _ schema.Actor) { r.write(galgo.CodeOK, GroupWrite{Name: "k", Commits: commitAt(0)}) }, false},
		"the owner is deleted, and its id reused": {func(r *rig, ann, _ schema.Actor) {
			r.must(schema.OperationDeleteUser, deleteUserBody(id(ann.User)))
			r.poller("next")
		}, true},
		"the owner may not poll any more": {func(r *rig, ann, _ schema.Actor) {
			r.must(schema.OperationUpdatePermissions, permissionsBody(id(ann.User), nil))
		}, true},
		"the group is abandoned": {func(r *rig, _, _ schema.Actor) {
			r.op += OffsetsRetention / 1000
			r.createStream("time passes")
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := coordinatedRig(t).raise()
			ann, bob, eve := r.poller("ann"), r.poller("bob"), r.poller("eve")
			r.mustWriteAs(ann, GroupWrite{Name: "k", Commits: commitAt(1)})
			test.then(r, ann, bob)
			r.reopen()
			if r.mayUse(bob, "k") != test.bobMay || !test.bobMay && !r.mayUse(ann, "k") {
				t.Fatalf("bob may use it: %v, ann: %v", r.mayUse(bob, "k"), r.mayUse(ann, "k"))
			}
			if test.bobMay {
				r.mustWriteAs(bob, GroupWrite{Name: "k", Commits: commitAt(2)})
				if !r.mayUse(bob, "k") || r.mayUse(eve, "k") {
					t.Error("bob has not become the owner")
				}
			}
		})
	}
}

func TestOwnersAtTheRaise(t *testing.T) {
	r := coordinatedRig(t)
	ann, bob := r.poller("ann"), r.poller("bob")
	r.mustWriteAs(ann, joined("running", ann))
	r.mustWriteAs(ann, GroupWrite{Name: "idle", Commits: commitAt(1)})
	r.login(clientID(2), ann.User)
	r.wantCodeAs(clientID(2), galgo.CodeUnauthorized, schema.OperationDeleteConsumerGroup, deleteGroupBody(id(0), id(0), name("idle")))
	if !r.mayUse(bob, "running") {
		t.Error("level 2 has no owners")
	}
	r.raise().reopen()
	r.write(galgo.CodeOK, GroupWrite{Name: "idle", Commits: commitAt(0)}) // root resets it
	if r.mayUse(bob, "running") || !r.mayUse(ann, "running") || !r.mayUse(ann, "idle") {
		t.Error("ann must own the group that runs, and may use the other")
	}
	r.mustWriteAs(ann, joined("idle", ann))
	if r.mayUse(bob, "idle") {
		t.Error("ann has not become the owner by joining")
	}
}

// A replica that restarts from snapshots has the indexes, and so makes the decisions, of one that never does.
func TestGroupQuotaFollowsFromSnapshots(t *testing.T) {
	for seed := range uint64(20) {
		steady, restarted := coordinatedRig(t), coordinatedRig(t)
		for _, r := range []*rig{steady, restarted} {
			rng := rand.New(rand.NewPCG(seed, 1))
			users := []schema.Actor{r.poller("ann"), r.poller("bob")}
			for step := range 300 {
				if step == int(seed)*5 {
					r.raise()
				}
				r.randomGroupStep(rng, users[rng.IntN(2)])
				if rng.IntN(10) == 0 && r == restarted {
					r.reopen()
				}
			}
		}
		restarted.reopen()
		a, b := &steady.m.s, &restarted.m.s
		if !bytes.Equal(stateBytes(steady.m), stateBytes(restarted.m)) || indexes(a) != indexes(b) {
			t.Fatalf("seed %d: the states differ; indexes:\n%s\n%s", seed, indexes(a), indexes(b))
		}
	}
}

func (r *rig) randomGroupStep(rng *rand.Rand, by schema.Actor) {
	group := fmt.Sprint("g", rng.IntN(6))
	first, _ := r.m.View().PartitionAt(0, 0, 0)
	switch rng.IntN(10) {
	case 0:
		w := joined(group, by)
		w.Subscribers[0].Topic = first.Group
		r.writeAs(by, w)
	case 1, 2:
		r.writeAs(by, GroupWrite{Name: group, Rebalance: new(Rebalance)})
	case 3:
		r.writeAs(by, GroupWrite{Name: group, Delete: true})
	case 4:
		r.root(schema.OperationDeleteConsumerGroup, deleteGroupBody(id(0), id(0), name(group)))
	case 5:
		r.op += uint64(rng.IntN(OffsetsRetention / 1000))
		r.must(schema.OperationPurgeTopic, deleteTopicBody(id(0), id(0)))
	case 6:
		if rng.IntN(5) == 0 {
			r.must(schema.OperationDeleteTopic, deleteTopicBody(id(0), id(0)))
			r.createTopic(0, "t", 2)
		} else if r.topic(id(0), id(0)).Partitions > 1 {
			r.must(schema.OperationDeletePartitions, partitionsBody(id(0), id(0), 1))
		} else {
			r.must(schema.OperationCreatePartitions, partitionsBody(id(0), id(0), 1))
		}
	default:
		last, _ := r.m.View().PartitionAt(0, 0, r.topic(id(0), id(0)).Partitions-1)
		c := CommitIn(last, 1, NoEpoch, strings.Repeat("x", rng.IntN(schema.CommitTextMax)))
		c.Forget = rng.IntN(4) == 0
		r.writeAs(by, GroupWrite{Name: group, Commits: []Commit{c}})
	}
}

func indexes(s *state) string {
	var expiring []string
	for kind, listed := range s.coordinated.quota.expiring {
		for i := range cow.Len(listed) {
			key, _, _ := cow.At(listed, i)
			k, _ := cow.Find(&s.coordinated.records, key[expiryOrderPrefix:])
			expiring = append(expiring, fmt.Sprint(kind, k.Name, key == expiryOrder(k) && k.listedAt <= k.Used))
		}
	}
	slices.Sort(expiring)
	return fmt.Sprint(s.coordinated.quota.total, entriesOf(s.coordinated.quota.byUser), expiring, entriesOf(s.groups.coordinatorMade))
}

func TestFullClientTableEndsSessionsOfTheUserWithMost(t *testing.T) {
	r := newRig(t).raise()
	r.configure(4)
	greedy := r.poller("greedy")
	for n := range uint64(10) {
		r.login(clientID(2+n), greedy.User)
	}
	if _, ok := r.m.View().Client(clientID(1)); !ok || r.limit(LimitSessions) != (Limit{LimitSessions, 4, 4}) {
		t.Errorf("root has its session: %v; %+v", ok, r.limit(LimitSessions))
	}
}

func TestGrowthIsChargedToWhoCausesIt(t *testing.T) {
	r := coordinatedRig(t).raise()
	ann, eve := r.poller("ann"), r.poller("eve")
	for i := range 30 {
		r.mustWriteAs(ann, GroupWrite{Name: fmt.Sprint(i), Commits: commitAt(1)})
		r.writeAs(eve, GroupWrite{Name: fmt.Sprint(i), Rebalance: &Rebalance{Members: 1, By: eve, CoordinatorState: make([]byte, CoordinatorStateMax)}})
	}
	r.mustWriteAs(ann, GroupWrite{Name: "new", Commits: commitAt(1)})
	if code := r.writeAs(eve, GroupWrite{Name: "eve's", Commits: commitAt(1)}); code != GroupStateFull {
		t.Error(code)
	}
}

func entriesOf[K cmp.Ordered, V any](m cow.Map[K, V]) map[K]V {
	entries := map[K]V{}
	cow.Each(m, func(k K, v V) bool { entries[k] = v; return true })
	return entries
}

func hasGroup(ct *coordinatedTable, name string) bool {
	_, ok := ct.CoordinatedGroup(name)
	return ok
}
