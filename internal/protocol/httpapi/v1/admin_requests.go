package v1

import (
	"encoding/json"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/httpapi"
)

// readAdminRequest fills the request of an admin call. It is the JSON body, unless its type has a case here.
func (r *request) readAdminRequest(request any) (err error) {
	switch in := request.(type) {
	case *adminapi.None:
	case *adminapi.NamedNode:
		in.Name = r.name("node")
	case *adminapi.NodeRemoval:
		var body struct {
			Dead          bool `json:"dead"`
			FewerReplicas bool `json:"fewer_replicas"`
		}
		err = r.decode(&body)
		in.Name, in.Dead, in.FewerReplicas = r.name("node"), body.Dead, body.FewerReplicas
	case *adminapi.StoreInit, *adminapi.Upgrade:
		if r.ContentLength != 0 {
			err = r.decode(in)
		}
	case *adminapi.BackupPin:
		in.Backup, in.Pinned = strconv.FormatUint(r.number("number", 0, 1, math.MaxInt64), 10), r.Method == http.MethodPut
	case *adminapi.RestoreRequest:
		*in, err = r.restoreRequest()
	case *adminapi.ResumeRequest:
		err = r.decode(in)
		in.Stream, in.Topic = streamAndTopic(in.Stream, in.Topic)
	case *adminapi.AccessCheck:
		*in = adminapi.AccessCheck{User: r.name("user"), Operation: r.name("operation"), Resource: r.name("resource"), Name: r.name("name"), Host: r.name("host")}
	case *adminapi.RoleChange:
		err = r.decode(&in.RoleGrant)
		in.User = r.name("user")
	case *adminapi.Enforcement:
		if err = r.decode(in); in.Enforced == nil {
			r.refuse("enforced", "enforced is missing; want true or false")
		}
	case *adminapi.PageRequest:
		*in = r.pageRequest(pageMax)
	case *adminapi.ACLsRequest:
		if user := r.name("user"); user != "" {
			in.Principal = policy.PrincipalOf(user)
		}
		in.PageRequest = r.pageRequest(pageMax)
	case *adminapi.ConnectionsRequest:
		in.PageRequest, in.AllNodes = r.pageRequest(pageMax), true
	case *adminapi.GroupsRequest:
		in.PageRequest, in.ByLag = r.pageRequest(pageMax), r.query.Get("sort") == "lag"
	case *adminapi.AuditRequest:
		*in = r.auditRequest()
	default:
		err = readQueueRequest(r, in)
	}
	return err
}

// pageRequest asks for a page of at most this many rows.
func (r *request) pageRequest(most uint64) adminapi.PageRequest {
	p := adminapi.PageRequest{Contains: r.query.Get("q"), Limit: int(r.number("limit", pageDefault, 1, most))}
	if p.After.UnmarshalText([]byte(r.query.Get("cursor"))) != nil {
		r.refuse("cursor", "the cursor does not come from a listing")
	}
	return p
}

func (r *request) auditRequest() adminapi.AuditRequest {
	moment := func(name string) time.Time {
		if text, given := r.value(name); given {
			return time.UnixMicro(int64(r.time(name, text)))
		}
		return time.Time{}
	}
	filter := adminapi.AuditRequest{
		User: r.name("user"), TargetUser: r.name("target_user"), Stream: r.path.Stream, Topic: r.path.Topic, Group: r.path.Group,
		Since: moment("since"), Until: moment("until"),
	}
	if !filter.Until.IsZero() && !filter.Since.Before(filter.Until) {
		r.refuse("until", "until is not later than since, so no record can match")
	}
	filter.PageRequest = r.pageRequest(adminapi.AuditPageMax)
	return filter
}

func (r *request) restoreRequest() (adminapi.RestoreRequest, error) {
	var in struct {
		adminapi.RestoreRequest
		At     *string  `json:"at"` // in any form that times have in this API
		Backup backupID `json:"backup"`
	}
	if err := r.decode(&in); err != nil {
		return in.RestoreRequest, err
	}
	in.RestoreRequest.Backup = string(in.Backup)
	in.Stream, in.Topic = streamAndTopic(in.Stream, in.Topic)
	if in.At != nil {
		in.RestoreRequest.At = time.UnixMicro(int64(min(r.time("at", *in.At), timeMax)))
	}
	return in.RestoreRequest, nil
}

// backupID is the id of a backup, or its number as POST /v1/backups returns it.
type backupID string

func (id *backupID) UnmarshalJSON(text []byte) error {
	if _, err := strconv.ParseUint(string(text), 10, 64); err == nil {
		*id = backupID(text)
	} else if json.Unmarshal(text, (*string)(id)) != nil {
		return httpapi.Invalid("backup", "backup is %s, want the id or the number of a backup", brief(text))
	}
	return nil
}

// streamAndTopic reads a topic that comes without a stream as STREAM.TOPIC, if it has a dot.
func streamAndTopic(stream, topic string) (string, string) {
	if s, t, ok := topicname.Split(topic); ok && stream == "" && strings.Contains(topic, ".") {
		return s, t
	}
	return stream, topic
}
