//go:build linux

package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	shopUsers       = 200
	clicksPerRound  = 4000
	ordersPerRound  = 20
	shopRepartition = "shop-by-user-repartition"
)

var shopInputs = []string{"clicks", "users", "orders", "payments"}

// shopStores are the compacted stores of Shop.java.
var shopStores = []struct {
	name, topic string
	keys        int
}{
	{"counts", "shop-counts-changelog", shopUsers},
	{"windows", "shop-windows-changelog", 2 * shopUsers},
	{"users", "shop-users-changelog", shopUsers},
	{"regions", "regions", shopUsers},
}

// shop feeds the Streams application of Shop.java, and knows the output that it must have.
type shop struct {
	*programRun
	hour           time.Time // the first of the two windows
	rounds         int
	region         string // of all users
	totals, hourly map[string]int
	paid           []string
}

// runStreams restarts a Streams application without its state, kills a node and an instance, and resets it.
func runStreams(p *programRun) {
	s := &shop{programRun: p, hour: time.Now().Truncate(time.Hour).Add(-2 * time.Hour), totals: map[string]int{}, hourly: map[string]int{}}
	for _, topic := range []string{"clicks", "orders", "payments", "paid"} {
		p.galgo.create(topic, 2)
	}
	for _, topic := range []string{"users", "regions", "totals", "hourly"} {
		p.galgo.create(topic, 2, append([]string{"cleanup.policy=compact"}, compactSoon...)...)
	}
	s.moveUsers()
	first := s.startInstance("first")
	for _, rounds := range []int{2, 20} {
		for s.rounds < rounds {
			s.round()
			s.awaitCompaction()
		}
		first = s.restore(first)
	}

	purged, err := p.galgo.ends(shopRepartition)
	p.check(err)
	s.sendClicks()
	killed := p.killCoordinator()
	s.round()
	p.startNodes(killed)
	p.report("exact counts and joins after a node was killed")

	second := s.startInstance("second")
	second.await("the second instance has a standby", "\nstandby ")
	s.round()
	first.kill()
	s.round()
	p.report("exact counts and joins after an instance with a standby was killed")

	s.awaitPurge(purged)
	second.stop()
	s.reset()
}

func (s *shop) startInstance(name string) *process {
	properties := s.write(name+".properties", append(prefixed("topic.", compactSoon),
		"application.id=shop", "bootstrap.servers="+s.galgo.bootstrap, "state.dir="+filepath.Join(s.dir, name),
		"statestore.cache.max.bytes=0", // so that each update is in the changelog
		"num.standby.replicas=1", "commit.interval.ms=100", "repartition.purge.interval.ms=100",
		"session.timeout.ms=6000", "heartbeat.interval.ms=500")...)
	return s.serve(name, s.command(s.java("Shop", properties)...))
}

func shopUser(i int) string { return fmt.Sprint("user-", i%shopUsers) }

// moveUsers updates the global table. No instance may run, because a join does not wait for such updates.
func (s *shop) moveUsers() {
	var records []*kgo.Record
	for i := range 50 * shopUsers {
		s.region = fmt.Sprintf("region-%d-%d", s.rounds, i/shopUsers)
		records = append(records, keyed("regions", shopUser(i), s.region))
	}
	s.galgo.send(records...)
}

func (s *shop) sendClicks() {
	var records []*kgo.Record
	for i := range clicksPerRound {
		r := keyed("clicks", strconv.Itoa(i), shopUser(i))
		r.Timestamp = s.hour.Add(time.Duration(i/shopUsers%2) * time.Hour)
		s.totals[shopUser(i)]++
		s.hourly[fmt.Sprint(shopUser(i), "@", r.Timestamp.UnixMilli())]++
		records = append(records, r)
	}
	s.galgo.send(records...)
}

// round sends to all inputs, and waits until the output is exact and committed. Streams repeats what it has not
// committed, so only then may an instance be killed.
//
// Its orders are joined before the users change, so that after a restart they meet the restored table.
func (s *shop) round() {
	isDeleted := func(user, round int) bool { return round < 0 || user%10 == round%10 }
	var records []*kgo.Record
	for i := range ordersPerRound {
		order, version := fmt.Sprintf("order-%d-%d", s.rounds, i), fmt.Sprint("version-", s.rounds-1)
		if isDeleted(i, s.rounds-1) {
			version = "null"
		}
		records = append(records, keyed("orders", order, shopUser(i)), keyed("payments", order, order))
		s.paid = append(s.paid, strings.Join([]string{shopUser(i), order, version, s.region}, " "))
	}
	s.galgo.send(records...)
	s.sendClicks()
	s.galgo.awaitValues("paid", s.paid)

	records = nil
	for i := range shopUsers {
		r := keyed("users", shopUser(i), fmt.Sprint("version-", s.rounds))
		if isDeleted(i, s.rounds) {
			r.Value = nil
		}
		records = append(records, r)
	}
	s.galgo.send(records...)
	s.awaitCounts("totals", s.totals)
	s.awaitCounts("hourly", s.hourly)
	internal, err := s.galgo.topics("shop-")
	s.check(err)
	repartitions := slices.DeleteFunc(internal, func(topic string) bool { return !strings.HasSuffix(topic, "-repartition") })
	s.galgo.awaitCommits("shop", slices.Concat(shopInputs, repartitions)...)
	s.rounds++
}

func (s *shop) awaitCounts(topic string, want map[string]int) {
	s.eventually(topic+" has the exact counts", func() error {
		records, _, err := s.galgo.read(topic)
		return cmp.Or(err, sameLines(entries(latest(records)), entries(want)))
	})
}

// entries returns a sorted KEY=VALUE for each entry of a map.
func entries[V any](m map[string]V) (lines []string) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		lines = append(lines, fmt.Sprint(key, "=", m[key]))
	}
	return lines
}

// awaitCompaction returns how many records were ever written for each store.
func (s *shop) awaitCompaction() map[string]int64 {
	written := map[string]int64{}
	for _, store := range shopStores {
		_, written[store.name] = s.galgo.awaitCompaction(store.topic)
	}
	return written
}

// restore restarts the first instance without its state. It must restore one record for each key.
func (s *shop) restore(instance *process) *process {
	instance.stop()
	s.check(os.RemoveAll(filepath.Join(s.dir, "first")))
	s.moveUsers()
	rounds, written := s.rounds, s.awaitCompaction()
	instance = s.startInstance("first")
	s.round()
	restored, longest := map[string]int{}, map[string]int{}
	for line := range strings.Lines(instance.output()) {
		var store string
		var records, ms int
		if _, err := fmt.Sscanf(line, "restored %s %d %d", &store, &records, &ms); err == nil {
			restored[store], longest[store] = restored[store]+records, max(longest[store], ms)
		}
	}
	for _, store := range shopStores {
		if restored[store.name] != store.keys {
			s.failf("the store %s has %d keys, but restored %d records", store.name, store.keys, restored[store.name])
		}
		s.report("after %d rounds, %s restored %d of %d records ever written, in %d ms", rounds, store.name, store.keys, written[store.name], longest[store.name])
	}
	return instance
}

// awaitPurge waits until the repartition topic starts at or after some offsets that were committed earlier.
func (s *shop) awaitPurge(committed kadm.ListedOffsets) {
	s.eventually("the start of the repartition topic follows the commits", func() error {
		starts, err := s.galgo.admin.ListStartOffsets(s.ctx, shopRepartition)
		for partition, want := range committed[shopRepartition] {
			if start, _ := starts.Lookup(shopRepartition, partition); start.Offset < want.Offset {
				return cmp.Or(err, fmt.Errorf("partition %d starts at %d, want at least %d", partition, start.Offset, want.Offset))
			}
		}
		return err
	})
}

func (s *shop) reset() {
	s.eventually("the group is empty", func() error {
		groups, err := s.galgo.admin.DescribeGroups(s.ctx, "shop")
		if state := groups["shop"].State; err == nil && state != "Empty" {
			err = fmt.Errorf("its state is %s", state)
		}
		return err
	})
	s.execute("reset", s.command(s.java("org.apache.kafka.tools.StreamsResetter",
		"--bootstrap-server", s.galgo.bootstrap, "--application-id", "shop", "--input-topics", strings.Join(shopInputs, ","))...))
	starts, err := s.galgo.admin.ListStartOffsets(s.ctx, shopInputs...)
	s.check(err)
	s.check(s.galgo.hasCommitted("shop", starts))
	s.eventually("the internal topics are deleted", func() error {
		left, err := s.galgo.topics("shop-")
		return cmp.Or(err, sameLines(left, nil))
	})
	s.report("the repartition topic was purged; the reset tool has reset the inputs and deleted the internal topics")
}
