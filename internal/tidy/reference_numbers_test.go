package tidy

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// quotedConstants has, for pages of docs/reference, the phrases in which # stands for the value of a constant.
var quotedConstants = map[string][]struct{ constant, phrase string }{
	"access": {
		{"kafka.throttledGraceMax", "throttled Kafka connection within #"},
		{"issuer.keySetRefresh", "at its start, every #"},
		{"issuer.keySetTTL", "uses its keys for #"},
		{"kafka.tokenFrameMax", "OAUTHBEARER, up to #"},
	},
	"backups": {
		{"node.seriesWatchInterval", "another writer every #"},
		{"metadata.BackupsPinnedMax", "# backups are pinned"},
	},
	"clocks": {
		{"node.clockSettle", "has run for #"},
		{"node.clockTolerance", "by more than #"},
	},
	"iggy-protocol": {
		{"codec.PermissionsMax", "permissions may take #"},
		{"feed.LimitMax", "1 to # entries"},
		{"feed.budgetBytes", "in at most # each"},
		{"feed.identitiesMax", "last # metadata operations"},
	},
	"kafka-compatibility": {
		{"engine.compactedSegmentBytes", "or # if compacted"},
		{"kafka.oversizedMax", "above # a closed connection"},
		{"metadata.ConfigSetsMax", "# groups can have some"},
		{"kafka.plainFrameMax", "other requests #"},
		{"kafka.entriesMax", "lists have at most #"},
		{"kafka.unauthenticatedFrameMax", "Before login, a request has at most #"},
		{"metadata.ConfiguredPartitionsMax", "creates at most #"},
	},
	"kafka-records": {
		{"partition.SequenceCountMax", "records in a batch | #"},
		{"codec.UserHeadersMax", "# bytes of user headers"},
	},
	"limits": {
		{"metadata.StreamsMax", "`streams` | #"},
		{"metadata.TopicsMax", "`topics_per_stream` | #"},
		{"metadata.ConsumerGroupsAtOnceMax", "`consumer_groups_per_topic` | #"},
		{"txn.transactionBytes", "leave of #, for transactional"},
		{"queue.TrackedMax", "`queue_messages_per_partition` | #"},
		{"partition.ShardQueueBytesMax", "`queue_bytes_per_shard` | #"},
		{"queue.ReasonsMax", "`queue_reason_bytes_per_partition` | #"},
		{"queue.LeasedMax", "`queue_leases_per_partition` | #"},
		{"metadata.UsersMax", "`users` | #"},
		{"metadata.LogoutsMax", "`logouts_per_user` | #"},
		{"policy.ACLsMax", "`acls_per_user` | #"},
		{"policy.QuotasMax", "`quotas_per_user` | #"},
		{"quota.clientIDsMax", "`quota_client_ids` | #"},
		{"metadata.StateMax", "`metadata_bytes` | #"},
		{"topology.NodesMax", "`nodes` | #"},
		{"metadata.ConsumersPerUserMax", "`consumers_per_user` | #"},
		{"partition.ConsumersMax", "`stored_offsets` | #"},
		{"partition.offsetsReserve", "a reserve of #"},
		{"partition.OffsetsUncharged", "The first # offsets"},
		{"httpapi.budgetPerWeight", "`http_idempotency_keys` | One for each #"},
		{"kafka.unconfirmedMax", "`kafka_sequences_per_connection` | #"},
		{"kafka.sessionPartitionsMax", "`kafka_fetch_session_partitions` | #"},
		{"share.EntriesMax", "`kafka_share_members` | #"},
		{"share.EntriesMax", "`kafka_share_sessions` | #"},
		{"metadata.chargeMin", "group counts as at least #"},
		{"metadata.chargeMinWithMembers", "or # with members"},
		{"kafka.tokenMemoryMax", "`kafka_token_memory` | #"},
		{"compression.SmallMax", "batches of up to #"},
		{"compression.cacheBytesMax", "a cache of #"},
		{"fetch.scanRate", "`scans` | #"},
		{"fetch.scanDelayMax", "scan is delayed by at most #"},
		{"limits.transferRateMin", "behind #/s"},
		{"quota.totalsMax", "up to # series"},
	},
	"problems": {
		{"problem.BackupGrace", "three intervals and #"},
	},
}

const quantity = `(\d+(?:,\d{3})*)(?: (KiB|MiB|s|seconds|minutes|hours)\b)?`

var units = map[string]int64{
	"": 1, "KiB": 1 << 10, "MiB": 1 << 20,
	"s": int64(time.Second), "seconds": int64(time.Second), "minutes": int64(time.Minute), "hours": int64(time.Hour),
}

func TestReferenceHasTheValuesOfConstants(t *testing.T) {
	tree := mustTree(t)
	for page, quotes := range quotedConstants {
		text := referencePage(t, page)
		for _, q := range quotes {
			match := regexp.MustCompile(strings.Replace(regexp.QuoteMeta(q.phrase), "#", quantity, 1)).FindStringSubmatch(text)
			if match == nil {
				t.Errorf("%s.md no longer says %q; put its new words into quotedConstants", page, q.phrase)
				continue
			}
			n, _ := strconv.ParseInt(strings.ReplaceAll(match[1], ",", ""), 10, 64)
			if want, err := tree.constant(q.constant); err != nil {
				t.Errorf("%s.md: %v", page, err)
			} else if strconv.FormatInt(n*units[match[2]], 10) != want.ExactString() {
				t.Errorf("%s.md says %q, but %s is %s", page, match[0], q.constant, want)
			}
		}
	}
}
