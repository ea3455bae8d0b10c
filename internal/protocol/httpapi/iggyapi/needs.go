package iggyapi

import "galgo/internal/api/permission"

// needs lists the routes by the permission that their refusals name.
var needs = map[permission.Name][]string{
	permission.ReadServers:   {"GET /stats", "GET /clients", "GET /clients/{client}"},
	permission.ManageServers: {"POST /snapshot"},
	permission.ReadUsers:     {"GET /users", "GET " + userPath},
	permission.ManageUsers:   {"POST /users", "PUT " + userPath, "DELETE " + userPath, "PUT " + userPath + "/password", "PUT " + userPath + "/permissions"},
	permission.ReadStreams:   {"GET /streams"},
	permission.ManageStreams: {"POST /streams"},
	permission.ReadStream:    {"GET " + streamPath},
	permission.ManageStream:  {"PUT " + streamPath, "DELETE " + streamPath, "DELETE " + streamPath + "/purge"},
	permission.ReadTopics:    {"GET " + streamPath + "/topics"},
	permission.ManageTopics:  {"POST " + streamPath + "/topics"},
	permission.ReadTopic: {
		"GET " + topicPath, "GET " + topicPath + "/consumer-groups", "POST " + topicPath + "/consumer-groups",
		"GET " + topicPath + "/consumer-groups/{group}",
	},
	permission.ManageTopic: {
		"PUT " + topicPath, "DELETE " + topicPath, "DELETE " + topicPath + "/purge", "DELETE " + topicPath + "/consumer-groups/{group}",
		"POST " + topicPath + "/partitions", "DELETE " + topicPath + "/partitions", "DELETE " + topicPath + "/partitions/{partition}",
	},
}
