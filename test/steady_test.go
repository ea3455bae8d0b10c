//go:build linux

package test

import (
	"cmp"
	"context"
	endian "encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/testutil/subprocess"
)

const (
	steadyPeriods = 12
	steadyRate    = 5000 // records a second
	steadyKeys    = 50_000
)

// steadyFigures are the highest values of one period, of any node.
type steadyFigures struct{ memoryMiB, files, diskMiB, p99 float64 }

// BenchmarkSteadyLoad runs three nodes for two hours, or for TEST_STEADY_FOR. Four fifths of the records go to a topic with
// retention, and the others to a compacted one. A group reads both, and one of its two members is replaced in each period.
// It fails if a record is not read, or if the last third of the run needs more than the second.
func BenchmarkSteadyLoad(b *testing.B) {
	span, err := time.ParseDuration(cmp.Or(os.Getenv("TEST_STEADY_FOR"), "2h"))
	check(b, err)
	for b.Loop() {
		all := runSteadyLoad(b, span/steadyPeriods)
		level := func(unit string, tolerance float64, of func(steadyFigures) float64) {
			median := func(periods []steadyFigures) float64 {
				return of(slices.SortedFunc(slices.Values(periods), func(x, y steadyFigures) int { return cmp.Compare(of(x), of(y)) })[len(periods)/2])
			}
			second, last := median(all[steadyPeriods/3:2*steadyPeriods/3]), median(all[2*steadyPeriods/3:])
			if b.ReportMetric(last, unit); last > tolerance*second {
				b.Errorf("%s has risen from %.1f to %.1f", unit, second, last)
			}
		}
		level("MiB", 1.1, func(f steadyFigures) float64 { return f.memoryMiB })
		level("files", 1.1, func(f steadyFigures) float64 { return f.files })
		level("MiB-disk", 1.1, func(f steadyFigures) float64 { return f.diskMiB })
		level("ms-p99", 1.5, func(f steadyFigures) float64 { return f.p99 })
	}
	b.ReportMetric(0, "ns/op")
}

// steadyLoad is the clients of BenchmarkSteadyLoad. A value begins with its number, which also says when it was due.
type steadyLoad struct {
	b         *testing.B
	addresses []string
	began     time.Time

	mu     sync.Mutex
	isRead []bool // by number
	unread int    // of the topic with retention; compaction may remove the others first
	ages   []time.Duration
}

func runSteadyLoad(b *testing.B, period time.Duration) (all []steadyFigures) {
	count := int((steadyPeriods * period).Seconds()) * steadyRate
	l := &steadyLoad{b: b, isRead: make([]bool, count), unread: count - count/5}
	env := append(defaultLog, "GALGO_KAFKA_ENABLED=true", "GALGO_KAFKA_ANONYMOUS_USER=iggy", fmt.Sprintf("GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=%dms", period.Milliseconds()/10))
	for i := range 3 {
		l.addresses = append(l.addresses, freeAddress(b))
		_, port, _ := strings.Cut(l.addresses[i], ":")
		env = append(env, subprocess.MemberSetting(i, "PORTS_KAFKA")+port)
	}
	f := newFleet(b, 3, env...)
	for i, s := range f {
		s.env = append(s.env, "IGGY_KAFKA_ADDRESS="+l.addresses[i])
	}
	f.start()
	admin, ms := kadm.NewClient(l.dial()), func(d time.Duration) *string { return new(fmt.Sprint(d.Milliseconds())) }
	_, err := admin.CreateTopic(b.Context(), 16, 3, map[string]*string{"retention.ms": ms(period), "segment.ms": ms(period / 4)}, "events")
	check(b, err)
	_, err = admin.CreateTopic(b.Context(), 4, 3, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": ms(period / 4)}, "state")
	check(b, err)

	l.began = time.Now()
	var producing sync.WaitGroup
	producer := l.dial()
	producing.Go(func() { l.produce(producer, count) })
	members := []func(){l.join(), l.join()}
	for i := range steadyPeriods {
		members[i%2]()
		members[i%2] = l.join()
		all = append(all, l.measure(f, time.Duration(i+1)*period))
		// A benchmark keeps only ten lines of its log.
		fmt.Printf("period %d: %.0f MiB of memory, %.0f files, %.0f MiB on disk, p99 of %.1f ms\n", i+1, all[i].memoryMiB, all[i].files, all[i].diskMiB, all[i].p99)
	}
	producing.Wait()
	until(b, "the group has read every record", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.unread == 0
	})
	members[0]()
	members[1]()
	return all
}

func (l *steadyLoad) dial(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(l.addresses...), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	check(l.b, err)
	l.b.Cleanup(c.Close)
	return c
}

func steadyDue(number int) time.Duration { return time.Duration(number) * (time.Second / steadyRate) }

func (l *steadyLoad) produce(c *kgo.Client, count int) {
	all := kgo.AbortingFirstErrPromise(c)
	for i := range count {
		time.Sleep(steadyDue(i) - time.Since(l.began))
		r := &kgo.Record{Topic: "events", Key: fmt.Append(nil, "user-", i/5%steadyKeys), Value: make([]byte, 330)}
		if endian.LittleEndian.PutUint64(r.Value, uint64(i)); i%5 == 0 {
			r.Topic = "state"
		}
		c.Produce(l.b.Context(), r, all.Promise())
	}
	if err := all.Err(); err != nil {
		l.b.Error(err)
	}
}

// join adds a member to the group. The pause of a rebalance is the clients' choice, so only the records that were due after
// a member's last assignment count for the latency.
func (l *steadyLoad) join() (leave func()) {
	var assigned time.Duration // guarded by l.mu
	c := l.dial(kgo.ConsumerGroup("steady"), kgo.ConsumeTopics("events", "state"), kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) {
		l.mu.Lock()
		defer l.mu.Unlock()
		assigned = time.Since(l.began)
	}))
	var polling sync.WaitGroup
	polling.Go(func() {
		for fetches := c.PollFetches(context.Background()); !fetches.IsClientClosed(); fetches = c.PollFetches(context.Background()) {
			now := time.Since(l.began)
			l.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) {
				number := int(endian.LittleEndian.Uint64(r.Value))
				if !l.isRead[number] && r.Topic == "events" {
					l.unread--
				}
				if l.isRead[number] = true; steadyDue(number) > assigned {
					l.ages = append(l.ages, now-steadyDue(number))
				}
			})
			l.mu.Unlock()
		}
	})
	return func() { c.Close(); polling.Wait() }
}

// measure samples the nodes once a second until the run has lasted for a time.
func (l *steadyLoad) measure(f fleet, until time.Duration) (most steadyFigures) {
	for ; time.Since(l.began) < until; time.Sleep(time.Second) {
		for _, s := range f {
			files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", s.cmd.Process.Pid))
			check(l.b, err)
			most.memoryMiB, most.files = max(most.memoryMiB, float64(s.procNumber("status", "VmRSS:")>>10)), max(most.files, float64(len(files)))
			most.diskMiB = max(most.diskMiB, float64(sizeOfTree(s.dir)>>20))
		}
	}
	l.mu.Lock()
	ages := l.ages
	l.ages = nil
	l.mu.Unlock()
	if len(ages) == 0 {
		l.b.Fatal("the group has read nothing for a whole period")
	}
	slices.Sort(ages)
	most.p99 = ages[len(ages)*99/100].Seconds() * 1000
	return most
}

// sizeOfTree leaves out the files that disappear meanwhile.
func sizeOfTree(dir string) (bytes int64) {
	filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}
