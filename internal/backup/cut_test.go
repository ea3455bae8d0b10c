package backup

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
)

// emptyNode is a single node without partitions. It calls onMark between the hold and the release.
type emptyNode struct {
	Replicas
	onMark func()
}

func (emptyNode) Hold(done func([]replica.Head)) { done([]replica.Head{{Group: vsr.MetadataGroup}}) }
func (emptyNode) Release()                       {}
func (n emptyNode) Mark([]replica.Head, func())  { n.onMark() }

func (emptyNode) Views(done func([]replica.GroupView)) {
	done([]replica.GroupView{{Group: vsr.MetadataGroup}})
}

func (emptyNode) MarkedMetadata(done func(*metadata.View, bool)) { done(metadata.New().View(), false) }

func TestACutCountsOnlyIfNoHoldEndedEarly(t *testing.T) {
	const token = 7
	for _, early := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			node := emptyNode{onMark: func() {
				if early {
					time.Sleep(2 * holdMin)
				}
			}}
			_, err := cutter{Holder: NewHolder(node, clock.System{})}.cut(context.Background(), token, holdMin, true)
			if early != (err != nil) || early && !strings.Contains(err.Error(), "did not all respond") {
				t.Errorf("the hold ended early: %t; the cut returns %v", early, err)
			}
		})
	}
}
