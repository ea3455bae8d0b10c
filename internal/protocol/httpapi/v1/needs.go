package v1

import "galgo/internal/api/permission"

// needs lists the routes by the permission that their refusals name. Admin calls have theirs in their rows.
var needs = map[permission.Name][]string{
	permission.ReadServers:   {"GET /v1/overview", "GET /v1/cluster", "GET /v1/config"},
	permission.ManageServers: {"POST /v1/cluster/step-down"},
	permission.ReadUsers:     {"GET " + userPath},
	permission.ManageUsers: {
		"POST /v1/users", "PATCH " + userPath, "DELETE " + userPath, "PUT " + userPath + "/grants", "PUT " + userPath + "/password",
		"GET " + userPath + "/tokens", "POST " + userPath + "/tokens", "DELETE " + userPath + "/tokens/{token}",
		"PATCH " + userPath + "/grants",
	},
	permission.ManageStreams: {"POST /v1/streams"},
	permission.ReadStream:    {"GET " + streamPath},
	permission.ManageStream:  {"DELETE " + streamPath, "POST " + streamPath + "/purge"},
	permission.ManageTopics:  {"POST " + streamPath + "/topics"},
	permission.ReadTopic:     {"GET " + topicPath, "POST " + topicPath + "/groups", "GET " + groupPath, "DELETE " + groupPath, "POST " + groupPath + "/seek"},
	permission.ManageTopic:   {"DELETE " + topicPath, "POST " + topicPath + "/purge", "POST " + topicPath + "/options", "POST " + topicPath + "/partitions"},
}
