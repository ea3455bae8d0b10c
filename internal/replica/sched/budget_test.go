package sched

import "testing"

// busyDisk has two background jobs that write as fast as their budget allows, up to 100 MiB a second each.
type busyDisk struct {
	now, backlog uint64
	budget       *Budget
	shares       [2]Share
}

func (d *busyDisk) Now() uint64 { return d.now }

func newBusyDisk() *busyDisk {
	d := &busyDisk{now: 1 << 40}
	d.budget = NewBudget(d)
	d.shares = [2]Share{{Budget: d.budget}, {Budget: d.budget}}
	return d
}

// run takes and returns MiB a second: of the disk, of producers, and of each job. slow counts the ticks with a slow log.
func (d *busyDisk) run(seconds, speed, produced uint64) (rates [2]uint64, slow int) {
	for range seconds * 100 {
		d.now += 10_000
		d.budget.NoteProduced(produced << 20 / 100)
		d.backlog += produced << 20 / 100
		for i := range d.shares {
			if d.shares[i].Ready() {
				d.shares[i].Spend(1 << 20)
				rates[i], d.backlog = rates[i]+1, d.backlog+1<<20
			}
		}
		d.backlog = min(d.backlog-min(d.backlog, speed<<20/100), speed<<20)
		if d.backlog >= SlowWriteTicks*speed<<20/100 {
			d.budget.NoteSlowWrite()
			slow++
		}
	}
	return [2]uint64{rates[0] / seconds, rates[1] / seconds}, slow
}

func TestBudgetFollowsTheDisk(t *testing.T) {
	for _, c := range []struct {
		name                         string
		speed, produced, least, most uint64 // the last two for each job
		slowMax                      int    // of 6,000 ticks
	}{
		{"a fast disk", 500, 50, 100, 100, 0},
		{"a slow disk", 60, 10, 15, 25, 300},
		{"producers overload it", 60, 60, 15, 35, 6000},
		{"it hardly works", 1, 0, 3, 4, 6000},
	} {
		d := newBusyDisk()
		d.run(20, c.speed, c.produced)
		rates, slow := d.run(60, c.speed, c.produced)
		if min(rates[0], rates[1]) < c.least || max(rates[0], rates[1]) > c.most || slow > c.slowMax {
			t.Errorf("%s: the jobs get %v MiB a second, and the log is slow in %d ticks", c.name, rates, slow)
		}
		d.run(60, 500, 0)
		if rates, _ := d.run(1, 500, 0); rates[0] < 100 {
			t.Errorf("%s: %v MiB a second once the disk is fast", c.name, rates)
		}
	}
}

func TestBudgetSurvivesAClockThatGoesBack(t *testing.T) {
	d := newBusyDisk()
	d.run(20, 1, 0)
	d.now -= 3600e6
	if rates, _ := d.run(10, 1, 0); rates[0] < 3 {
		t.Errorf("the jobs get %v MiB a second", rates)
	}
}

func TestLimitLastsWhileWritesAreSlow(t *testing.T) {
	d := newBusyDisk()
	d.run(20, 1, 0)
	for range 2 * fastPeriodsMax {
		d.now += budgetPeriod
		d.budget.Spend(budgetMin / 8)
		d.budget.NoteSlowWrite()
	}
	if rate, overloaded := d.budget.Overloaded(); rate == 0 || !overloaded {
		t.Errorf("the rate is %d while writes are slow; overloaded: %t", rate, overloaded)
	}
	d.now += (fastPeriodsMax + 1) * budgetPeriod
	if rate, overloaded := d.budget.Overloaded(); rate > 0 || overloaded {
		t.Errorf("the rate is %d when they are not; overloaded: %t", rate, overloaded)
	}
	for range overloadedFrom {
		d.now += budgetPeriod
		d.budget.NoteSlowWrite()
	}
	if rate, overloaded := d.budget.Overloaded(); rate > 0 || !overloaded {
		t.Errorf("the rate is %d on a slow disk without background work; overloaded: %t", rate, overloaded)
	}
}

func TestJobGetsItsShareBesideWorkThatDoesNotWait(t *testing.T) {
	d := newBusyDisk()
	d.run(20, 1, 0)
	d.budget.Spend(1 << 30)
	if wait := d.budget.Spend(budgetMin / shareMin); wait > budgetPeriod {
		t.Errorf("the job waits for %d µs after its share of a second", wait)
	}
}

func TestAnOldSendIsNoProduction(t *testing.T) {
	d := newBusyDisk()
	if d.budget.NoteProduced(1 << 20); d.budget.Produced() == 0 {
		t.Error("a send does not count")
	}
	if d.now += 60 * budgetPeriod; d.budget.Produced() != 0 {
		t.Errorf("a minute later, %d bytes a second are produced", d.budget.Produced())
	}
}
