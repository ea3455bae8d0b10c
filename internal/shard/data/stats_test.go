package data

import "testing"

func TestStatsWakeNoGroup(t *testing.T) {
	d, _ := sleeping(t, 4)
	d.Tick()
	if f := d.Stats(); len(f.Groups) != 4 {
		t.Fatalf("%+v", f)
	}
	for _, g := range d.groups.sorted {
		if !g.sleeps || g.active || g.replica.SleepUntil() == 0 {
			t.Errorf("group %d is awake", g.spec.ID)
		}
	}
}
