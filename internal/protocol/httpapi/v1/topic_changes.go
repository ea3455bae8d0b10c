package v1

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

// sentOptions are the options of a topic in a request.
type sentOptions map[string]json.RawMessage

func (o sentOptions) entries() (entries []galgo.Header, _ error) {
	for _, key := range slices.Sorted(maps.Keys(o)) {
		var value string
		if json.Unmarshal(o[key], &value) != nil {
			return nil, httpapi.Invalid("options", "the value of option %.60q is not a string", key).Advise("put it in quotes")
		}
		if value == "" {
			return nil, httpapi.Invalid("options", "option %.60q has no value", key)
		}
		plain, err := schema.PlainOption(key, value)
		if err != nil {
			return nil, invalidOptions(err)
		}
		entries = append(entries, galgo.Header{Key: galgo.StringValue(key), Value: plain})
	}
	return entries, nil
}

func invalidOptions(err error) error {
	return httpapi.Invalid("options", "options: %v", err).Advise("galgo options topic lists the options and their values")
}

func (r *request) checkPartitionCount(field string, n uint32) {
	if n < 1 || n > metadata.PartitionsPerRequestMax {
		r.refuse(field, "%s is %d, want 1 to %d", field, n, metadata.PartitionsPerRequestMax)
	}
}

func createTopic(r *request) error {
	in := struct {
		Name       string      `json:"name"`
		Partitions uint32      `json:"partition_count"`
		Options    sentOptions `json:"options"`
	}{Partitions: 1}
	if err := r.decode(&in); err != nil {
		return err
	}
	r.checkPartitionCount("partition_count", in.Partitions)
	entries, err := in.Options.entries()
	if err != nil {
		return err
	}
	entries, configs := cutConfigs(entries)
	entries = schema.WithSharedKeyHash(entries)
	if len(configs) == 0 && r.Conn.View().Level().Has(schema.OneRetention) {
		entries = schema.WithoutKeepUnread(entries)
	}
	options, err := codec.NewOptions(schema.WithFittingSegments(entries))
	if err == nil {
		err = schema.CheckOptionsLevel(options, r.Conn.View().Level())
	}
	var parsed schema.TopicOptions
	if err == nil {
		parsed, err = schema.ParseTopicOptions(options, in.Partitions) // the node would return only a code, without details
	}
	if err == nil {
		_, err = r.Server.Broker.ReplicaRules().Complete(parsed)
	}
	if err != nil {
		return invalidOptions(err)
	}
	if len(configs) > 0 { // A declaration takes any limit of size, so segment.bytes can stay as large as it may ask.
		options, _ = codec.NewOptions(entries) // They have just been encoded.
		return r.declareTopic(in.Name, adminapi.TopicDeclaration{Configs: configs, Options: options, Partitions: int32(in.Partitions), Factor: -1})
	}
	return r.create("topic", in.Name, schema.OperationCreateTopic, schema.CreateTopicRequest{
		Stream: galgo.NamedID(r.path.Stream), Partitions: in.Partitions, Name: in.Name, Options: options,
	})
}

// changeableOptions lists the options that can be changed after the creation of a topic.
func changeableOptions() (keys []string) {
	for _, o := range galgo.TopicOptionCatalogue() {
		if o.Updatable {
			keys = append(keys, o.Key)
		}
	}
	return keys
}

func setTopicOptions(r *request) error {
	var in struct {
		Options sentOptions `json:"options"`
		DryRun  bool        `json:"dry_run"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	entries, err := in.Options.entries()
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		return httpapi.Invalid("options", "options is empty, want the options to change")
	}
	_, e, err := r.find()
	if err != nil {
		return err
	}
	entries, configs := cutConfigs(entries)
	options, err := checkUpdate(entries)
	if err != nil {
		return err
	}
	change := adminapi.TopicChange{Topic: e.FullName(), Options: options, Configs: map[string]*string{}}
	for name, value := range configs {
		change.Configs[name] = &value
		if value == defaultConfig {
			change.Configs[name] = nil
		}
	}
	return r.changeTopic(change, in.DryRun)
}

// checkUpdate refuses the options that no topic can be given.
func checkUpdate(entries []galgo.Header) (codec.Options, error) {
	changeable := changeableOptions()
	for _, e := range entries {
		if key := e.Key.String(); !slices.Contains(changeable, key) {
			return nil, httpapi.Invalid("options", "option %.60q does not exist, or is fixed when a topic is created", key).
				Advise("these can be changed: " + strings.Join(changeable, ", "))
		}
	}
	options, err := codec.NewOptions(entries)
	if err == nil {
		err = schema.CheckTopicUpdate(options)
	}
	if err != nil {
		return nil, invalidOptions(err)
	}
	return options, nil
}

func addPartitions(r *request) error {
	var in struct {
		Count  uint32 `json:"count"`
		DryRun bool   `json:"dry_run"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	r.checkPartitionCount("count", in.Count)
	if r.paramErr != nil {
		return r.paramErr
	}
	if in.DryRun {
		_, e, err := r.find()
		if err != nil {
			return err
		}
		return r.changeTopic(adminapi.TopicChange{Topic: e.FullName(), Partitions: e.Topic.Partitions + in.Count}, true)
	}
	_, err := r.Change(schema.OperationCreatePartitions, schema.PartitionsRequest{
		Stream: galgo.NamedID(r.path.Stream), Topic: galgo.NamedID(r.path.Topic), Count: in.Count,
	})
	if err != nil {
		return err
	}
	return r.NoContent()
}
