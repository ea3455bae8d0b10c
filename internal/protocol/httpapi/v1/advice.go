package v1

import (
	"strings"

	"galgo/internal/observe/logging"
	"galgo/internal/observe/problem"
)

// advice says what to do about the log messages that start with one of its prefixes.
type advice struct {
	next     string
	severe   bool // the overview lists it as a problem, although the node keeps running and logs only a warning
	prefixes []string
}

var advices = []advice{
	{problem.LimitNearlyReached.Next, false, []string{"a limit is nearly reached", "a limit was reached"}},
	{"free disk space, or check the device; the node recovers by itself", true,
		[]string{"checkpoint failed", "cannot write a segment", "cannot write the write-ahead log", "cannot write the superblock", "cannot store a checkpoint from a peer"}},
	{"stored data may be corrupt: stop this node and run galgo verify on its directory", true,
		[]string{"cannot read messages for a poll", "cannot read an op that a peer"}},
	{"galgo cluster status shows whether everything is repaired; check the node's disk and memory", false,
		[]string{"corruption found", "corruption repaired", "cannot write the repair of a corrupt file", "another replica has different messages"}},
	{"docs/guides/compaction.md says what to do for each reason; the partition keeps serving, but grows", false, []string{"cannot compact a partition"}},
	{"send them again; a topic with the durability fsync loses nothing", true, []string{"the last messages of a topic with durability=memory"}},
	{"if the node does not recover, check its process and the network to it", false,
		[]string{"lost the connection to a peer", "no connection to a node", "connection of a peer ended"}},
	{"compare cluster.name, cluster.nodes, the shared secret and the certificates of both nodes", false, []string{"refused a connection from another node"}},
	{"nothing, if a node was restarted or stepped down; otherwise check the network and the disks for pauses", false,
		[]string{"view change started", "view change completed", "stepping down as the primary", "moved primaries of partitions", "replication events are not logged"}},
	{"nothing: this node is catching up with the others", false,
		[]string{"log repair started", "log repair completed", "checkpoint transfer started", "checkpoint transfer ended", "catching up from other nodes"}},
	{"raise limits.connections and the limit of open files, or find the client that keeps so many: galgo client list", false,
		[]string{"connection refused: limits.connections", "lowered limits.connections"}},
	{"check the port, the TLS settings and the credentials of the client at this address", false,
		[]string{"connection closed: the TLS or WebSocket handshake failed", "connection closed: the peer does not use Iggy's protocol", "session refused or ended"}},
	{"before other machines can reach this server: galgo user password", false, []string{"root user made with the well-known"}},
	{"galgo user password, or restart with another GALGO_ROOT_PASSWORD", false, []string{"other machines can sign in as root"}},
	{"galgo restore status lists the topics; galgo restore resume-retention lets them delete old messages", false, []string{"the disk is filling while retention is paused"}},
	{"check the time service", false, []string{"the wall clock jumped", "clock skew"}},
}

func adviceOn(w *logging.Warning) advice {
	for _, a := range advices {
		for _, begin := range a.prefixes {
			if strings.HasPrefix(w.Message, begin) {
				return a
			}
		}
	}
	for detail := range strings.FieldsSeq(w.Details) {
		if setting, ok := strings.CutPrefix(detail, "setting="); ok {
			return advice{next: "check the setting " + setting}
		}
	}
	return advice{next: "read the log of this node around this time; galgo snapshot fetches it"}
}
