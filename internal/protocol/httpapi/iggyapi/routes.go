// Package iggyapi implements the HTTP API of Apache Iggy, as its published clients use it.
// docs/reference/http-iggy.md describes it.
//
// Responses contain the fields of all client generations, because each ignores those it does not
// know. Only the user headers of polled messages depend on the client.
package iggyapi

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

const (
	userPath   = "/users/{user}"
	streamPath = "/streams/{stream}"
	topicPath  = streamPath + "/topics/{topic}"
)

type handler = func(*httpapi.Request) error

// Routes returns the routes of the API.
func Routes() []httpapi.Route {
	const read, change = broker.KindRead, broker.KindChange
	return httpapi.WithNeeds(needs, []httpapi.Route{
		{Pattern: "GET /ping", Open: true, Uncounted: true, Serve: ping},
		{Pattern: "POST /users/login", Kind: broker.KindLogin, Open: true, Serve: login},
		{Pattern: "POST /personal-access-tokens/login", Kind: broker.KindLogin, Open: true, Serve: loginWithToken},
		{Pattern: "POST /users/refresh-token", Kind: broker.KindLogin, Open: true, Serve: refreshToken},
		{Pattern: "DELETE /users/logout", Kind: broker.KindLogout, Serve: logout},

		{Pattern: "GET /users", Kind: read, Serve: listUsers},
		{Pattern: "POST /users", Kind: change, Serve: createUser},
		{Pattern: "GET " + userPath, Kind: read, Serve: getUser},
		{Pattern: "PUT " + userPath, Kind: change, Serve: updating(galgo.ScopeUser)},
		{Pattern: "DELETE " + userPath, Kind: change, Serve: changing(schema.OperationDeleteUser, userInPath)},
		{Pattern: "PUT " + userPath + "/password", Kind: change, Serve: changePassword},
		{Pattern: "PUT " + userPath + "/permissions", Kind: change, Serve: setPermissions},

		{Pattern: "GET /personal-access-tokens", Kind: read, Serve: listTokens},
		{Pattern: "POST /personal-access-tokens", Kind: change, Serve: createToken},
		{Pattern: "DELETE /personal-access-tokens/{token}", Kind: change, Serve: deleteToken},

		{Pattern: "GET /streams", Kind: read, Serve: listStreams},
		{Pattern: "POST /streams", Kind: change, Serve: creating(schema.OperationCreateStream, newStream, schema.DecodeStreamDetails, (*params).streamDetailsOf)},
		{Pattern: "GET " + streamPath, Kind: read, Serve: getStream},
		{Pattern: "PUT " + streamPath, Kind: change, Serve: updating(galgo.ScopeStream)},
		{Pattern: "DELETE " + streamPath, Kind: change, Serve: changing(schema.OperationDeleteStream, streamInPath)},
		{Pattern: "DELETE " + streamPath + "/purge", Kind: change, Serve: changing(schema.OperationPurgeStream, streamInPath)},

		{Pattern: "GET " + streamPath + "/topics", Kind: read, Serve: listTopics},
		{Pattern: "POST " + streamPath + "/topics", Kind: change, Serve: creating(schema.OperationCreateTopic, newTopic, schema.DecodeTopicDetails, (*params).createdTopicOf)},
		{Pattern: "GET " + topicPath, Kind: read, Serve: getTopic},
		{Pattern: "PUT " + topicPath, Kind: change, Serve: updating(galgo.ScopeTopic)},
		{Pattern: "DELETE " + topicPath, Kind: change, Serve: changing(schema.OperationDeleteTopic, topicInPath)},
		{Pattern: "DELETE " + topicPath + "/purge", Kind: change, Serve: changing(schema.OperationPurgeTopic, topicInPath)},

		{Pattern: "POST " + topicPath + "/partitions", Kind: change, Serve: createPartitions},
		{Pattern: "DELETE " + topicPath + "/partitions", Kind: change, Serve: changing(schema.OperationDeletePartitions, lastPartitions)},
		{Pattern: "DELETE " + topicPath + "/partitions/{partition}", Kind: change, Serve: changing(schema.OperationDeleteSegments, oldestSegments)},

		{Pattern: "GET " + topicPath + "/consumer-groups", Kind: read, Serve: listGroups},
		{Pattern: "POST " + topicPath + "/consumer-groups", Kind: change,
			Serve: creating(schema.OperationCreateConsumerGroup, newGroup, schema.DecodeConsumerGroupDetails, (*params).groupDetailsOf)},
		{Pattern: "GET " + topicPath + "/consumer-groups/{group}", Kind: read, Serve: getGroup},
		{Pattern: "DELETE " + topicPath + "/consumer-groups/{group}", Kind: change, Serve: changing(schema.OperationDeleteConsumerGroup, groupInPath)},

		{Pattern: "POST " + topicPath + "/messages", Kind: broker.KindSend, Serve: send},
		{Pattern: "GET " + topicPath + "/messages", Kind: broker.KindPoll, Serve: poll},
		{Pattern: "GET " + topicPath + "/messages/deferred", Kind: broker.KindPoll, Serve: deferredPoll},
		{Pattern: "POST " + topicPath + "/messages/deferred", Kind: broker.KindPoll, Serve: deferredPoll},
		{Pattern: "GET " + topicPath + "/messages/flush/{partition}/{fsync}", Kind: read, Serve: flush},

		{Pattern: "GET " + topicPath + "/consumer-offsets", Kind: broker.KindOffset, Serve: getOffset},
		{Pattern: "PUT " + topicPath + "/consumer-offsets", Kind: broker.KindOffset, Serve: storeOffset},
		{Pattern: "DELETE " + topicPath + "/consumer-offsets/{consumer}", Kind: broker.KindOffset, Serve: deleteOffset},

		{Pattern: "GET /stats", Kind: read, Serve: getStats},
		{Pattern: "GET /options/{scope}", Kind: read, Serve: describeOptions},
		{Pattern: "POST /snapshot", Kind: read, Serve: snapshot},
		{Pattern: "GET /cluster/metadata", Kind: read, Serve: getCluster},
		{Pattern: "GET /metadata/changes", Kind: read, Serve: getMetadataChanges},
		{Pattern: "GET /clients", Kind: read, Serve: listClients},
		{Pattern: "GET /clients/{client}", Kind: read, Serve: getClient},
	})
}
