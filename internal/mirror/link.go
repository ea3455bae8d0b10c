package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
)

// link is the connection of a mirror to its source, with the settings from which it was made. It is safe for concurrent use.
type link struct {
	*Options
	mirror      *mirrors.Mirror
	settings    adminapi.MirrorSettings
	credentials adminapi.MirrorCredentials
	source      source.Cluster
}

// settingsOf cannot fail, because only this package writes the settings.
func settingsOf(m *mirrors.Mirror) (s adminapi.MirrorSettings) {
	_ = json.Unmarshal([]byte(m.Settings), &s)
	return s
}

func encodeJSON(plainData any) []byte {
	b, _ := json.Marshal(plainData)
	return b
}

func (o *Options) seal(c adminapi.MirrorCredentials) (string, error) {
	if c == (adminapi.MirrorCredentials{}) {
		return "", nil
	}
	return o.Sealer.Seal(encodeJSON(c))
}

func (o *Options) credentialsOf(m *mirrors.Mirror) (c adminapi.MirrorCredentials, outdated bool, _ error) {
	if m.Sealed == "" {
		return c, false, nil
	}
	plain, outdated, err := o.Sealer.Open(m.Sealed)
	if err == nil && json.Unmarshal(plain, &c) != nil { // That error would quote them.
		err = errors.New("the stored credentials are not valid; give them again with galgo mirror update")
	}
	return c, outdated, err
}

type purpose int

const (
	toRead purpose = iota
	toPromote
)

// connect makes no request. The caller closes the source.
func (o *Options) connect(m *mirrors.Mirror, purpose purpose) (_ *link, err error) {
	l := &link{Options: o, mirror: m, settings: settingsOf(m)}
	if l.credentials, _, err = o.credentialsOf(m); err == nil {
		l.source, err = o.Open(source.Config{Brokers: l.settings.Brokers, Security: l.settings.Security, Credentials: l.credentials, Thorough: purpose == toPromote})
	}
	if err != nil {
		return nil, invalid("%v", err)
	}
	return l, nil
}

func (l *link) change(ctx context.Context, c mirrors.Change) error {
	return l.propose(ctx, l.mirror.ID, c)
}

// describe returns the topics of the source, and says of each given one whether it exists.
func (l *link) describe(ctx context.Context, known []*mirrors.Topic) (sourceTopics, error) {
	d, err := source.DescribeAs(ctx, l.source, l.mirror.ClusterID, namesOf(known))
	return d.Topics, err
}

// sourceTopics is sorted by name.
type sourceTopics []source.Topic

func (all sourceTopics) named(name string) *source.Topic {
	if i, found := slices.BinarySearchFunc(all, name, func(t source.Topic, name string) int { return strings.Compare(t.Name, name) }); found {
		return &all[i]
	}
	return nil
}

func appendPartitions(list []source.Partition, t *source.Topic) []source.Partition {
	for i := range t.Leaders {
		list = append(list, source.Partition{Topic: t.Name, TopicID: t.ID, Index: int32(i)})
	}
	return list
}

// offsets fails unless it has one for each partition.
func (l *link) offsets(ctx context.Context, of []source.Partition, bound source.Bound) ([]uint64, error) {
	if len(of) == 0 {
		return nil, nil
	}
	results, err := l.source.Offsets(ctx, of, bound)
	values := make([]uint64, len(results))
	for i, r := range results {
		if values[i] = r.Value; r.Err != nil {
			return nil, fmt.Errorf("%s: %w", partitionName(of[i].Topic, of[i].Index), r.Err)
		}
	}
	return values, err
}

// ends is offsets for the high watermarks.
func (l *link) ends(ctx context.Context, of []source.Partition, op uint64) (ends []source.End, err error) {
	if !l.mirror.IsGalgo || len(of) == 0 {
		values, err := l.offsets(ctx, of, source.HighWatermark)
		for _, v := range values {
			ends = append(ends, source.End{Offset: source.Offset{Value: v}})
		}
		return ends, err
	}
	ends, err = l.source.Ends(ctx, of, op)
	if i := slices.IndexFunc(ends, func(e source.End) bool { return e.Err != nil }); i >= 0 {
		return nil, fmt.Errorf("%s: %w", partitionName(of[i].Topic, of[i].Index), ends[i].Err)
	}
	return ends, err
}

// topicsIn returns the selected topics of a mirror that are in one of the phases, by name.
func topicsIn(view *metadata.View, mirror uint64, only selection, phases ...mirrors.Phase) (topics []*mirrors.Topic) {
	for t := range view.Mirrors().Topics(mirror) {
		if slices.Contains(phases, t.Phase) && only.has(t.Name) {
			topics = append(topics, t)
		}
	}
	return topics
}

var allPhases = []mirrors.Phase{mirrors.Following, mirrors.Closing, mirrors.Open}

func namesOf(topics []*mirrors.Topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}

// mirrored is a partition on both sides.
type mirrored struct {
	there source.Partition
	here  *metadata.Partition
}

func (p mirrored) String() string { return partitionName(p.there.Topic, p.there.Index) }

// native converts an offset that Kafka's clients see.
func (p mirrored) native(offset uint64) uint64 { return offset - min(offset, p.here.EpochBase()) }

func partitionName(topic string, index int32) string {
	return fmt.Sprintf("partition %d of %s", index, topic)
}

func partitionsOf(view *metadata.View, topics ...*mirrors.Topic) (list []mirrored) {
	for _, t := range topics {
		if local, exists := view.TopicOfMirror(t); exists {
			for p := range view.Partitions(local) {
				list = append(list, mirrored{source.Partition{Topic: t.Name, TopicID: t.SourceID, Index: int32(p.ID)}, p})
			}
		}
	}
	return list
}

func atSource(list []mirrored) []source.Partition {
	there := make([]source.Partition, len(list))
	for i, p := range list {
		there[i] = p.there
	}
	return there
}
