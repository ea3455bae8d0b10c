package v1

import "galgo/internal/api/permission"

// needs lists the routes by the permission that their refusals name.
var needs = map[permission.Name][]string{
	permission.ReadServers: {"GET /v1/overview", "GET /v1/cluster", "GET /v1/config", "GET /v1/clients", "GET /v1/backups", "GET /v1/restore", "GET /v1/nodes", "GET /v1/cluster/moves", "GET " + canStopPath},
	permission.ManageServers: {
		"POST /v1/cluster/step-down", "GET /v1/audit", "POST /v1/backups", "PUT " + pinPath, "DELETE " + pinPath, "POST /v1/store/init",
		"POST /v1/restore", "DELETE /v1/restore", "POST /v1/restore/resume-retention", "POST /v1/cluster/upgrade", "PUT " + removalPath, "DELETE " + removalPath,
		"POST /v1/cluster/balance",
	},
	permission.ReadUsers: {"GET " + userPath, "GET " + userPath + "/access", "GET /v1/acls", "GET /v1/acls/enforcement"},
	permission.ManageUsers: {
		"POST /v1/users", "PATCH " + userPath, "DELETE " + userPath, "PUT " + userPath + "/grants", "PUT " + userPath + "/password",
		"GET " + userPath + "/tokens", "POST " + userPath + "/tokens", "DELETE " + userPath + "/tokens/{token}",
		"PATCH " + userPath + "/grants", "POST /v1/acls", "POST /v1/acls/remove", "PUT /v1/acls/enforcement",
	},
	permission.ManageStreams: {"POST /v1/streams"},
	permission.ReadStream:    {"GET " + streamPath},
	permission.ManageStream:  {"DELETE " + streamPath, "POST " + streamPath + "/purge"},
	permission.ManageTopics:  {"POST " + streamPath + "/topics"},
	permission.ReadTopic:     {"GET " + topicPath, "POST " + topicPath + "/groups", "GET " + groupPath, "DELETE " + groupPath, "POST " + groupPath + "/seek"},
	permission.ManageTopic:   {"DELETE " + topicPath, "POST " + topicPath + "/purge", "POST " + topicPath + "/options", "POST " + topicPath + "/partitions"},
}
