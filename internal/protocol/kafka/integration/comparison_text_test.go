package integration

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// recordTime is in 2020. The calls give their records times near it, so a much later one is from a server's clock.
const recordTime = 1_600_000_000_000

var (
	// These fields are free text, or depend on the machine. Leader epochs and heartbeat intervals have calls of their own.
	ignoredFields = strings.Fields(`Version ThrottleMillis UnknownTags ErrorMessage Host Port ClusterID Dir Size TotalBytes UsableBytes
		LeaderEpoch CurrentLeader DivergingEpoch SnapshotID HeartbeatIntervalMillis`)
	// A server chooses these, so it counts only whether they are set.
	chosenFields = strings.Fields("TopicID MemberID LeaderID SessionID")
	// Beside an error, clients read only the fields that say what has failed.
	namingFields = strings.Fields("Topic Partition Group ErrorRecords")
)

// answerText returns what two servers must agree on. It omits zero values, and sorts lists.
func answerText(response kmsg.Response) string {
	if response == nil {
		return "the connection closes"
	}
	return cmp.Or(valueText(reflect.ValueOf(response)), "ok")
}

func valueText(v reflect.Value) string {
	switch x := v.Interface().(type) {
	case kmsg.DescribeConfigsResponseResourceConfig:
		return fmt.Sprintf("%s=%s %v%s", x.Name, *cmp.Or(x.Value, new("null")), x.Source, valueText(reflect.ValueOf(x.ConfigSynonyms)))
	case []kmsg.CreateTopicsResponseTopicConfig:
		v = reflect.ValueOf(slices.DeleteFunc(slices.Clone(x), func(c kmsg.CreateTopicsResponseTopicConfig) bool {
			return c.Source != int8(kmsg.ConfigSourceDynamicTopicConfig)
		}))
	case []byte:
		return fmt.Sprintf("%x", x)
	case string:
		if len(x) > 60 {
			return fmt.Sprintf("(%d bytes)", len(x))
		}
	case int64:
		if x > recordTime+1e9 {
			return "now"
		}
	}
	switch v.Kind() {
	case reflect.Pointer:
		return valueText(v.Elem())
	case reflect.Struct:
		return structText(v)
	case reflect.Slice:
		var items []string
		for _, item := range v.Seq2() {
			items = append(items, cmp.Or(valueText(item), "ok"))
		}
		if slices.Sort(items); items == nil {
			return ""
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	return fmt.Sprint(v.Interface())
}

func structText(v reflect.Value) string {
	var parts []string
	code := v.FieldByName("ErrorCode")
	failed := code.IsValid() && code.Int() != 0
	for field, value := range v.Fields() {
		text := ""
		switch name := field.Name; {
		case name == "ErrorCode" && failed:
			parts = append(parts, kerr.TypedErrorForCode(int16(code.Int())).Message)
		case slices.Contains(ignoredFields, name), failed && !slices.Contains(namingFields, name):
		case name == "ProducerID":
			text = fmt.Sprint(value.Int() >= 0)
		case value.IsZero(), value.CanInt() && value.Int() == -1<<31:
		case slices.Contains(chosenFields, name):
			text = "set"
		case name == "RecordBatches":
			text = recordsText(v.Interface().(kmsg.FetchResponseTopicPartition))
		default:
			text = valueText(value)
		}
		if text != "" {
			parts = append(parts, field.Name+":"+text)
		}
	}
	return strings.Join(parts, " ")
}

// recordsText returns the records as a consumer gets them.
func recordsText(p kmsg.FetchResponseTopicPartition) (text string) {
	nullable := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return fmt.Sprintf("%.20q", b)
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{IsolationLevel: kgo.ReadCommitted()}, &p, kgo.DefaultDecompressor(), nil)
	for _, r := range fetched.Records {
		text += fmt.Sprintf("(%d %s=%s at %s type %d", r.Offset, nullable(r.Key), nullable(r.Value), valueText(reflect.ValueOf(r.Timestamp.UnixMilli())), r.Attrs.TimestampType())
		for _, h := range r.Headers {
			text += " " + h.Key + ":" + nullable(h.Value)
		}
		text += ")"
	}
	if fetched.Err != nil {
		return text + fetched.Err.Error()
	}
	return text
}
