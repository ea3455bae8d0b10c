package formation

import "testing"

func TestRulesOfAStart(t *testing.T) {
	three, replace, alone := Flags{Founders: 3}, Flags{Founders: 3, Replace: true}, Flags{Founders: 1, MayFound: true}
	empty, formatted, joined := Peer{true, true, Empty}, Peer{true, true, Formatted}, Peer{true, true, Joined}
	of := func(peers ...Peer) Reports { return Reports{Peers: peers} }
	denied := func(peers ...Peer) Reports { return Reports{Denied: true, Peers: peers} }
	for _, c := range []struct {
		Disk
		Flags
		Reports
		want Action
	}{
		{Disk{Formatted: true, Generation: 1}, three, of(), TakePart},
		{Disk{Formatted: true, Generation: 1, Outdated: true}, three, of(), RefuseOutdated},
		{Disk{Formatted: true, Generation: 1, SecondCluster: true}, alone, of(), RefuseSecondCluster},
		{Disk{Formatted: true, Used: true}, three, of(), RefuseBootLost},
		{Disk{Formatted: true, Used: true}, alone, of(), TakePart},
		{Disk{Admitted: true}, alone, of(), Format},
		{Disk{Asked: true}, alone, of(), RefuseUnfinished},
		{Disk{}, Flags{Founders: 1, Join: true}, Reports{Denied: true}, RefuseNotAdmitted},
		{Disk{}, replace, of(joined), Ask},
		{Disk{}, three, of(joined), RefuseEmpty},
		{Disk{}, replace, Reports{Denied: true, Refused: true}, RefuseNotAdmitted},
		{Disk{}, replace, denied(joined), Replace},
		{Disk{}, replace, denied(empty, empty), RefuseNothingToReplace},
		{Disk{}, Flags{Founders: 1}, of(), RefuseToFound},
		{Disk{}, alone, of(), Wait},
		{Disk{}, three, of(empty, Peer{}), Wait},
		{Disk{}, three, of(empty, formatted), Format},
		{Disk{Formatted: true}, three, Reports{Refused: true}, RefuseNotAdmitted},
		{Disk{Formatted: true}, three, Reports{BootSeen: 1}, RefuseOutdated},
		{Disk{Formatted: true}, three, of(formatted, empty), Wait},
		{Disk{Formatted: true}, three, of(formatted, Peer{true, false, Joined}), Wait},
		{Disk{Formatted: true}, three, of(formatted, joined), TakePart},
	} {
		if got := Next(c.Disk, c.Flags, c.Reports).Action; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
	if s := Next(Disk{Formatted: true, Generation: 9}, three, Reports{Started: 5}); s != (Step{TakePart, 10, 9}) {
		t.Errorf("after the clock has gone back: %+v", s)
	}
	if s := Next(Disk{}, replace, Reports{Started: 5, BootSeen: 9, Denied: true, Peers: []Peer{joined}}); s != (Step{Replace, 10, 9}) {
		t.Errorf("a new disk whose clock is behind: %+v", s)
	}
}

func TestRulesOfGenerations(t *testing.T) {
	same, other := [16]byte{1}, [16]byte{2}
	var seen LastSeen
	seen.Note(same, 100, 105)
	seen.Note(other, 50, 55)
	for name, c := range map[string]struct {
		disk       [16]byte
		boot, last uint64
		starts     Starts
		want       Verdict
	}{
		"the same process":         {same, 100, 0, nil, Current},
		"two restarts":             {same, 300, 200, Starts{{105, 200}, {200, 300}}, Current},
		"an unfinished start":      {same, 300, 105, Starts{{99, 200}}.With(Start{99, 100}), Current},
		"a copy":                   {same, 200, 104, nil, OutdatedDisk},
		"a copy that starts twice": {same, 300, 200, Starts{{104, 200}, {200, 300}}, OutdatedDisk},
		"a copy with its clock":    {same, 90, 80, nil, OutdatedDisk},
		"a new disk":               {other, 200, 199, Starts{{0, 200}}, Current},
		"one with a slow clock":    {other, 90, 89, nil, OutdatedBoot},
		"a replaced disk":          {other, 200, 55, nil, OutdatedDisk},
	} {
		if got := seen.Judge(c.disk, c.boot, c.last, c.starts); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
	if all := make(Starts, StartsMax).With(Start{1, 2}); len(all) != StartsMax || all[StartsMax-1].Boot != 2 {
		t.Errorf("%d starts end in %v", len(all), all[len(all)-1])
	}
}

func TestCopyWithARevertedClock(t *testing.T) {
	disk := [16]byte{1}
	start := func(generation, random uint64) Start {
		return Start{generation, Next(Disk{Formatted: true, Generation: generation}, Flags{}, Reports{Started: 5, Random: random}).Boot}
	}
	first := start(104, 7000)
	second := start(first.Boot+50, 9000)
	restarted := start(104, 3000).Boot
	for _, seen := range []LastSeen{{100, disk, 110}, {restarted, disk, restarted + 6}} {
		for _, s := range []Start{first, second} {
			if got := seen.Judge(disk, s.Boot, s.Found, Starts{first}.With(s)); got != OutdatedDisk {
				t.Errorf("a peer that knows %v gives the start %v the verdict %d", seen, s, got)
			}
		}
	}
}

func TestRulesOfCollisions(t *testing.T) {
	early, late := Starts{{0, 100}}, Starts{{0, 200}}
	for name, c := range map[string]struct {
		Collision
		want bool
	}{
		"alone":                   {Collision{Nodes: 1}, true},
		"grown":                   {Collision{3, true, late, true, early}, true},
		"dialed by a survivor":    {Collision{3, true, late, false, early}, false},
		"the older one":           {Collision{3, true, early, true, late}, false},
		"of unknown age":          {Collision{3, true, Starts{{150, 200}}, true, early}, false},
		"one of several founders": {Collision{3, false, late, true, early}, false},
	} {
		if got := c.IsSecondCluster(); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
