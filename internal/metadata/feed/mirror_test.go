package feed

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/testutil/testenv"
)

// mirror is a watcher's copy of the metadata, built only from encoded fields. Its keys are paths, so that a deletion
// removes a prefix.
type mirror map[string]fields

func pathOf(g Group, f fields) string {
	stream := fmt.Sprint("stream ", f["stream_id"], " ", f["stream_created_op"], "/")
	topic := fmt.Sprint(stream, f["topic_id"], " ", f["topic_created_op"], "/")
	group := fmt.Sprint(topic, "group ", f["group_id"], "/")
	user := fmt.Sprint("user ", f["user_id"], " ", f["user_created_at"], "/")
	return [...]string{
		Streams: stream, Topics: topic, Partitions: topic + "partitions/", ConsumerGroups: group,
		Members: fmt.Sprint(group, "member ", f["member_id"], "/"), Users: user,
		Tokens: fmt.Sprint(user, "token ", f["name"], "/"), Sessions: fmt.Sprint("session ", f["session"], "/"),
	}[g]
}

var mirrored = [...][]string{
	Streams: {"name", "created_at", "options"}, Topics: {"name", "created_at", "options"}, Partitions: {"partitions_count"},
	ConsumerGroups: {"name"}, Members: {"client_id"}, Users: {"username", "status", "permissions"}, Tokens: {"expiry"},
	Sessions: {"user_id", "user_created_at", "client_id"},
}

func ownerPath(f fields, partition any) string {
	return fmt.Sprint(pathOf(ConsumerGroups, f), "owner ", partition, "/")
}

func (m mirror) put(g Group, f fields) {
	m[pathOf(g, f)] = f.only(mirrored[g]...)
	if g == Members {
		for _, p := range f["partition_ids"].([]uint32) {
			m[ownerPath(f, p)] = f.only("member_id")
		}
	}
}

func (m mirror) remove(prefix, suffix string) {
	maps.DeleteFunc(m, func(path string, _ fields) bool {
		return strings.HasPrefix(path, prefix) && strings.HasSuffix(path, suffix)
	})
}

func (m mirror) apply(r *Record) {
	f, g := fieldsOf(r.Encode), r.Kind.Group()
	switch r.Kind {
	case StreamDeleted, TopicDeleted, ConsumerGroupDeleted, MemberLeft, UserDeleted, TokenDeleted, SessionClosed:
		m.remove(pathOf(g, f), "")
	case TopicCreated:
		m.put(Topics, f)
		m.put(Partitions, f)
	case PartitionsChanged:
		m.put(g, f)
		for _, p := range f["removed_partition_ids"].([]uint32) {
			m.remove(pathOf(Topics, f), fmt.Sprint("owner ", p, "/"))
		}
	case PartitionHandedOver:
		delete(m, ownerPath(f, f["partition_id"]))
		if f["member_id"] != nil {
			m[ownerPath(f, f["partition_id"])] = f.only("member_id")
		}
	case PermissionsUpdated:
		if u := m[pathOf(g, f)]; u != nil {
			u["permissions"] = f["permissions"]
		}
	case PasswordChanged:
	default:
		m.put(g, f)
	}
}

// scanAll reads the current state, and calls between after each page to get the node for the next.
func scanAll(t *testing.T, l *Log, limit uint32, between func() *Log) (mirror, Cursor) {
	m := mirror{}
	for q := (Query{Start: Current, Limit: limit}); ; l = between() {
		p := read(t, l, q, StatusOK)
		for _, item := range p.Items {
			m.put(item.Group, fieldsOf(item.Encode))
		}
		if p.Token == nil {
			return m, *p.Next
		}
		token, err := ParsePageToken(p.Token.String())
		codectest.Must(t, err)
		q.Token = &token
	}
}

// step applies a random operation. Many are rejected, which must leave no record.
func (r *rig) step(rng *rand.Rand) {
	n := func(below uint32) uint32 { return rng.Uint32N(below) }
	stream, topic, user := galgo.NumericID(n(2)), galgo.NumericID(n(2)), galgo.NumericID(1+n(2))
	name, client := fmt.Sprint("name", n(5)), galgo.ClientID{byte(1 + n(clientsMax+1))}
	group := schema.GroupRequest{Stream: stream, Topic: topic, Group: galgo.Identifier{Kind: galgo.IdentifierNamed, Name: fmt.Sprint("group", n(2))}}
	newTopic := schema.CreateTopicRequest{Stream: stream, Name: name, Partitions: n(5)}
	permissions := galgo.AllPermissions()
	permissions.Streams = []galgo.StreamPermissions{{StreamID: stream.ID, Topics: []galgo.TopicPermissions{{TopicID: topic.ID}}}}
	existing := group // Members would be rare if they had to guess a group.
	for g := range r.view().ScanConsumerGroups(stream.ID, 0, 0) {
		existing = schema.GroupRequest{Stream: galgo.NumericID(g.Stream), Topic: galgo.NumericID(g.Topic), Group: galgo.NumericID(g.ID)}
	}
	if c, ok := r.view().Client(root); !ok || c.User != metadata.RootUser {
		r.end(root, schema.OperationLogout)
		r.login(root, metadata.RootUser)
	}
	switch n(52) {
	case 0, 1:
		r.createStream(name)
	case 2:
		r.as(root, schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: stream, Name: name})
	case 3:
		if n(2) == 0 {
			r.as(root, schema.OperationDeleteStream, schema.StreamRequest{Stream: stream})
			return
		}
		r.as(root, schema.OperationBundle, schema.Bundle{
			{Operation: schema.OperationDeleteStream, Body: schema.StreamRequest{Stream: stream}.Append(nil)},
			{Operation: schema.OperationCreateStream, Body: schema.CreateStreamRequest{Name: name}.Append(nil)},
			{Operation: schema.OperationCreateTopic, Body: newTopic.Append(nil)},
		})
	case 4, 5, 6:
		r.as(root, schema.OperationCreateTopic, newTopic)
	case 7:
		expiry := codectest.Options(r.t, codectest.Option(galgo.OptionMessageExpiry, galgo.Uint64Value(uint64(1+n(2))*1e9)))
		r.as(root, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: stream, Topic: topic, Name: name, Options: expiry})
	case 8:
		r.as(root, schema.OperationBundle, schema.Bundle{
			{Operation: schema.OperationDeleteTopic, Body: schema.TopicRequest{Stream: stream, Topic: topic}.Append(nil)},
			{Operation: schema.OperationCreateTopic, Body: newTopic.Append(nil)},
			{Operation: schema.OperationCreateConsumerGroup, Body: schema.CreateGroupRequest{Stream: stream, Topic: topic, Name: name}.Append(nil)},
		}[:1+n(3)])
	case 9:
		r.as(root, schema.OperationCreatePartitions, schema.PartitionsRequest{Stream: stream, Topic: topic, Count: 1 + n(3)})
	case 10:
		r.as(root, schema.OperationDeletePartitions, schema.PartitionsRequest{Stream: stream, Topic: topic, Count: 1 + n(3)})
	case 11, 12, 13, 14:
		r.as(root, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: stream, Topic: topic, Name: group.Group.Name})
	case 15:
		r.as(root, schema.OperationDeleteConsumerGroup, group)
	case 16, 17, 18:
		r.as(client, schema.OperationLeaveConsumerGroup, existing)
	case 19:
		r.as(root, schema.OperationCreateUser, metadata.NewUser{Username: name, PasswordHash: secretHash, Active: true, Permissions: &permissions})
	case 20:
		r.as(root, schema.OperationUpdateUser, schema.UpdateUserRequest{User: user, Username: &name, Status: new(galgo.UserStatus(1 + n(2)))})
	case 21:
		r.as(root, schema.OperationDeleteUser, schema.UserRequest{User: user})
	case 22:
		if u := userAt(r.view(), user.ID); u != nil {
			r.as(root, schema.OperationChangePassword, metadata.NewPassword{User: user, Verified: u.PasswordOp, PasswordHash: secretHash})
		}
	case 23:
		r.as(root, schema.OperationUpdatePermissions, metadata.NewPermissions{User: user, Permissions: &permissions})
	case 24, 25:
		r.as(client, schema.OperationCreateToken, metadata.NewToken{Name: name, Expiry: timeOf(uint64(n(40))), Hash: metadata.TokenHash{byte(n(256))}})
	case 26:
		r.as(client, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: name})
	case 27:
		r.apply(metadata.Input{Operation: schema.OperationSweepTokens})
	case 28, 29, 30, 31:
		r.login(client, n(3))
	case 32:
		r.end(client, []schema.Operation{schema.OperationLogout, schema.OperationDetach}[n(2)])
	case 33:
		r.login(partition.NewProducer(partition.SessionlessProducer, client[:]).ID, metadata.RootUser)
	case 34:
		if p, ok := r.view().PartitionAt(stream.ID, topic.ID, 0); ok {
			w := metadata.GroupWrite{Name: name, Commits: []metadata.Commit{metadata.CommitIn(p, 1, metadata.NoEpoch, "")}}
			r.apply(metadata.Input{Operation: schema.OperationGroupWrite, Body: w.Encode()})
		}
	case 35:
		renamed := codectest.Options(r.t, codectest.Option("name", galgo.StringValue(name)))
		r.as(root, schema.OperationUpdateResource, []schema.UpdateResourceRequest{
			{Scope: galgo.ScopeStream, Stream: stream, Options: renamed},
			{Scope: galgo.ScopeTopic, Stream: stream, Topic: topic, Reset: []string{galgo.OptionMessageExpiry}},
			{Scope: galgo.ScopeUser, User: user, Options: codectest.Options(r.t, codectest.Option("status", galgo.StringValue("active")))},
		}[n(3)])
	case 36, 37:
		if u := userAt(r.view(), n(3)); u != nil {
			by := metadata.PasswordOf(u)
			for token := range r.view().Tokens(u) {
				by = metadata.Credential{Kind: metadata.CredentialToken, Op: token.Op}
			}
			by.Secret = metadata.SecretHash{1}
			r.apply(metadata.Input{Operation: schema.OperationRegister, Client: client, User: u.ID, Body: by.Append(nil)})
		}
	case 38:
		if c, ok := r.view().Client(client); ok {
			report := metadata.SessionReport{Unused: []uint64{c.Epoch}, Expired: r.view().Op() + uint64(n(2))}
			r.apply(metadata.Input{Operation: schema.OperationReportSessions, Body: report.Encode()})
		}
	default:
		r.as(client, schema.OperationJoinConsumerGroup, existing)
	}
}

// The watcher scans while the state changes, and moves between a node with the whole log and one that has started from a
// snapshot.
func TestStateAndRecordsGiveTheLaterState(t *testing.T) {
	seen := map[string]bool{}
	for seed := range testenv.Rounds(uint64(20)) {
		rng, r := rand.New(rand.NewPCG(seed, 0)), newRig(t, roomy)
		for range 200 {
			r.step(rng)
		}
		other := r.restored()
		advance := func() *Log {
			for range rng.IntN(8) {
				r.step(rng)
			}
			r.catchUp(other)
			return []*Log{r.Log, other}[rng.IntN(2)]
		}
		for range 4 {
			copied, cursor := scanAll(t, advance(), 1+rng.Uint32N(6), advance)
			for range 40 {
				node := advance()
				for more := true; more; {
					q := Query{Start: After, Cursor: cursor, Limit: 1 + rng.Uint32N(5)}
					p := read(t, node, q, StatusOK)
					if a, b := read(t, r.Log, q, StatusOK), read(t, other, q, StatusOK); show(a) != show(b) {
						t.Fatalf("seed %d: the nodes differ:\n%s\n%s", seed, show(a), show(b))
					}
					for _, record := range p.Records {
						copied.apply(record)
						seen[record.Kind.String()], seen[fmt.Sprint(record.Kind, " ", fieldsOf(record.Encode)["reason"])] = true, true
					}
					cursor, more = *p.Next, p.More
				}
				if want, _ := scanAll(t, node, LimitMax, nil); !reflect.DeepEqual(copied, want) {
					t.Fatalf("seed %d, op %d: the copy is\n%v, want\n%v", seed, cursor.Op, copied, want)
				}
			}
		}
	}
	wanted := []string{
		"consumer_group_member_left left", "consumer_group_member_left session_ended", "user_permissions_updated updated",
		"user_permissions_updated resource_deleted", "personal_access_token_deleted deleted", "personal_access_token_deleted expired",
		"session_closed logout", "session_closed expired", "session_closed revoked",
	}
	for _, name := range kindNames {
		wanted = append(wanted, name)
	}
	for _, name := range wanted {
		if !seen[name] {
			t.Errorf("no seed has produced %s", name)
		}
	}
}

func show(p Page) string {
	text := fmt.Sprint(p.Next, p.More)
	for _, r := range p.Records {
		text += fmt.Sprintln(r.Position, r.Timestamp, r.Actor, r.HasActor, r.Kind, fieldsOf(r.Encode))
	}
	return text
}
