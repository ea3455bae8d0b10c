package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A copying has the topics of a Kafka broker copied into a node of galgo.
type copying struct {
	source, target *cluster
	copier         *process // that node, or MirrorMaker
}

// A copyLoad connects the clients of a row to a copy that has caught up.
type copyLoad func(context.Context, copying) (load, error)

// runMirrorRows keeps one source for all rows and contenders.
func (b *bench) runMirrorRows(ctx context.Context, rows []row) error {
	if len(rows) == 0 {
		return nil
	}
	source, err := startCluster(ctx, &b.options, 1, kafkaStarter(""))
	if err != nil {
		return err
	}
	for _, r := range rows {
		source.closeClients()
		if err = errors.Join(err, source.deleteTopics(ctx), b.runMirrorRow(ctx, r, source)); ctx.Err() != nil {
			break
		}
	}
	return errors.Join(err, source.stop())
}

// runMirrorRow runs the contenders one after the other, because each would also copy the turns of the others. galgo is the
// last, and so begins with the largest backlog.
func (b *bench) runMirrorRow(ctx context.Context, r row, source *cluster) (failures error) {
	open, err := r.atSource(ctx, source)
	if err != nil {
		return fmt.Errorf("%s: %w%s", r.name, err, source.logs())
	}
	res := result{row: r, nodes: 1, limitedDisk: b.limitDisk}
	for _, c := range slices.Backward(b.contenders(mirrorProtocol, 1)) {
		r.open = func(ctx context.Context, target *cluster) (load, error) {
			began, m := time.Now(), copying{source: source, target: target}
			if err := m.start(ctx, c.jvm); err != nil {
				return load{}, err
			}
			fmt.Fprintf(b.talk, "%s/1, %s: the start and the first copy took %v and %d MiB\n", r.name, c.name, time.Since(began).Round(time.Second), m.copier.peak()>>20)
			l, err := open(ctx, m)
			return m.withSourceAsClient(l), err
		}
		alone := bench{options: b.options, talk: b.talk}
		failures = errors.Join(failures, alone.runRows(ctx, []row{r}, []*contender{c}), ctx.Err())
		for _, own := range alone.results {
			res.sides = append(own.sides, res.sides...)
		}
	}
	if failures == nil {
		b.results = append(b.results, res)
	}
	return failures
}

// withSourceAsClient keeps the source from counting as another program on the machine.
func (m copying) withSourceAsClient(l load) load {
	return load{prepare: l.prepare, verify: m.await, run: func(ctx context.Context, d time.Duration) (outcome, error) {
		before := m.source.cpu()
		o, err := l.run(ctx, d)
		o.clientCPU = m.source.cpu() - before
		return o, err
	}}
}

// mirrorMakerSettings keep the names of the topics, fit clusters of one node, and let the worker outlast being frozen. Each
// target has its own name, because the source keeps a group for it.
const mirrorMakerSettings = `clusters=source,%[1]s
%[1]s.bootstrap.servers=%[2]s
source.bootstrap.servers=%[3]s
source->%[1]s.enabled=true
topics=%[4]s
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
source.session.timeout.ms=60000
%[1]s.session.timeout.ms=60000
`

// start returns when the copy has caught up.
func (m *copying) start(ctx context.Context, mirrorMaker bool) (err error) {
	var names []string
	for _, t := range m.source.topics {
		names = append(names, t.name)
	}
	c, from, topics := m.target, m.source.addresses[0], strings.Join(names, ",")
	if c.admin, err = c.kgoClient(); err != nil {
		return err
	}
	if mirrorMaker { // with the heap of connect-mirror-maker.sh
		file, jars := filepath.Join(c.data, "mirrormaker.properties"), options{kafka: c.mirrorMaker}
		if err = os.WriteFile(file, fmt.Appendf(nil, mirrorMakerSettings, filepath.Base(c.data), c.addresses[0], from, topics), 0o600); err == nil {
			err = c.launch(nil, "java", jars.javaArguments("-Xms256M", "-Xmx2G", "org.apache.kafka.connect.mirror.MirrorMaker", file)...)
		}
	} else if err = c.servers[0].awaitPort(ctx, c.commands); err == nil {
		env := []string{"GALGO_ADDRESS=" + c.commands, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}
		_, _, err = tool(ctx, env, c.galgo, "mirror", "create", "bench", "--from", from, "--topics", topics)
	}
	if m.copier = c.servers[len(c.servers)-1]; err != nil {
		return err
	}
	return m.await(ctx)
}

// await waits until the target has as many records as the source has acknowledged.
func (m copying) await(ctx context.Context) error {
	for _, t := range m.source.topics {
		for err := t.verifyAt(ctx, m.target); err != nil; err = t.verifyAt(ctx, m.target) {
			if m.copier.peak() == 0 || pause(ctx, 20*time.Millisecond+time.Duration(t.partitions)*100*time.Microsecond) != nil {
				return fmt.Errorf("the copy has not caught up: %w", err)
			}
		}
	}
	return nil
}

// narrowBacklog has half a million records for each second of -duration.
func narrowBacklog(ctx context.Context, source *cluster) (copyLoad, error) {
	f := plainProducer
	return backlogAt(ctx, source, f, 1, int(500_000*source.duration.Seconds())/(f.spread*f.batch))
}

// wideBacklog has a batch of 16 KiB in each partition.
func wideBacklog(ctx context.Context, source *cluster) (copyLoad, error) {
	const topics = 10
	f := fleet{partitions: source.partitions / topics, batch: 48, spread: 10, inFlight: 5}
	return backlogAt(ctx, source, f, topics, f.partitions/f.spread)
}

// backlogAt freezes the copier while each topic gets some requests. So it stays warm and connected.
func backlogAt(ctx context.Context, source *cluster, f fleet, topics, requests int) (copyLoad, error) {
	var sends []task
	for range topics {
		producers, err := f.connect(ctx, source)
		if err != nil {
			return nil, err
		}
		sends = append(sends, func(ctx context.Context, o *outcome) error { return producers[0].while(times(requests))(ctx, o) })
	}
	return func(_ context.Context, m copying) (load, error) {
		var sent outcome
		return load{
			prepare: func(ctx context.Context) (err error) {
				if err = m.copier.cmd.Process.Signal(syscall.SIGSTOP); err == nil {
					sent, err = source.together(ctx, sends)
				}
				return errors.Join(err, source.awaitIdle(ctx, time.Second))
			},
			run: func(ctx context.Context, _ time.Duration) (outcome, error) {
				began := time.Now()
				err := errors.Join(m.copier.cmd.Process.Signal(syscall.SIGCONT), m.await(ctx))
				sent.took = time.Since(began)
				return sent, err
			},
		}, nil
	}, nil
}

// atSource sends to the source with the client's usual linger, and reads the copy.
func (p paced) atSource(ctx context.Context, source *cluster) (copyLoad, error) {
	t, err := source.createTopic(ctx, 16)
	if err != nil {
		return nil, err
	}
	producer, err := source.kgoClient(kgo.DefaultProduceTopic(t.name))
	if err != nil {
		return nil, err
	}
	source.clients = append(source.clients, closerFunc(sync.OnceFunc(producer.Close)))
	return func(ctx context.Context, m copying) (load, error) {
		ends, err := kadm.NewClient(m.target.admin).ListEndOffsets(ctx, t.name)
		if err != nil {
			return load{}, err
		}
		consumer, err := m.target.kgoClient(kgo.ConsumePartitions(ends.KOffsets()))
		if err != nil {
			return load{}, err
		}
		m.target.clients = append(m.target.clients, closerFunc(sync.OnceFunc(consumer.Close)))
		return load{run: func(ctx context.Context, d time.Duration) (outcome, error) {
			return p.run(ctx, t, producer, consumer, d)
		}}, nil
	}, nil
}
