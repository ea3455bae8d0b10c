package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
)

// Special timestamps of ListOffsets.
const (
	listEnd        = -1
	listStart      = -2
	listNewest     = fetch.Newest
	listLocalStart = -4
	listTieredEnd  = -5
)

// listFrom has the first API version that allows each special timestamp.
var listFrom = map[int64]int16{listEnd: 0, listStart: 0, listNewest: 7, listLocalStart: 8, listTieredEnd: 9}

// timedOffset is the offset of a record and its timestamp in ms.
type timedOffset struct{ offset, time int64 }

var notFound = timedOffset{-1, -1}

// listedTogether is how many partitions of a request are open at a time.
const listedTogether = 256

// offsetLookup is one partition of a request.
type offsetLookup struct {
	name   partitionName
	time   int64
	result *kmsg.ListOffsetsResponseTopicPartition
}

func (l offsetLookup) searches() bool { return l.time >= 0 || l.time == listNewest }

func (l *offsetLookup) finish(at timedOffset, errorCode int16) {
	*l.result = kmsg.ListOffsetsResponseTopicPartition{Partition: l.name.index, ErrorCode: errorCode, Offset: at.offset, Timestamp: at.time, LeaderEpoch: leaderEpoch}
}

func listOffsets(r *request, q *kmsg.ListOffsetsRequest) kmsg.Response {
	response := kmsg.NewPtrListOffsetsResponse()
	var all []offsetLookup
	for _, t := range q.Topics {
		results := make([]kmsg.ListOffsetsResponseTopicPartition, len(t.Partitions))
		for j, p := range t.Partitions {
			all = append(all, offsetLookup{partitionName{topic: t.Topic, index: p.Partition}, p.Timestamp, &results[j]})
		}
		response.Topics = append(response.Topics, kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: results})
	}
	uncommitted := q.IsolationLevel != readCommitted
	if slices.ContainsFunc(all, offsetLookup.searches) {
		r.searchAll(all, uncommitted)
	} else {
		r.listAll(all, uncommitted)
	}
	if isFromMirror(&q.UnknownTags) {
		addEnds(r, q, response)
	}
	return response
}

// searchersMax is how many CPUs one request may search with. Each partition costs the decompression of a batch.
const searchersMax = 2

// searchAll paces each share as a whole, because a delay for each of many partitions would use up the time of the request.
func (r *request) searchAll(all []offsetLookup, uncommitted bool) {
	shares := slices.Collect(slices.Chunk(all, (len(all)+searchersMax-1)/searchersMax))
	together(r, shares, func(r *request, share []offsetLookup) struct{} {
		r.conn.Fetcher().Paced(r.ctx, r.session.Actor.User, func() { r.listAll(share, uncommitted) })
		return struct{}{}
	})
}

func (r *request) listAll(all []offsetLookup, uncommitted bool) {
	for some := range slices.Chunk(all, listedTogether) {
		r.listTogether(some, uncommitted)
	}
}

func (r *request) listTogether(all []offsetLookup, uncommitted bool) {
	opened, logs := make([]partitionLog, 0, len(all)), make([]*fetch.Log, 0, len(all))
	all = slices.DeleteFunc(all, func(lookup offsetLookup) bool {
		from, isSpecial := listFrom[lookup.time]
		switch {
		case lookup.time < 0 && (!isSpecial || r.version < from):
			lookup.finish(notFound, kerr.UnsupportedVersion.Code)
			return true
		case isOffsetsTopic(r, lookup.name.topic, lookup.name.id):
			lookup.finish(listOffsetsTopic(r, lookup.name.index, lookup.time))
			return true
		}
		l, errorCode := r.describeLog(lookup.name)
		if errorCode != 0 {
			lookup.finish(notFound, errorCode)
			return true
		}
		opened = append(opened, l)
		logs = append(logs, &opened[len(opened)-1].Log)
		return false
	})
	spans := r.conn.Fetcher().PrimarySpans(r.ctx, logs)
	r.conn.Fetcher().Overlap(r.ctx, len(all), func(i int) galgo.Code {
		all[i].finish(r.listOffset(&opened[i], spans[i], all[i].time, uncommitted))
		return galgo.CodeOK
	})
}

// listOffset takes the result of fetch.Fetcher.PrimarySpans for its partition.
func (r *request) listOffset(l *partitionLog, ofPrimary *fetch.Span, time int64, uncommitted bool) (_ timedOffset, errorCode int16) {
	var span fetch.Span
	read := r.span
	if ofPrimary != nil {
		span = *ofPrimary
	} else { // A client that reads up to the end offset must get all acknowledged records.
		read = r.confirmedSpan
		span, errorCode = read(l)
	}
	// A fetch may have returned a commit whose end this replica lacks, and the stable offset must not be below those records.
	if errorCode == 0 && span.Beyond.Unstable > 0 && !uncommitted && time != listStart && time != listLocalStart {
		code := galgo.CodeTransientNotAccepted
		if r.refresh() {
			code = broker.AwaitCommits(r.ctx, r.conn, l.Group())
		}
		if errorCode = r.readCode(code); errorCode == 0 {
			span, errorCode = read(l)
		}
	}
	switch {
	case errorCode != 0:
		return notFound, errorCode
	case time == listLocalStart, time == listTieredEnd:
		stats, _ := r.conn.Fetcher().Stats(r.ctx, l.Group()) // Those of the log may precede the first response of a member.
		return tierOffset(&stats, l.Base(), span, time)
	case time == listEnd:
		return timedOffset{offsetsOf(span, uncommitted).end, -1}, 0
	case time == listStart:
		return timedOffset{int64(span.First), -1}, 0
	}
	if l.Uncommitted = uncommitted; uncommitted {
		span = fetch.Span{Generation: span.Generation, First: span.First, End: span.HighWatermark()}
	}
	offset, time, code := r.conn.Fetcher().SearchTime(r.ctx, &l.Log, span, time)
	return timedOffset{offset, time}, r.readCode(code)
}

// describeLog is openLog for a request that reads only offsets. As in Kafka, any permission on the
// topic allows that.
func (r *request) describeLog(n partitionName) (partitionLog, int16) {
	e, errorCode := r.topic(n.topic, n.id)
	if errorCode != 0 {
		return partitionLog{}, errorCode
	}
	return r.openLogIn(e.Topic, n.index, r.conn.View().OffsetsRule(r.session.Actor, e.Topic.Stream, e.Topic.ID))
}

// span returns the first and end offset of a partition. It waits for a new partition or an
// election, because Kafka's tools do not retry.
func (r *request) span(l *partitionLog) (span fetch.Span, errorCode int16) {
	errorCode = r.readCode(r.conn.Retry(r.ctx, func() (code galgo.Code) {
		span, code = r.conn.Fetcher().ReadLog(r.ctx, &l.Log, galgo.FromFirst(), 0, 0, nil)
		return code
	}))
	return span, errorCode
}

func (r *request) confirmedSpan(l *partitionLog) (fetch.Span, int16) {
	code := r.conn.Retry(r.ctx, func() galgo.Code {
		_, code := r.conn.Fetcher().ReadBarrier(r.ctx, &l.Log)
		return code
	})
	if code != galgo.CodeOK {
		return fetch.Span{}, r.readCode(code)
	}
	return r.span(l)
}
