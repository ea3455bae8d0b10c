package kafka

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
)

// api is a row of the table of APIs. It has serve or start.
type api struct {
	key, oldest, newest int16
	kind                broker.Kind
	serve               func(*request) kmsg.Response
	start               func(*request) (finish func() kmsg.Response)
}

// handle makes the row of an API whose requests are served alone: all answers before have left, and the next request waits.
// The connection sets the version of the answer. A nil answer sends nothing.
func handle[Q kmsg.Request](oldest, newest int16, kind broker.Kind, serve func(*request, Q) kmsg.Response) api {
	var none Q
	return api{key: none.Key(), oldest: oldest, newest: newest, kind: kind,
		serve: func(r *request) kmsg.Response { return serve(r, r.body.(Q)) }}
}

// pipeline makes the row of an API with several requests in flight. start runs in the order of arrival. What it returns waits
// for the outcome: it runs once, in the same order, on another goroutine, also if the connection has ended.
func pipeline[Q kmsg.Request](oldest, newest int16, kind broker.Kind, start func(*request, Q) func() kmsg.Response) api {
	var none Q
	return api{key: none.Key(), oldest: oldest, newest: newest, kind: kind,
		start: func(r *request) func() kmsg.Response { return start(r, r.body.(Q)) }}
}

func frontAPIs() []api {
	return []api{
		handle(0, 4, broker.KindRead, apiVersions),
		handle(0, 1, broker.KindRead, saslHandshake),
		handle(0, 2, broker.KindLogin, saslAuthenticate),
		handle(0, 13, broker.KindRead, describeMetadata),
		handle(0, 7, broker.KindChange, createTopics),
		handle(0, 6, broker.KindChange, deleteTopics),
		handle(0, 3, broker.KindChange, createPartitions),
		handle(0, 4, broker.KindRead, describeConfigs),
		handle(0, 2, broker.KindChange, alterConfigs),
		handle(0, 1, broker.KindChange, incrementalAlterConfigs),
		handle(0, 2, broker.KindRead, describeCluster),
		handle(0, 4, broker.KindRead, describeLogDirs),
		handle(0, 0, broker.KindRead, listReassignments),
	}
}

func apiVersions(r *request, _ *kmsg.ApiVersionsRequest) kmsg.Response {
	answer := kmsg.NewPtrApiVersionsResponse()
	for _, key := range slices.Sorted(maps.Keys(r.server.apis)) {
		a := r.server.apis[key]
		answer.ApiKeys = append(answer.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MinVersion: a.oldest, MaxVersion: a.newest})
	}
	if r.version > r.api.newest { // the client asks again with the version that it finds here
		r.version, answer.ErrorCode = 0, kerr.UnsupportedVersion.Code
		answer.ApiKeys = slices.DeleteFunc(answer.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey != r.api.key })
	}
	return answer
}
