package node

import (
	"testing"

	"galgo/internal/cluster/resize"
	"galgo/internal/vsr/membership"
)

func TestOnlyEarlierReleasesAreAskedForTheirDisksAgain(t *testing.T) {
	usage := [...]resize.DiskUsage{{Free: 4, Total: 100}, {Free: 5, Total: 100}, {}, {Total: 100, InProbes: true}}
	var asked [len(usage)]int
	disks := diskSurvey{ask: func(id membership.NodeID) resize.DiskUsage { asked[id]++; return usage[id] }}
	all := membership.All(len(usage)).Set()
	disks.findFull(all)
	usage[0] = resize.DiskUsage{}
	if full := disks.findFull(all); full != membership.SetOf(0) || asked != [...]int{2, 2, 2, 1} {
		t.Errorf("%v are full, after %v requests", full, asked)
	}
}
