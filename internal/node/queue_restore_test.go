package node

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/cluster/recovery"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	leases "galgo/internal/partition/queue"
	"galgo/internal/testutil/testenv"
)

func TestQueuesSurviveABackupOfSeveralNodes(t *testing.T) {
	startIndexCodec(t)
	store := t.TempDir()
	watch(t, 4, func(w *watched) { // No node has all partitions.
		w.options.Config.Store.URL, w.options.Config.Backup.Interval = store, 0
		n, c := w.startAll()[0].node, w.openShop()
		w.must(c.CreateTopic(w.Context(), shop, client.TopicSpec{Name: "jobs", Partitions: 8}))
		worker := newBrokerWorker(w.T, n, "shop", "jobs", queues.Patch{})
		for p := range worker.sources {
			for range 5 {
				w.must(c.SendMessages(w.Context(), shop, galgo.NamedID("jobs"), galgo.ToPartition(uint32(p)), []galgo.Message{{Payload: []byte("job")}}))
			}
			worker.answer(p, leases.Reject, leases.Accept, leases.Delay, leases.Renew)
		}
		w.must(c.Admin().RequestBackup(w.Context()))
		w.until(func() error {
			_, err := c.Admin().StartRestore(w.Context(), client.RestoreRequest{Stream: "shop", Topic: "jobs", AsStream: "shop", AsTopic: "copy"})
			return err
		})
		w.until(func() error {
			if r := n.engine.View().Restore(); r.Phase != metadata.RestoreDone {
				return fmt.Errorf("the restore is at %+v", r)
			}
			return nil
		})
		worker = newBrokerWorker(w.T, n, "shop", "copy", queues.Patch{})
		w.until(worker.has([leases.States]uint64{leases.Backlog: 1, leases.Ready: 1, leases.Retrying: 1, leases.Dead: 1}))
		for p := range worker.sources { // This message follows the gap of the restore.
			w.must(c.SendMessages(w.Context(), shop, galgo.NamedID("copy"), galgo.ToPartition(uint32(p)), []galgo.Message{{Payload: []byte("job")}}))
			worker.answer(p, leases.Accept, leases.Accept, leases.Accept)
		}
		w.until(worker.has([leases.States]uint64{leases.Retrying: 1, leases.Dead: 1}))
	})
}

func TestQueuesSurviveTheLossOfAMajority(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDisaster(t, members(t, 3))
	d.start(0, 1, 2)
	c := d.dial(0)
	d.createTopic(c, 1)
	d.send(c, 0, "abc")
	newBrokerWorker(t, d.nodes[0].node, "s", "t", queues.Patch{}).answer(0, leases.Reject, leases.Accept, leases.Delay)
	d.send(c, 0, "d")
	d.has(0, 0, "abcd")
	c.Close()
	d.kill(0, 1, 2)
	d.await(true, 0)
	d.must(d.recover(0, recovery.Request{Lost: []string{"n1", "n2"}, Yes: true}))
	d.serve(0)
	d.send(d.dial(0), 0, "e")
	eventuallyNil(t, newBrokerWorker(t, d.nodes[0].node, "s", "t", queues.Patch{}).has([leases.States]uint64{leases.Backlog: 2, leases.Retrying: 1, leases.Dead: 1}))
}
