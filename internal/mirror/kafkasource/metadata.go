package kafkasource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
)

const (
	metadataIDsFrom = 10
	// namedTopicsMax keeps a request with the longest names below galgo's 2 MiB. Beyond it, all topics are requested.
	namedTopicsMax = 7000
	// slowBrokerTimeout bounds how long one broker delays the description of the topics that the others know.
	slowBrokerTimeout = 3 * time.Second
)

// metadata is one response of one broker.
type metadata struct {
	from     broker
	cluster  string
	brokers  map[int32]broker
	topics   map[string]source.Topic
	internal map[string]bool
}

// metadataRequest asks for all topics if names is nil.
func metadataRequest(names []string) *kmsg.MetadataRequest {
	q := &kmsg.MetadataRequest{AllowAutoTopicCreation: false}
	if names != nil && len(names) <= namedTopicsMax {
		q.Topics = make([]kmsg.MetadataRequestTopic, len(names))
		for i := range names {
			q.Topics[i].Topic = &names[i]
		}
	}
	return q
}

func checkIdentity(b broker, r *kmsg.MetadataResponse) error {
	switch {
	case b.id != seedID && textOf(r.ClusterID) != b.cluster:
		return diagnose("belongs to the cluster %q instead of %q: set its advertised.listeners to an address at which galgo's nodes reach it", textOf(r.ClusterID), b.cluster)
	case r.Version < metadataIDsFrom:
		return diagnose("has no topic ids, without which a recreated topic would go unnoticed: upgrade it to Kafka 2.8 or Redpanda 25.2, or use MirrorMaker")
	case r.ErrorCode == 0 && len(r.Brokers) > 0 && r.ClusterID == nil: // as galgo responds without a login
		return diagnose("does not tell its cluster id: if it needs a login, give --client-config, or --source-user and --source-password-file")
	case r.ErrorCode != 0 || len(r.Brokers) == 0 || textOf(r.ClusterID) == "":
		return diagnose("does not know its cluster yet; if that lasts, see its log")
	}
	return nil
}

func (c *cluster) metadataFrom(ctx context.Context, b broker, names []string) (*metadata, error) {
	r, err := ask[*kmsg.MetadataResponse](ctx, c, b, metadataRequest(names))
	if err != nil {
		return nil, err
	}
	if err := checkIdentity(b, r); err != nil {
		return nil, c.explain(ctx, b, err)
	}
	m := &metadata{b, *r.ClusterID, map[int32]broker{}, make(map[string]source.Topic, len(r.Topics)), map[string]bool{}}
	for _, n := range r.Brokers {
		m.brokers[n.NodeID] = broker{net.JoinHostPort(n.Host, fmt.Sprint(n.Port)), n.NodeID, m.cluster}
	}
	for i := range r.Topics {
		t := m.convert(&r.Topics[i])
		if m.topics[t.Name] = t; r.Topics[i].IsInternal || t.Name == offsetsTopic {
			m.internal[t.Name] = true
		}
	}
	return m, nil
}

func (m *metadata) convert(r *kmsg.MetadataResponseTopic) source.Topic {
	t := source.Topic{Name: textOf(r.Topic)}
	if t.Err = refusal(r.ErrorCode, "Describe", "topic", t.Name); t.Err != nil {
		return t
	}
	if r.TopicID == t.ID {
		t.Err = fmt.Errorf("topic %q has no id at the source: raise inter.broker.protocol.version there to 2.8 or later", t.Name)
		return t
	}
	slices.SortFunc(r.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
	for i, p := range r.Partitions {
		if _, isLive := m.brokers[p.Leader]; !isLive {
			p.Leader = -1
		}
		if int(p.Partition) == i {
			t.Leaders = append(t.Leaders, source.Leader{Broker: p.Leader, Epoch: max(p.LeaderEpoch, -1)})
		}
	}
	if len(t.Leaders) < max(1, len(r.Partitions)) {
		return source.Topic{Name: t.Name, Err: fmt.Errorf("a partition of topic %q: %w", t.Name, errOmitted)}
	}
	t.ID = r.TopicID
	return t
}

func (c *cluster) metadata(ctx context.Context, names []string) (*metadata, error) {
	return c.metadataOfAny(ctx, c.candidates(true), names)
}

// metadataAgain prefers another broker than last time, because a deposed leader would confirm itself.
func (c *cluster) metadataAgain(ctx context.Context, last *metadata, names []string) (*metadata, error) {
	order := c.candidates(true)
	if len(order) > 1 && order[0].address == last.from.address && order[1].id != seedID {
		order[0], order[1] = order[1], order[0]
	}
	return c.metadataOfAny(ctx, order, names)
}

func (c *cluster) metadataOfAny(ctx context.Context, order []broker, names []string) (*metadata, error) {
	m, err := firstOf(ctx, c, order, func(ctx context.Context, b broker) (*metadata, error) { return c.metadataFrom(ctx, b, names) })
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	c.brokers = m.brokers
	c.mu.Unlock()
	c.dropIdle(func(b broker) bool { return b.id != seedID && m.brokers[b.id] != b })
	return m, nil
}

func (m *metadata) topic(name string) source.Topic {
	if t, ok := m.topics[name]; ok {
		return t
	}
	return source.Topic{Name: name, Err: fmt.Errorf("topic %q: %w", name, errOmitted)}
}

func isAbsent(t source.Topic) bool { return errors.Is(t.Err, kerr.UnknownTopicOrPartition) }

// leader fails unless the name still belongs to the topic with the partition's id.
func (m *metadata) leader(p source.Partition) (none source.Leader, _ error) {
	switch t := m.topic(p.Topic); {
	case t.Err != nil:
		return none, t.Err
	case t.ID != p.TopicID:
		return none, fmt.Errorf("topic %q has another id at the source: it seems to have been deleted and created again", p.Topic)
	case p.Index < 0 || int(p.Index) >= len(t.Leaders) || t.Leaders[p.Index].Broker < 0:
		return none, fmt.Errorf("a partition of topic %q has no leader at the source; if that lasts, check the health of its brokers", p.Topic)
	default:
		return t.Leaders[p.Index], nil
	}
}

// Describe implements source.Cluster.
func (c *cluster) Describe(ctx context.Context, known []string) (d source.Description, _ error) {
	began := time.Now()
	m, err := c.metadata(ctx, nil)
	if err != nil {
		return d, err
	}
	versions, err := ask[*kmsg.ApiVersionsResponse](ctx, c, m.from, &kmsg.ApiVersionsRequest{ClientSoftwareName: "galgo", ClientSoftwareVersion: "mirror"})
	if err != nil {
		return d, err
	}
	maps.DeleteFunc(m.topics, func(_ string, t source.Topic) bool { return isAbsent(t) })
	if c.security.Thorough || len(known) > 0 {
		if err := c.addNewer(ctx, m, time.Since(began)); err != nil {
			return d, err
		}
	}
	missing := slices.DeleteFunc(slices.Clone(known), func(name string) bool { _, ok := m.topics[name]; return ok })
	for names := range slices.Chunk(missing, namedTopicsMax) {
		c.addUnlessAbsent(ctx, m, names)
	}
	d = source.Description{ClusterID: m.cluster, IsGalgo: isGalgo(versions)}
	for _, name := range slices.Sorted(maps.Keys(m.topics)) {
		if !m.internal[name] {
			d.Topics = append(d.Topics, m.topics[name])
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.ends, func(p source.Partition, _ epochEnd) bool { return m.topics[p.Topic].ID != p.TopicID })
	return d, nil
}

// addNewer adds the topics and partitions that other brokers know already. A round that missed one could publish a commit
// without its output (M10). It asks all, because only the leader of a partition with records is sure to know it.
// took is the time that m has needed, which the others get too.
func (c *cluster) addNewer(ctx context.Context, m *metadata, took time.Duration) error {
	if !c.security.Thorough {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, took+slowBrokerTimeout)
		defer cancel()
	}
	others := slices.DeleteFunc(c.candidates(false), func(b broker) bool { return b.id == seedID || b == m.from })
	views, errs := onEach(others, func(b broker) (*metadata, error) { return c.metadataFrom(ctx, b, nil) })
	for i, view := range views {
		if errs[i] == nil {
			errs[i] = m.add(view)
		} else if !c.security.Thorough { // Topics must follow while a broker is down.
			errs[i] = nil
		}
	}
	return cmp.Or(errs...)
}

// add fails if a topic has two ids, because nothing says which is the newer.
func (m *metadata) add(other *metadata) error {
	for name, t := range other.topics {
		switch old, has := m.topics[name]; {
		case t.Err != nil || other.internal[name] || old.Err != nil:
		case has && old.ID != t.ID:
			return fmt.Errorf("%v and %v give topic %q different ids; if that lasts, check that both reach their controller", m.from, other.from, name)
		case len(old.Leaders) < len(t.Leaders):
			m.topics[name] = t
		}
	}
	return nil
}

// addUnlessAbsent believes that a topic is deleted only if all brokers say so (M7).
func (c *cluster) addUnlessAbsent(ctx context.Context, m *metadata, names []string) {
	ctx, cancel := context.WithTimeout(ctx, slowBrokerTimeout)
	defer cancel()
	views, errs := onEach(sortedBrokers(m.brokers), func(b broker) (*metadata, error) { return c.metadataFrom(ctx, b, names) })
	for _, name := range names {
		for i, view := range views {
			t := source.Topic{Name: name, Err: errs[i]}
			if view != nil {
				t = view.topic(name)
			}
			if _, has := m.topics[name]; t.Err == nil || !has && !isAbsent(t) {
				m.topics[name], m.internal[name] = t, t.Err == nil && view.internal[name]
			}
		}
	}
}

// isGalgo needs no permission and no topic. Kafka can switch group.version off, and the epoch of its features is an offset of
// its metadata log. Redpanda has no such feature.
func isGalgo(r *kmsg.ApiVersionsResponse) bool {
	return r.FinalizedFeaturesEpoch >= 0 && r.FinalizedFeaturesEpoch <= 1 && slices.ContainsFunc(r.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
		return f.Name == "group.version" && f.MinVersion == 1
	})
}

func textOf(nullable *string) string {
	if nullable == nil {
		return ""
	}
	return *nullable
}
