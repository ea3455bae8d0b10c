//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/client"
)

// switchOver runs applications at a source, and after the promotion of its mirror in galgo. It judges by what they have seen.
type switchOver struct {
	*programRun
	source      *kafkaClient
	writers     writers
	stopWriters func(giveUp bool)
	readers     map[string]*reader // by group
	streams     *process
	// What the source has acknowledged between these times may be missing. They are zero if nothing may.
	completeAt, lostAt time.Time
}

// ownPositions stands for the reader without a group.
const ownPositions = ""

func runMirrorOfKafka(p *programRun) {
	source, nodes := p.startKafkaCluster()
	s := startSwitchOver(p, source)
	s.killNodes(func(round int, meanwhile func()) {
		n := nodes[round%len(nodes)]
		n.kill()
		meanwhile()
		n.launch()
		n.awaitStart()
		source.awaitReplicas()
	})
	s.promote()
	s.goOn()
}

func runMirrorOfGalgo(p *programRun) {
	s, _ := startStandby(p)
	s.promote()
	s.goOn()
}

// runMirrorOfIdleLoss loses a source that has been copied completely. Streams keeps its local state.
func runMirrorOfIdleLoss(p *programRun) {
	s, source := startStandby(p)
	s.streams.stop()
	s.stopClients()
	want := s.readSource()
	p.awaitComplete()
	source.end()
	p.mirror("promote", "--lost", "--partial-transactions", "--yes")
	s.checkCopies(want)
	s.goOn()
}

// runMirrorOfBusyLoss freezes the standby node by node before the loss, so that its partitions end at different times.
func runMirrorOfBusyLoss(p *programRun) {
	s, source := startStandby(p)
	for _, n := range p.cluster.nodes {
		p.check(n.cmd.Process.Signal(syscall.SIGSTOP))
		s.source.awaitOutput("orders", 50)
	}
	s.readers[ownPositions].awaitBeyondEnds(s.source, "orders")
	source.end()
	s.streams.kill()
	s.stopWriters(true)
	for _, r := range s.readers {
		r.stop(true)
	}
	for _, n := range p.cluster.nodes {
		p.check(n.cmd.Process.Signal(syscall.SIGCONT))
	}
	s.lostAt = time.Now()
	s.completeAt = p.awaitMirror("the mirror misses its source", func(m client.Mirror) bool { return m.State == client.MirrorWaiting }).CompleteAt
	output := p.mirror("promote", "--lost", "--partial-transactions", "--dry-run") + p.mirror("promote", "--lost", "--yes")
	for _, want := range []string{"leave out --partial-transactions", "took after " + s.completeAt.Format(time.RFC3339), " copied offsets of "} {
		if !strings.Contains(output, want) {
			p.failf("promote has not printed %q:\n%s", want, output)
		}
	}
	p.report("promote %s", regexp.MustCompile("hides [^;]*").FindString(output))
	p.check(os.RemoveAll(filepath.Join(s.dir, "state")))
	ends, err := p.galgo.ends("orders")
	p.check(err)
	for i, end := range ends["orders"] {
		if at := s.readers[ownPositions].positions["orders"][i].EpochOffset().Offset; at <= end.Offset {
			p.failf("the position %d in partition %d is not beyond the copy, which ends at %d", at, i, end.Offset)
		}
	}
	p.report("the copy was complete as of %.1f s before the loss", s.lostAt.Sub(s.completeAt).Seconds())
	s.goOn()
}

// startStandby mirrors another galgo cluster through kills.
func startStandby(p *programRun) (*switchOver, *cluster) {
	source := p.site("source")
	source.startSite(3)
	s := startSwitchOver(p, source.galgo)
	s.killNodes(func(round int, meanwhile func()) {
		n := source.cluster.nodes[round%len(source.cluster.nodes)]
		n.kill()
		meanwhile()
		source.startNodes(n)
		source.galgo.awaitReplicas()
	})
	return s, source.cluster
}

// startSwitchOver creates the mirror once the source has a history with holes.
func startSwitchOver(p *programRun, source *kafkaClient) *switchOver {
	p.startSite(3)
	s := &switchOver{programRun: p, source: source, writers: writers{acknowledged: map[*kgo.Record]time.Time{}, undecided: map[string]bool{}}}
	source.create("orders", loadedPartitions, "retention.ms=-1")
	source.create("shop.customers", loadedPartitions, "cleanup.policy=compact", "segment.ms=5000", "min.cleanable.dirty.ratio=0.01")
	for _, topic := range []string{"payments", "words", "counts"} {
		source.create(topic, loadedPartitions)
	}
	s.startConsumers(source)
	s.stopWriters = s.writers.start(source)
	s.awaitWork(source)
	p.eventually("the source has compacted", func() error {
		records, written, err := source.read("shop.customers")
		if err == nil && int64(len(records)) >= written {
			err = fmt.Errorf("it has all %d records", written)
		}
		return err
	})
	p.mirror("create", "--from", source.bootstrap)
	return s
}

func (s *switchOver) startConsumers(at *kafkaClient) {
	s.readers = map[string]*reader{"billing": startReader(at, "billing", nil), ownPositions: startReader(at, ownPositions, s.readers[ownPositions])}
	s.streams = s.serve("count", s.command(s.java("Count", s.write("count.properties",
		"application.id=count", "bootstrap.servers="+at.bootstrap, "state.dir="+filepath.Join(s.dir, "state"), "processing.guarantee=exactly_once_v2",
		"topic.segment.ms=20000", "statestore.cache.max.bytes=0", "commit.interval.ms=2000", "transaction.timeout.ms=20000", "repartition.purge.interval.ms=5000",
		"session.timeout.ms=6000", "heartbeat.interval.ms=1000", "linger.ms=500"))...))
	s.streams.await("Streams runs", "to RUNNING")
}

func (s *switchOver) awaitWork(at *kafkaClient) {
	at.awaitOutput("counts", 100)
	at.awaitOutput("payments", 20)
}

// killNodes kills a node of galgo while one of the source is down. The mirror must become complete without the latter.
func (s *switchOver) killNodes(whileDown func(round int, meanwhile func())) {
	round := 0
	for began := time.Now(); round < 3 || time.Since(began) < *faultsFor; round++ {
		whileDown(round, func() {
			s.restartNode()
			s.awaitWork(s.source)
			s.awaitComplete()
		})
	}
	s.awaitWork(s.source)
	s.awaitComplete()
	s.mirror("verify")
	s.report("%d nodes were killed on each side; verify finds no difference under load", round)
}

// stopClients leaves the consumers something to read.
func (s *switchOver) stopClients() {
	for _, r := range s.readers {
		r.stop(false)
	}
	s.source.awaitOutput("payments", 20)
	s.stopWriters(false)
}

// promote begins too early, and kills Streams, which is nearly always in a transaction.
func (s *switchOver) promote() {
	command := s.startMirrorCommand("promote")
	command.await("promote waits for the producers", "producers still write")
	s.streams.kill()
	s.stopClients()
	began := time.Now()
	command.wait()
	s.report("promoted %.0f s after the last send", time.Since(began).Seconds())
	s.checkCopies(s.readSource())
}

func (s *switchOver) readSource() map[string][]string {
	all := map[string][]string{}
	for _, topic := range slices.Concat(producedTopics, []string{"counts", countStore + "-changelog"}) {
		all[topic] = s.source.records(topic)
	}
	return all
}

func (s *switchOver) checkCopies(want map[string][]string) {
	for topic, lines := range want {
		s.checkCopy(topic, lines)
	}
}

// goOn starts the consumers first, so that they meet the partitions before the first send.
func (s *switchOver) goOn() {
	earlier := s.readers
	s.startConsumers(s.galgo)
	stop := s.writers.start(s.galgo)
	s.awaitWork(s.galgo)
	stop(false)
	s.judgeRecords()
	s.judgeTransactions()
	for group, r := range s.readers {
		s.judgeReader(group, earlier[group], r)
	}
	s.judgeCounts()
	s.mirror("delete")
}

func (s *switchOver) isExact() bool { return s.lostAt.IsZero() }

// judgeRecords compares the topics with what the producers were told at both clusters.
func (s *switchOver) judgeRecords() {
	stored, newest, lost := map[string]*kgo.Record{}, map[string]int64{}, 0
	for _, topic := range producedTopics {
		for _, r := range s.galgo.mustRead(topic) {
			if stored[lineOf(r)] = r; slices.Contains(compactedTopics, topic) {
				newest[string(r.Key)] = r.Offset
			}
		}
	}
	for r, at := range s.writers.acknowledged {
		switch line := lineOf(r); {
		case stored[line] != nil:
			delete(stored, line)
		case newest[string(r.Key)] > r.Offset:
		case at.After(s.completeAt) && at.Before(s.lostAt):
			lost++
		default:
			s.failf("%s was acknowledged at %v, and is missing", line, at)
		}
	}
	for line, r := range stored {
		if !s.writers.undecided[string(r.Value)] {
			s.failf("%s is visible, but was aborted or not acknowledged there", line)
		}
	}
	s.report("%d of %d acknowledged records are lost; none of %d aborted transactions is visible", lost, len(s.writers.acknowledged), s.writers.aborted)
}

func (s *switchOver) judgeTransactions() {
	sizes := map[string]int{}
	for _, r := range s.galgo.mustRead("payments") {
		sizes[strings.Split(string(r.Value), "-")[1]]++
	}
	for number, size := range sizes {
		if size != paymentsPerTransaction {
			s.failf("transaction %s has %d of its %d records", number, size, paymentsPerTransaction)
		}
	}
	s.report("all %d transactions are whole", len(sizes))
}

func (s *switchOver) judgeReader(group string, before, after *reader) {
	name := "the group " + group
	if group == ownPositions {
		name = "the consumer with its own positions"
	}
	stored := map[string]bool{}
	for _, topic := range consumedTopics {
		for _, r := range s.galgo.mustRead(topic) {
			stored[string(r.Value)] = true
		}
	}
	s.eventually(name+" has read everything", func() error {
		reads := after.snapshot()
		for value := range stored {
			if before.reads[value]+reads[value] == 0 {
				return fmt.Errorf("it lacks %s", value)
			}
		}
		return nil
	})
	after.stop(false)
	repeated := 0
	for value, times := range after.reads {
		at, committed := before.committed[value]
		mayRepeat := !s.isExact() && group != ownPositions && (!committed || at.After(s.completeAt))
		if !stored[value] || times > 1 || before.reads[value] > 0 && !mayRepeat {
			s.failf("%s has read %s %d times at the source, and %d times in galgo", name, value, before.reads[value], times)
		}
		repeated += min(before.reads[value], 1)
	}
	s.report("%s has read %d records at the source and %d in galgo, skipped none, and repeated %d", name, len(before.reads), len(after.reads), repeated)
}

// judgeCounts wants each count of each word once.
func (s *switchOver) judgeCounts() {
	words, want := s.galgo.mustRead("words"), map[string]int{}
	for _, r := range words {
		want[string(r.Value)]++
	}
	s.galgo.awaitCommits("count", "words")
	s.galgo.awaitCommits("count", countStore+"-repartition")
	counts := map[string]int{}
	for _, r := range s.galgo.mustRead("counts") {
		count, err := strconv.Atoi(string(r.Value))
		if s.check(err); count != counts[string(r.Key)]+1 {
			s.failf("%s follows the count %d", lineOf(r), counts[string(r.Key)])
		}
		counts[string(r.Key)] = count
	}
	for word, n := range want {
		if counts[word] != n {
			s.failf("%s occurs %d times, and its count is %d", word, n, counts[word])
		}
	}
	if len(counts) != len(want) {
		s.failf("%d different words are counted, and the input has %d", len(counts), len(want))
	}
	s.report("Streams has counted each of %d words once", len(words))
}
