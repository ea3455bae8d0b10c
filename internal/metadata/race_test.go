package metadata

import (
	"bytes"
	"fmt"
	"sync"
	"testing"

	"galgo/internal/metadata/schema"
)

// Views are read and encoded while the machine applies operations. With -race this fails if the machine
// writes a node of a map that a view shares.
func TestViewUnderRace(t *testing.T) {
	r := newRig(t)
	r.createStream("s")
	var wg sync.WaitGroup
	for round := range 60 {
		grow(r, round)
		v := r.m.View()
		state, clients := v.EncodeState(), v.EncodeClients()
		for range 2 {
			wg.Go(func() {
				for range 3 {
					if !bytes.Equal(v.EncodeState(), state) || !bytes.Equal(v.EncodeClients(), clients) {
						t.Errorf("the view of op %d changed after it was taken", v.Op())
					}
					lookAround(v)
				}
			})
		}
	}
	wg.Wait()
}

// grow makes and removes enough to split and to merge nodes of each map.
func grow(r *rig, round int) {
	for n := range 12 {
		label := fmt.Sprint(round, "-", n)
		r.createStream(label)
		r.createTopic(0, label, 9)
		r.createGroup(0, 0, label)
		r.login(clientID(uint64(round*12+n+10)), RootUser)
		if round > 3 && n%3 != 0 {
			old := fmt.Sprint(round-3, "-", n)
			r.must(schema.OperationDeleteStream, deleteStreamBody(name(old)))
			if old != "1-0" { // topic 0, which keeps the groups, was made first
				r.must(schema.OperationDeleteTopic, deleteTopicBody(id(0), name(old)))
			}
		}
	}
	r.must(schema.OperationPurgeStream, deleteStreamBody(id(0)))
}

func lookAround(v *View) {
	for s := range v.Streams() {
		for t := range v.Topics(s) {
			for range v.ConsumerGroups(t) {
			}
			for p := range v.Partitions(t) {
				v.PartitionOf(p.Group)
			}
		}
		v.Stream(name(s.Name))
	}
	for c := range v.Clients() {
		v.CheckRequest(c.ID, c.Epoch, 1, [16]byte{})
	}
}
