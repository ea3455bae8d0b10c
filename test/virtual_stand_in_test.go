//go:build linux

package test

import (
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/client"
	"galgo/internal/storage/disk/memdisk"
)

// adminConn is a connection of Kafka's admin client.
type adminConn struct {
	g    growing
	conn net.Conn
	id   string
}

func dialAdmin(g growing, software, id string) adminConn { return dialAdminAt(g, 1, software, id) }

func dialAdminAt(g growing, node int, software, id string) adminConn {
	c := adminConn{g, g.connect(g.nodes[node].cfg.Kafka.Address), id}
	c.ask(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: software, ClientSoftwareVersion: "4.1.1"}, &kmsg.DescribeClusterRequest{})
	return c
}

func (c adminConn) ask(requests ...kmsg.Request) kmsg.Response {
	return c.g.askKafkaOn(c.conn, c.id, requests...)
}

func (c adminConn) listsOffsets() bool { return c.ask(&kmsg.ListOffsetsRequest{Version: 6}) != nil }

// search asks for the brokers at the pace of Java's client, and returns the host at which n0 is listed, if it ever is.
func (c adminConn) search(lookups int, between ...kmsg.Request) string {
	for range lookups {
		time.Sleep(100 * time.Millisecond)
		m := c.ask(append(between, &kmsg.MetadataRequest{Version: 13, Topics: []kmsg.MetadataRequestTopic{}})...)
		for _, b := range m.(*kmsg.MetadataResponse).Brokers {
			if b.NodeID == 0 {
				return b.Host
			}
		}
	}
	return ""
}

func TestJavaAdminIsFreedFromALeaderThatIsGone(t *testing.T) {
	const java = "apache-kafka-java"
	withGrowing(t, 3, func(t *testing.T, g growing) {
		g.add(1, 2)
		createTopic(t, g.own, 3)
		g.down(0, (*memdisk.Disk).Kill)
		until(t, "the node is omitted", func() bool {
			m, ok := g.askKafka(1, &kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse)
			return ok && len(m.Brokers) == 2
		})
		if dialAdmin(g, "kgo", "a").search(30) != "" || dialAdmin(g, java, "a").search(30, &kmsg.ListGroupsRequest{Version: 4}) != "" {
			t.Error("a client that is not stuck gets a stand-in")
		}
		stuck := dialAdmin(g, java, "a")
		if first, next := stuck.search(12), stuck.search(1); first != "n1" || next != "" {
			t.Fatalf("the node is listed at %q and then at %q, want once at n1", first, next)
		}
		if !stuck.listsOffsets() || !dialAdmin(g, java, "b").listsOffsets() {
			t.Error("a connection that cannot be meant for the stand-in is closed")
		}
		if dialAdmin(g, java, "a").listsOffsets() {
			t.Error("the stand-in responds, so the client keeps its leader")
		}
		if c := dialAdmin(g, java, "a"); c.ask(&kmsg.ListGroupsRequest{Version: 4}) == nil || c.ask(&kmsg.DescribeClusterRequest{}) != nil {
			t.Error("want a list of groups from the stand-in, and then the end of the connection")
		}
		if stuck.search(6); !dialAdmin(g, java, "a").listsOffsets() {
			t.Error("the stand-in does not end")
		}
		checkStandInsGiveNoWrongResponse(t, g, java)
		g.must(nil, g.own.Admin().RemoveNode(t.Context(), client.NodeRemoval{Name: "n0", Dead: true, FewerReplicas: true}))
		until(t, "the node is removed", func() bool {
			nodes, err := g.own.Admin().Nodes(t.Context())
			return err == nil && len(nodes.Nodes) == 2
		})
		if host := dialAdmin(g, java, "c").search(12); host != "n1" {
			t.Errorf("the removed node is listed at %q, want n1", host)
		}
	})
}

// One of the two nodes is the coordinator.
func checkStandInsGiveNoWrongResponse(t *testing.T, g growing, java string) {
	g.initTransactions(1)
	logDirs, transactions := &kmsg.DescribeLogDirsRequest{Version: 2}, &kmsg.ListTransactionsRequest{}
	listed := 0
	for node := 1; node <= 2; node++ {
		dial := func() adminConn { return dialAdminAt(g, node, java, "d") }
		stuck := dial()
		if stuck.search(12) == "" || stuck.ask(logDirs) == nil {
			t.Fatal("want a stand-in, and the log dirs on the earlier connection")
		}
		for _, c := range []adminConn{stuck, dial()} {
			listed += len(c.ask(transactions).(*kmsg.ListTransactionsResponse).TransactionStates)
		}
		stuck.conn.Close()
		time.Sleep(2 * time.Second)
		if dial().ask(logDirs) != nil {
			t.Error("a client that dials the stand-in late takes this node for the missing one")
		}
	}
	if listed != 1 {
		t.Errorf("the transaction is listed %d times", listed)
	}
}

func TestAStandInListsNothingForACoordinatorAndIsRecalled(t *testing.T) {
	const java = "apache-kafka-java"
	withGrowing(t, 3, func(t *testing.T, g growing) {
		g.add(1, 2)
		g.down(0, (*memdisk.Disk).Kill)
		coordinator := func(at int) int {
			if found, ok := g.askKafka(at, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"}).(*kmsg.FindCoordinatorResponse); ok && found.ErrorCode == 0 {
				return int(found.NodeID)
			}
			return -1
		}
		var next int
		until(t, "another node coordinates", func() bool { next = coordinator(1); return next > 0 })
		at := 3 - next
		var stuck adminConn
		until(t, "there is a stand-in", func() bool { stuck = dialAdminAt(g, at, java, "a"); return stuck.search(12) != "" })
		offered := time.Now()
		g.add(0)
		g.leave(next)
		until(t, "n0 coordinates", func() bool { return coordinator(at) == 0 })
		for _, list := range []kmsg.Request{&kmsg.ListGroupsRequest{Version: 4}, &kmsg.ListTransactionsRequest{}} {
			if dialAdminAt(g, at, java, "a").ask(list) != nil || stuck.ask(list) == nil {
				t.Errorf("%T: want a response only on the earlier connection", list)
			}
		}
		defer time.AfterFunc(6*time.Minute, func() { stuck.conn.Close() }).Stop()
		if _, err := stuck.conn.Read(make([]byte, 1)); time.Since(offered) > 5*time.Minute+time.Second {
			t.Errorf("the client may keep the stand-in for longer than the node does: %v", err)
		}
	})
}
