package kafka

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// checkTier checks the configs of remote storage in the next options of a topic. For a new one t is nil.
func checkTier(r *request, t *metadata.Topic, to *schema.TopicOptions, partitions uint32) apiError {
	var was map[string]string
	if t != nil {
		was = shownConfigs(&t.Options, t.Partitions)
	}
	if d := checkTierConfigs(was, shownConfigs(to, partitions)); d.failed() {
		return d
	}
	if err := broker.CheckTier(r.conn.QueryNode(r.ctx, lookupSession(r)), t, to); err != nil {
		return newAPIError(kerr.InvalidConfig, "%s", detailOf(err))
	}
	return apiError{}
}

func checkTierConfigs(was, is map[string]string) apiError {
	wasOn, on := was[schema.ConfigRemoteStorage] == "true", is[schema.ConfigRemoteStorage] == "true"
	switch {
	case on && is[schema.ConfigCopyDisable] == "true":
		return newAPIError(kerr.InvalidConfig, "%s=true is not supported; %s=false ends the uploads, and deletes no record", schema.ConfigCopyDisable, schema.ConfigRemoteStorage)
	case (on || wasOn) && is[schema.ConfigDeleteOnDisable] == "true":
		return newAPIError(kerr.InvalidConfig, "%s=true is not supported: %s=false alone copies all records back to the disks, so first delete those that you do not need",
			schema.ConfigDeleteOnDisable, schema.ConfigRemoteStorage)
	case !on:
		return apiError{}
	}
	for _, names := range [][2]string{{schema.ConfigLocalRetentionMs, retentionMs}, {schema.ConfigLocalRetentionBytes, retentionBytes}} {
		local, total := names[0], names[1]
		// Other protocols and the defaults may lower the retention freely, and that must not block other changes.
		if wasOn && was[local] == is[local] && was[total] == is[total] {
			continue
		}
		kept, _ := strconv.ParseInt(is[local], 10, 64)
		if most, err := strconv.ParseInt(is[total], 10, 64); err == nil && most >= 0 && (kept == -1 || kept > most) {
			return newAPIError(kerr.InvalidConfig, "%s=%d (%s) exceeds %s=%d; lower it, or give -2 to make them equal", local, kept, galgo.OptionLocalRetention, total, most)
		}
	}
	return apiError{}
}

// tierOffset returns the offset from which the replica that serves this node has all files, or the last one that is uploaded.
func tierOffset(s *partition.Snapshot, base uint64, span fetch.Span, time int64) (timedOffset, int16) {
	switch {
	case s.Unknown, s.UploadedBytes > 0 && s.Generation != span.Generation:
		return notFound, kerr.NotLeaderForPartition.Code
	case time == listLocalStart:
		return timedOffset{int64(max(base+s.ColdEnd, span.First)), -1}, 0
	case base+s.UploadedEnd <= span.First:
		return notFound, 0
	}
	return timedOffset{int64(base+s.UploadedEnd) - 1, -1}, 0
}
