package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
)

// api describes one of Kafka's APIs. serve runs on the connection's writer. Only Produce has several requests in flight: see
// production.
type api struct {
	key, oldest, newest int16
	kind                broker.Kind
	serve               func(*request) kmsg.Response
}

// handle defines an API whose requests run exclusively: all earlier responses have been written,
// and the next request waits. The connection sets the response's version. A nil response sends
// nothing.
func handle[Q kmsg.Request](oldest, newest int16, kind broker.Kind, serve func(*request, Q) kmsg.Response) api {
	var none Q
	return api{key: none.Key(), oldest: oldest, newest: newest, kind: kind,
		serve: func(r *request) kmsg.Response {
			long := shortenNames(r.body)
			response := serve(r, r.body.(Q))
			long.restoreIn(response)
			logRefusals(r, response)
			return response
		}}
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
		handle(0, 1, broker.KindRead, listConfigResources),
		handle(0, 2, broker.KindRead, describeCluster),
		handle(0, 4, broker.KindRead, describeLogDirs),
		handle(0, 1, broker.KindRead, alterReassignments),
		handle(0, 0, broker.KindRead, listReassignments),
		handle(0, 2, broker.KindRead, electLeaders),
		handle(0, 2, broker.KindRead, describeQuorum),
		handle(0, 0, broker.KindRead, describeSCRAMCredentials),
		handle(0, 0, broker.KindChange, alterSCRAMCredentials),
		handle(0, 3, broker.KindRead, describeACLs),
		handle(0, 3, broker.KindChange, createACLs),
		handle(0, 3, broker.KindChange, deleteACLs),
		handle(0, 1, broker.KindRead, describeClientQuotas),
		handle(0, 1, broker.KindChange, alterClientQuotas),
	}
}

// groupFeature announces the protocol "consumer" with its version 1.
const groupFeature = "group.version"

// Consoles derive the version of a cluster from this feature, and offer functions by it. Kafka 4.0 is the first that has
// the versions of groups and transactions which galgo announces.
const (
	metadataFeature     = "metadata.version"
	metadataVersion     = 25
	metadataVersionName = "4.0-IV3"
)

func apiVersions(r *request, q *kmsg.ApiVersionsRequest) kmsg.Response {
	r.link.librdkafka, r.link.franz = isLibrdkafka(q), q.ClientSoftwareName == franzName
	response := kmsg.NewPtrApiVersionsResponse()
	for _, a := range r.server.apis {
		if a != nil {
			response.ApiKeys = append(response.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: a.key, MinVersion: a.oldest, MaxVersion: a.newest})
		}
	}
	response.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: groupFeature, MinVersion: 1, MaxVersion: 1}}
	response.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: groupFeature, MinVersionLevel: 1, MaxVersionLevel: 1}}
	response.SupportedFeatures = append(response.SupportedFeatures, kmsg.ApiVersionsResponseSupportedFeature{Name: transactionFeature, MinVersion: 1, MaxVersion: 2})
	response.FinalizedFeaturesEpoch = 1
	response.FinalizedFeatures = append(response.FinalizedFeatures, kmsg.ApiVersionsResponseFinalizedFeature{Name: transactionFeature, MinVersionLevel: 2, MaxVersionLevel: 2})
	response.SupportedFeatures = append(response.SupportedFeatures, kmsg.ApiVersionsResponseSupportedFeature{Name: metadataFeature, MinVersion: metadataVersion, MaxVersion: metadataVersion})
	response.FinalizedFeatures = append(response.FinalizedFeatures, kmsg.ApiVersionsResponseFinalizedFeature{Name: metadataFeature, MinVersionLevel: metadataVersion, MaxVersionLevel: metadataVersion})
	if r.version > r.api.newest { // the client retries with a version from this response
		r.version, response.ErrorCode = 0, kerr.UnsupportedVersion.Code
		response.ApiKeys = slices.DeleteFunc(response.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey != r.api.key })
	}
	return response
}
