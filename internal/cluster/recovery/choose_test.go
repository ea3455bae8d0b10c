package recovery

import (
	"testing"

	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

var five, three = membership.All(5), membership.All(3)

// logOf returns a member of five whose ops have the letters of a text as identities.
func logOf(ops string, commit vsr.Op, changes ...func(*shard.Copy)) *shard.Copy {
	c := &shard.Copy{Copy: replica.Copy{Members: five, Commit: commit, End: vsr.Op(len(ops)), Identities: []vsr.Identity{{}}}}
	for _, op := range []byte(ops) {
		c.Identities = append(c.Identities, vsr.Identity{op})
	}
	for _, change := range changes {
		change(c)
	}
	return c
}

func inView(v vsr.View) func(*shard.Copy) { return func(c *shard.Copy) { c.LogView = v } }
func holeAt(op vsr.Op) func(*shard.Copy)  { return func(c *shard.Copy) { c.End = op - 1 } }
func learner(c *shard.Copy)               { c.MemberID = 9 }
func inDoubt(c *shard.Copy)               { c.InDoubt = true }
func outvoted(c *shard.Copy)              { c.Verdict = replica.Outvoted }
func importing(c *shard.Copy)             { c.Importing = true }

func inEpoch(e vsr.Epoch, members membership.List) func(*shard.Copy) {
	return func(c *shard.Copy) { c.Epoch, c.Members = e, members }
}

func endsEpoch(members membership.List) func(*shard.Copy) {
	return func(c *shard.Copy) { c.NextEpoch, c.NextMembers = c.Epoch+1, members }
}

func onNodes(all ...*shard.Copy) (c copies) {
	for i, one := range all {
		c = append(c, copyOn{one, membership.NodeID(i)})
	}
	return c
}

func TestBestCopy(t *testing.T) {
	const none = -1
	for name, tc := range map[string]struct {
		all    copies
		winner int
		loses  bool
	}{
		"the longer log":                       {onNodes(logOf("ab", 2), logOf("abcd", 1)), 1, false},
		"a later view over a longer log":       {onNodes(logOf("abxyz", 2), logOf("abc", 2, inView(1))), 1, false},
		"a later epoch over a later view":      {onNodes(logOf("abxy", 2, inView(9)), logOf("ab", 2, inEpoch(1, five))), 1, false},
		"a learner over a later view":          {onNodes(logOf("ab", 2, inView(3)), logOf("abc", 3, learner)), 1, false},
		"a member that continues a learner":    {onNodes(logOf("abc", 3, learner), logOf("abcd", 1)), 1, false},
		"a learner over a log that differs":    {onNodes(logOf("abxyz", 2), logOf("abc", 3, learner)), 1, false},
		"an intact log over one with a hole":   {onNodes(logOf("abcde", 3, holeAt(2)), logOf("abc", 1)), 1, false},
		"a hole above the commit point":        {onNodes(logOf("abcd", 2, holeAt(4))), 0, false},
		"a hole below the commit point":        {onNodes(logOf("a", 1), logOf("abcd", 3, holeAt(3))), 1, true},
		"a sound state over an outvoted one":   {onNodes(logOf("abc", 3, outvoted), logOf("ab", 2)), 1, true},
		"an empty member":                      {onNodes(logOf("", 0)), 0, false},
		"an empty learner":                     {onNodes(logOf("", 0, learner)), none, false},
		"an empty disk that has replaced one":  {onNodes(logOf("", 0, inDoubt)), none, false},
		"a part of an import that has ended":   {onNodes(logOf("ab", 2, importing)), none, false},
		"a disk that is replacing one, so far": {onNodes(logOf("ab", 2, inDoubt)), 0, false},
	} {
		got, ok := tc.all.best(false)
		if ok != (tc.winner != none) || ok && (int(got.node) != tc.winner || tc.all.committedIn(got) < tc.all.commit() != tc.loses) {
			t.Errorf("%s: node %d wins: %v", name, got.node, ok)
		}
	}
}

func TestWhichGroupsAreKept(t *testing.T) {
	settled := membership.Assignment{Recorded: three}
	elsewhere, nearby := membership.NewList(0, 3, 4), membership.NewList(0, 1, 4)
	moving := func(to membership.List) membership.Assignment {
		return membership.Assignment{Recorded: three, Wanted: to}
	}
	plain := logOf("a", 1)
	for name, tc := range map[string]struct {
		a            membership.Assignment
		all          copies
		accept, want bool
	}{
		"a quorum":                            {settled, onNodes(plain, plain), false, true},
		"a minority":                          {settled, onNodes(plain), false, false},
		"a learner is no vote":                {settled, onNodes(plain, logOf("a", 1, learner)), false, false},
		"a replaced disk is no vote":          {settled, onNodes(plain, logOf("a", 1, inDoubt)), false, false},
		"a hole is left to the repair":        {settled, onNodes(plain, logOf("a", 1, holeAt(1))), false, true},
		"a hole is accepted":                  {settled, onNodes(plain, logOf("a", 1, holeAt(1))), true, false},
		"a move to the lost has not begun":    {moving(elsewhere), onNodes(plain, plain), false, true},
		"a move to the lost may be committed": {moving(elsewhere), onNodes(plain, logOf("ar", 1, endsEpoch(elsewhere))), false, false},
		"a move to the lost is committed":     {moving(elsewhere), onNodes(plain, logOf("ar", 2, inEpoch(1, elsewhere))), false, false},
		"a move keeps its quorum":             {moving(nearby), onNodes(plain, logOf("ar", 2, inEpoch(1, nearby))), false, true},
		"the metadata has lost the move":      {settled, onNodes(plain, logOf("ar", 2, inEpoch(1, nearby))), false, false},
		"the metadata has lost the next move": {moving(nearby), onNodes(plain, logOf("arr", 3, inEpoch(2, nearby))), false, false},
		"nobody is in the recorded epoch":     {membership.Assignment{Epoch: 1, Recorded: three}, onNodes(plain, plain), false, false},
	} {
		if got := tc.all.keepsQuorum(tc.a, tc.accept); got != tc.want {
			t.Errorf("%s: kept is %v", name, got)
		}
	}
}

func TestForcedEpochIsAboveAllOthers(t *testing.T) {
	all := onNodes(logOf("abc", 3), logOf("a", 1, inEpoch(4, five), endsEpoch(three)))
	if f := all.forcedEpoch(all[0], 2, 2); f.Epoch != 5+2<<16 || f.Op != 4 || f.Parent != (vsr.Identity{'c'}) || f.Members != membership.NewList(0) {
		t.Errorf("%+v", f)
	}
}

func TestVotersAreInDifferentZones(t *testing.T) {
	all := onNodes(logOf("a", 1), logOf("a", 1), logOf("a", 1), logOf("a", 1))
	if got := all.voters(func(id membership.NodeID) string { return "aabc"[id : id+1] }).Set(); got != membership.SetOf(0, 2, 3) {
		t.Errorf("the voters are %v", got)
	}
}

// The other copy may have acknowledged the op that it can no longer read.
func TestCorruptOpOfAnotherCopyCounts(t *testing.T) {
	all := onNodes(logOf("ab", 2, inView(1)), logOf("abc", 2, inView(1), holeAt(3)), logOf("abxyz", 2))
	if winner, _ := all.best(false); winner.End != 2 || all.head(winner) != 3 {
		t.Errorf("the winner ends at op %d, and its log at %d", winner.End, all.head(winner))
	}
}
