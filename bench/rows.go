package main

import (
	"context"
	"fmt"

	"galgo"
)

type kind string

const (
	publish  kind = "publish"   // store messages
	steady   kind = "steady"    // store messages in a full topic, while its oldest segments are removed
	halfLoad kind = "half load" // p99 of sends at half of the rate that galgo reaches
	consume  kind = "consume"   // read what is stored, from the page cache
	metadata kind = "metadata"  // operations that are ordered by the log of the metadata
	offsets  kind = "offsets"   // a consumer's offset, through the log of its partition
	writers  kind = "writers"   // one message at a time by each of many clients, each into a stream or partition of its own
	failover kind = "failover"  // the longest gap of one writer whose leader is killed
	recovery kind = "recovery"  // the time from a kill to the first correct response
)

// job describes a load. Each system translates it for its own tool.
type job struct {
	kind        kind
	tool        string // mode of the peer's own tool
	clients     int    // concurrent clients
	connections int    // connections that the clients share; 0: one for each client
	inFlight    int    // batches of a client
	batch       int    // messages
	count       int    // messages or operations in all
	memory      bool   // acknowledged without a sync
	limit       int    // bytes a second at half load; 0: half of what this system reaches
	partitions  int    // of the topic, for events
	codec       string // of the producer, for events
	rate        int    // records a second, for sendToRead
}

const messageSize = 1024

func (j job) scaled(by float64) job {
	j.count = max(int(float64(j.count)*by), j.clients, 1)
	return j
}

// load is the result of a job.
type load struct {
	rate     float64 // messages or operations a second, or seconds where less is better
	p50, p99 float64 // ms; of a batch, or of an operation
	bytes    float64 // of payload, in total
	cpu      float64 // CPU seconds of the tool
	carried  float64 // messages a second in all, where rate is a sum over clients that end at different times
	limit    int     // bytes a second that the tool was limited to; 0: none
	stored   float64 // bytes of the topic on all nodes, for events
	written  float64 // bytes that all nodes have written to disk, for events
}

// system is a running system that is compared.
type system interface {
	servers() []*process
	run(ctx context.Context, j job) (load, error)
	stop()
}

// starter starts a system in an empty directory.
type starter func(ctx context.Context, o *options, dir string) (system, error)

// row is one line of the table.
type row struct {
	id, what string
	beside   string  // the peer, and what its acknowledgement means if not the same
	must     float64 // ratio that galgo has to reach; 0: none
	target   float64 // ratio that galgo aims at
	less     bool    // less is better
	ours     job
	theirs   []job // one for each mode of its tool; the best one counts
	bare     *job  // for the bare program; nil: it does not support this row
}

// stage is galgo and one compared system, with the table rows that are measured on them.
type stage struct {
	name         string
	ours         starter
	theirs       starter
	bare         starter  // nil: none
	cappedByBare bool     // the peer's rate is that of the bare program, if that is lower
	warm         job      // run first, and not measured
	warmed       job      // the same for the peer
	needs        []string // programs in -bin without which the stage is skipped
	rows         []row
}

// ways returns a job for each mode of the peer's tool.
func ways(j job, tools ...string) (all []job) {
	for _, t := range tools {
		j.tool = t
		all = append(all, j)
	}
	return all
}

func sends(clients, inFlight, batch, count int, memory bool) job {
	return job{kind: publish, clients: clients, inFlight: inFlight, batch: batch, count: count, memory: memory}
}

func single(clients, count int, memory bool) job { return sends(clients, 1, 1, count, memory) }

func reads(count int) job { return job{kind: consume, clients: 1, batch: 1000, count: count} }

// operations returns a job of puts for a compared system, or of metadata operations for galgo.
func operations(k kind, clients, connections, count int) job {
	return job{kind: k, clients: clients, connections: connections, count: count}
}

// stages returns all rows in the order in which they are measured. The bare program runs galgo's job of
// each row, except for polls, failover and recovery.
func stages() []stage {
	all := []stage{
		oneNodeMemory(), oneNodeSynced(), threeNodes(), threeNodesSynced(), manyPartitions(),
		metadataStage("metadata of one node", 1, "M2", "M3", [2]float64{2, 3}, [2]float64{3, 8}),
		metadataStage("metadata of three nodes", 3, "M5", "M6", [2]float64{2, 3}, [2]float64{3, 6}),
		failoverStage("F1", "etcd", 0.35, etcdNodes(3)),
		failoverStage("F1n", "NATS, without a sync", 0.35, natsNodes(3, false)),
		recoveryStage(), growingStage(), steadyStage(), monitoringStage(), scrubStage(), comparisonStage(),
		iggyBulk("R1", "R4", 1, 1_000_000), iggyBulk("R2", "R5", 8, 1_600_000), iggySingle(), iggyHalfLoad(),
	}
	all = append(append(all, kafkaStages()...), eventStage(1, 1), eventStage(3, 1+len(eventLoads)), tlsStage(), transactionStage())
	for i := range all {
		for j := range all[i].rows {
			r := &all[i].rows[j]
			if k := r.ours.kind; all[i].bare != nil && k != consume {
				r.bare = &r.ours
			}
		}
	}
	return all
}

func oneNodeMemory() stage {
	return stage{
		name: "one node, acknowledged without a sync", ours: galgoNodes(1), theirs: natsNodes(1, false), bare: bareNodes(1, false),
		warm: sends(1, 4, 1000, 700_000, true), warmed: ways(sends(1, 4, 1000, 30_000, true), "fast")[0],
		rows: []row{
			{id: "P1", what: "publish 1 KiB in batches of 1000, 4 in flight, one node, no sync", beside: "NATS", must: 4, target: 8,
				ours: sends(1, 4, 1000, 1_500_000, true), theirs: ways(sends(1, 4, 1000, 250_000, true), "fast", "async")},
			{id: "C1", what: "poll 1 KiB in batches of 1000 from memory, one node", beside: "NATS", must: 5, target: 10,
				ours: reads(1_500_000), theirs: ways(reads(250_000), "consume", "ordered", "fetch")},
			{id: "P9A", what: "32 connections, one message each at a time, one node, no sync", beside: "NATS", must: 1.2, target: 2,
				ours: single(32, 60_000, true), theirs: ways(single(32, 30_000, true), "sync")},
		},
	}
}

func oneNodeSynced() stage {
	return stage{
		name: "one node, synced", ours: galgoNodes(1), theirs: natsNodes(1, true), bare: bareNodes(1, true),
		warm: sends(1, 4, 1000, 700_000, false), warmed: ways(sends(1, 1, 1000, 30_000, false), "atomic")[0],
		rows: []row{
			{id: "P2", what: "publish 1 KiB in batches of 1000, 4 in flight, one node, synced", beside: "NATS", must: 5, target: 8,
				ours: sends(1, 4, 1000, 1_200_000, false), theirs: ways(sends(4, 1, 1000, 150_000, false), "atomic")},
			{id: "P7", what: "one message at a time, one node, synced", beside: "NATS", must: 1.2, target: 1.5,
				ours: single(1, 5_000, false), theirs: ways(single(1, 3_000, false), "sync")},
			{id: "P9B", what: "32 connections, one message each at a time, one node, synced", beside: "NATS", must: 4, target: 4,
				ours: single(32, 30_000, false), theirs: ways(single(32, 6_000, false), "sync")},
		},
	}
}

// weaker labels a comparison in which NATS has weaker durability: a galgo cluster always syncs
// before it acknowledges.
const weaker = "NATS without a sync, galgo with"

func threeNodes() stage {
	return stage{
		name: "three nodes, the peer without a sync", ours: galgoNodes(3), theirs: natsNodes(3, false), bare: bareNodes(3, true),
		warm: sends(1, 4, 1000, 700_000, false), warmed: ways(sends(1, 4, 1000, 20_000, false), "fast")[0],
		rows: []row{
			{id: "P3", what: "publish 1 KiB in batches of 1000, 4 in flight, three nodes", beside: weaker, must: 3, target: 5,
				ours: sends(1, 4, 1000, 600_000, false), theirs: ways(sends(1, 4, 1000, 150_000, false), "fast", "atomic")},
			{id: "C2", what: "poll 1 KiB in batches of 1000 from memory, three nodes, from the leader", beside: "NATS", must: 5, target: 10,
				ours: reads(600_000), theirs: ways(reads(150_000), "ordered", "consume")},
			{id: "P9C", what: "32 connections, one message each at a time, three nodes", beside: weaker, must: 1.2, target: 2,
				ours: single(32, 20_000, false), theirs: ways(single(32, 20_000, false), "sync")},
		},
	}
}

func threeNodesSynced() stage {
	return stage{
		name: "three nodes, synced", ours: galgoNodes(3), theirs: natsNodes(3, true), bare: bareNodes(3, true),
		warm: sends(1, 4, 1000, 700_000, false), warmed: ways(sends(1, 4, 1000, 10_000, false), "atomic")[0],
		rows: []row{
			{id: "P4", what: "publish 1 KiB in batches of 1000, 16 in flight, three nodes, synced", beside: "NATS", must: 5, target: 8,
				ours: sends(1, 16, 1000, 600_000, false), theirs: append(ways(sends(4, 1, 1000, 60_000, false), "atomic"), ways(sends(1, 16, 1000, 40_000, false), "fast")...)},
			{id: "P8", what: "one message at a time, three nodes, synced", beside: "NATS", must: 1.2, target: 1.5,
				ours: single(1, 2_000, false), theirs: ways(single(1, 1_200, false), "sync")},
			{id: "P9D", what: "32 connections, one message each at a time, three nodes, synced", beside: "NATS", must: 1.5, target: 2,
				ours: single(32, 15_000, false), theirs: ways(single(32, 8_000, false), "sync")},
		},
	}
}

func manyPartitions() stage {
	j := job{kind: writers, clients: 64, batch: 1, count: 8_000}
	ours, one := j, single(64, 8_000, false)
	ours.count, one.tool = 16_000, "sync"
	return stage{
		name: "64 partitions", ours: galgoNodes(3), theirs: natsNodes(3, true), bare: bareNodes(3, true),
		rows: []row{{id: "S64", what: "64 partitions on three nodes, one client each, one message at a time, synced", beside: "NATS, the better of 64 streams and one", target: 2,
			ours: ours, theirs: []job{j, one}}},
	}
}

func metadataStage(name string, nodes int, few, many string, musts, targets [2]float64) stage {
	on := fmt.Sprintf(", %s", map[int]string{1: "one node", 3: "three nodes"}[nodes])
	n := map[int]int{1: 40_000, 3: 20_000}[nodes]
	puts := func(clients, connections, count int) []job {
		return []job{operations(metadata, clients, connections, count)}
	}
	return stage{
		name: name, ours: galgoNodes(nodes), theirs: etcdNodes(nodes), bare: bareNodes(nodes, true),
		warm: operations(metadata, 16, 16, 2_000), warmed: operations(metadata, 64, 8, 2_000),
		rows: []row{
			{id: few, what: "64 clients on 8 connections create and delete streams" + on, beside: "etcd put", must: musts[0], target: targets[0],
				ours: operations(metadata, 64, 8, 2*n), theirs: puts(64, 8, n)},
			{id: few + "o", what: "64 clients on 8 connections store offsets" + on, beside: "etcd put", must: musts[0], target: targets[0],
				ours: operations(offsets, 64, 8, 2*n), theirs: puts(64, 8, n)},
			{id: many, what: "1000 clients on 32 connections create and delete streams" + on, beside: "etcd put", must: musts[1], target: targets[1],
				ours: operations(metadata, 1000, 32, 6*n), theirs: puts(1000, 32, 2*n)},
			{id: many + "c", what: "1000 clients with a connection each create and delete streams" + on, beside: "etcd put on 32 connections", target: musts[1],
				ours: operations(metadata, 1000, 1000, 2*n), theirs: puts(1000, 32, 2*n)},
			{id: many + "o", what: "1000 clients on 32 connections store offsets" + on, beside: "etcd put", must: musts[1], target: targets[1],
				ours: operations(offsets, 1000, 32, 4*n), theirs: puts(1000, 32, 2*n)},
		},
	}
}

func failoverStage(id, beside string, target float64, theirs starter) stage {
	j := job{kind: failover, clients: 1}
	return stage{
		name: "failover beside " + beside, ours: galgoNodes(3), theirs: theirs,
		rows: []row{{id: id, what: "longest gap of one writer when its leader is killed, three nodes", beside: beside, must: 1, target: target, less: true,
			ours: j, theirs: []job{j}}},
	}
}

func recoveryStage() stage {
	ours := job{kind: recovery, clients: 1, inFlight: 4, batch: 1000, count: 1_000_000}
	theirs := ways(ours, "fast")
	return stage{
		name: "recovery", ours: galgoNodes(1), theirs: natsNodes(1, false),
		rows: []row{{id: "F2", what: "from SIGKILL with 1 M messages to the first right answer, one node", beside: "NATS", must: 1, target: 0.5, less: true,
			ours: ours, theirs: theirs}},
	}
}

func growingStage() stage {
	j := sends(1, 4, 1000, 800_000, false)
	return stage{
		name: "a growing file", ours: galgoNodes(1), theirs: startDisk, bare: bareNodes(1, true), cappedByBare: true, warm: sends(1, 4, 1000, 700_000, false),
		rows: []row{{id: "D1", what: "the load of P2", beside: "the slower of the bare program and synced writes into a growing file", must: 0.85, target: 0.95,
			ours: j, theirs: []job{j}}},
	}
}

func steadyStage() stage {
	j := sends(1, 4, 1000, 2_000_000, false) // several checkpoints: each frees the files of dropped segments
	j.kind = steady
	return stage{
		name: "steady state", ours: galgoNodes(1, "GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=100ms"), theirs: startDisk, bare: bareNodes(1, true), cappedByBare: true,
		rows: []row{{id: "D2", what: "the load of P2 while retention removes segments", beside: "the slower of the bare program and synced writes into a written file", must: 0.8, target: 0.95,
			ours: j, theirs: []job{j}}},
	}
}

// steadySegments is how many segments a topic keeps in the steady state.
const steadySegments = 8

// steadySegment returns the size of those segments, chosen so that a job replaces all of them three times.
func steadySegment(j job) int64 {
	mib := int64(j.count) * messageSize / (3 * steadySegments) >> 20
	return min(max(mib<<20, galgo.SegmentSizeMin), galgo.SegmentSizeMax)
}

// iggyStage compares galgo, with the given durability, with Apache Iggy. Both run the same jobs, after a twentieth of
// the first one to warm up.
func iggyStage(name, durability string, rows ...row) stage {
	for i := range rows {
		rows[i].theirs = []job{rows[i].ours}
	}
	warm := rows[0].ours.scaled(0.05)
	warm.kind = publish
	return stage{
		name: name + " beside Iggy", ours: galgoForIggyBench(durability), theirs: startIggy,
		warm: warm, warmed: warm, needs: []string{iggyServer, iggyBench}, rows: rows,
	}
}

func iggyBulk(producers, consumers string, clients, count int) stage {
	send := sends(clients, 1, 1000, count, true)
	poll := send
	poll.kind = consume
	who := "1 client"
	if clients > 1 {
		who = fmt.Sprint(clients, " clients")
	}
	return iggyStage("batches of "+who, "memory",
		row{id: producers, what: "publish 1000 bytes in batches of 1000, " + who + ", no sync", beside: "Iggy", must: 1, target: 1.5, ours: send},
		row{id: consumers, what: fmt.Sprintf("poll %g GB just written in batches of 1000, %s", float64(count)*iggyMessageSize/1e9, who), beside: "Iggy", must: 2, target: 3, ours: poll})
}

func iggySingle() stage {
	return iggyStage("single messages", "memory",
		row{id: "R3", what: "8 clients, one message each at a time, no sync", beside: "Iggy", must: 1.2, target: 2, ours: single(8, 64_000, true)})
}

func iggyHalfLoad() stage {
	j := sends(1, 1, 1000, 400_000, false)
	j.kind = halfLoad
	return iggyStage("half load", "fsync",
		row{id: "R6", what: "p99 of one producer of batches at half of what galgo reaches", beside: "Iggy without a sync, galgo with", must: 1, target: 0.5, less: true, ours: j})
}
