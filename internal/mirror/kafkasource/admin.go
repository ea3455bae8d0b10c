package kafkasource

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/gaps"
)

// Configs implements source.Cluster.
func (c *cluster) Configs(ctx context.Context, topics []string) ([]source.Configs, error) {
	all := make([]source.Configs, 0, len(topics))
	for names := range slices.Chunk(topics, namesMax) {
		var resources []kmsg.DescribeConfigsRequestResource
		found := map[string]source.Configs{}
		for _, name := range names {
			resources = append(resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
			found[name] = source.Configs{Err: fmt.Errorf("the configs of topic %q: %w", name, errOmitted)}
		}
		r, err := askAny[*kmsg.DescribeConfigsResponse](ctx, c, func() kmsg.Request {
			req := &kmsg.DescribeConfigsRequest{Resources: resources}
			req.UnknownTags.Set(gaps.Tag, nil) // A galgo source then adds the options that Kafka lacks.
			req.UnknownTags.Set(gaps.NativeTag, nil)
			return req
		})
		if err != nil {
			return nil, err
		}
		for _, resource := range r.Resources {
			found[resource.ResourceName] = configsOf(resource)
		}
		for _, name := range names {
			all = append(all, found[name])
		}
	}
	return all, nil
}

func configsOf(r kmsg.DescribeConfigsResponseResource) (c source.Configs) {
	if c.Err = refusal(r.ErrorCode, "DescribeConfigs", "topic", r.ResourceName); c.Err != nil {
		return c
	}
	c.Values = make(map[string]string, len(r.Configs))
	for _, config := range r.Configs {
		if config.Value == nil {
			continue
		}
		if c.Values[config.Name] = *config.Value; config.Source != kmsg.ConfigSourceDefaultConfig {
			c.Set = append(c.Set, config.Name)
		}
	}
	slices.Sort(c.Set)
	return c
}

// ACLs implements source.Cluster.
func (c *cluster) ACLs(ctx context.Context) ([]source.ACL, error) {
	all, _, err := c.listACLs(ctx, kmsg.ACLPermissionTypeAny, nil)
	return all, err
}

// Denials implements source.Cluster.
func (c *cluster) Denials(ctx context.Context, others []string) ([]source.ACL, source.Users, error) {
	return c.listACLs(ctx, kmsg.ACLPermissionTypeDeny, others)
}

func (c *cluster) listACLs(ctx context.Context, permission kmsg.ACLPermissionType, others []string) (all []source.ACL, users source.Users, _ error) {
	asked, _ := json.Marshal(others) // It is plain data.
	r, err := askAny[*kmsg.DescribeACLsResponse](ctx, c, func() kmsg.Request {
		req := &kmsg.DescribeACLsRequest{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: permission,
		}
		req.UnknownTags.Set(gaps.Tag, nil) // A galgo source then adds the ACLs on subjects.
		req.UnknownTags.Set(gaps.UsersTag, asked)
		return req
	})
	if err == nil && r.ErrorCode == kerr.SecurityDisabled.Code {
		err = source.ErrNoAuthorizer
	}
	if err != nil {
		return nil, nil, err
	}
	field, _ := gaps.UsersIn(&r.UnknownTags)
	_ = json.Unmarshal(field, &users) // Kafka tells none.
	for _, on := range r.Resources {
		for _, a := range on.ACLs {
			all = append(all, source.ACL{
				Principal: a.Principal, Host: a.Host, Name: on.ResourceName,
				Resource: int8(on.ResourceType), Pattern: int8(on.ResourcePatternType), Operation: int8(a.Operation), Permission: int8(a.PermissionType),
			})
		}
	}
	return all, users, refusal(r.ErrorCode, "Describe", "cluster", "")
}

// Sizes implements source.Cluster. It does not count tiered storage.
func (c *cluster) Sizes(ctx context.Context, of []source.Partition) ([]uint64, error) {
	parts := partsOf(of)
	m, err := c.metadata(ctx, topicsOf(parts))
	if err != nil {
		return nil, err
	}
	m.onLeaders(parts, func(b broker, led []*part) error { return c.readSizes(ctx, b, led) })
	sizes := make([]uint64, len(of))
	for i, p := range parts {
		if sizes[i] = p.value; p.err != nil {
			return nil, p.err
		}
	}
	return sizes, nil
}

func (c *cluster) readSizes(ctx context.Context, b broker, parts []*part) error {
	q := kmsg.NewPtrDescribeLogDirsRequest()
	for name, list := range byTopic(parts) {
		q.Topics = append(q.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: name, Partitions: indexesOf(list)})
	}
	r, err := ask[*kmsg.DescribeLogDirsResponse](ctx, c, b, q)
	if err != nil {
		return err
	}
	if r.Version < 3 && len(r.Dirs) == 0 { // These versions have no code.
		r.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	}
	awaited := await(parts)
	for _, dir := range r.Dirs {
		for _, t := range dir.Topics {
			for _, a := range t.Partitions {
				if p := awaited[partName{t.Topic, a.Partition}]; p != nil && !a.IsFuture {
					p.value, p.err = uint64(max(a.Size, 0)), nil
				}
			}
		}
	}
	return refusal(r.ErrorCode, "Describe", "cluster", "")
}
