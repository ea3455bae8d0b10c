package audit

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/backend"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// textMax bounds the lists of options and permissions in a record, in characters.
const textMax = 2000

// Change is a metadata operation whose outcome is not known yet. It gets one record, or one for each part of a bundle.
type Change struct {
	log       *Log           // nil if the operation is not recorded
	view      *metadata.View // from before the change, when the deleted or renamed resources still had their names
	who       schema.Actor
	address   string
	operation Operation
	carried   []Record // which the op carries
}

// Operation is a metadata operation that a client has requested.
type Operation struct {
	Operation schema.Operation
	Body      []byte
	Fields    schema.Body // the decoded Body; may be nil
	Retry     bool        // the client table has seen the request before
}

// BeginChange starts the audit records of an operation, which the caller must not modify afterwards. Joining and leaving a
// consumer group are routine, and are not recorded.
func (l *Log) BeginChange(view *metadata.View, who schema.Actor, address string, o Operation) *Change {
	c := &Change{view: view, who: who, address: address, operation: o}
	if l.Enabled() && !o.changesOnlyMembers() {
		c.log = l
		c.carried = c.describe()
	}
	return c
}

func (o *Operation) changesOnlyMembers() bool {
	parts := schema.PartsOf(o.Operation, o.Body)
	return len(parts) > 0 && !slices.ContainsFunc(parts, func(p schema.Part) bool { return !p.Operation.ChangesMembers() })
}

// Records returns the records for the request to carry.
func (c *Change) Records() (records []metadata.AuditRecord) {
	for i := range c.carried {
		records = append(records, c.carried[i].entry(galgo.CodeOK, nil))
	}
	return records
}

// Write writes the records with the outcomes in the response.
func (c *Change) Write(response metadata.Response) {
	if c.log != nil {
		at := c.log.cfg.Clock.Now()
		c.log.backlog.add(len(c.operation.Body)+len(response.Body), backlogMax, func() { c.format(at, response) })
	}
}

func (c *Change) format(at time.Time, response metadata.Response) {
	payload, code := backend.Result(response, galgo.CodeUnauthenticated, galgo.CodeInvalidCommand)
	var more []slog.Attr
	if response.Outcome == metadata.OutcomeReply {
		more = []slog.Attr{slog.Uint64("op", response.Op)}
	}
	records := c.carried
	var results schema.Bundle
	if c.operation.Operation == schema.OperationBundle && code == galgo.CodeOK {
		results, _ = schema.DecodeBundle(payload)
		records = records[:min(len(records), len(results))] // The other parts have not run.
	}
	for i, record := range records {
		if results != nil {
			code = results[i].Code
		}
		record.carried = response.Outcome == metadata.OutcomeReply
		record.format(at, code, more)
	}
}

// describe returns the record of the change, or of each part of a bundle.
func (c *Change) describe() (records []Record) {
	o := &c.operation
	record := c.log.Begin(c.view, c.who, c.address, "")
	add := func(op schema.Operation, fields schema.Body) {
		if update, ok := fields.(schema.UpdateResourceRequest); ok {
			op = updateActions[update.Scope]
		}
		op = cmp.Or(sameActions[op], op)
		record.action, record.about = op.String(), append(names{c.view}.of(fields), c.linkedTokens(fields)...)
		switch change := fields.(type) {
		case subjects.Change:
			record.action, record.about = DescribeSubjectChange(change)
		case queues.Change:
			record.action, record.about = DescribeQueueChange(c.view, change)
		}
		if o.Retry {
			record.about = append(record.about, slog.Bool("repeat", true))
		}
		records = append(records, record)
	}
	switch {
	case o.Operation == schema.OperationBundle:
		parts, _ := schema.DecodeBundle(o.Body) // The metadata refuses a malformed bundle.
		for _, part := range parts {
			add(part.Operation, fieldsOf(part.Operation, part.Body))
		}
	case o.Fields != nil:
		add(o.Operation, o.Fields)
	default:
		add(o.Operation, fieldsOf(o.Operation, o.Body))
	}
	return records
}

// updateActions gives an update the same action whichever operation the client has used.
var updateActions = map[galgo.OptionScope]schema.Operation{
	galgo.ScopeStream: schema.OperationUpdateStream, galgo.ScopeTopic: schema.OperationUpdateTopic, galgo.ScopeUser: schema.OperationUpdateUser,
}

// sameActions gives the variants of a change one action. For the token of another user, target_user names that user.
var sameActions = map[schema.Operation]schema.Operation{
	schema.OperationCreateUserToken: schema.OperationCreateToken, schema.OperationDeleteUserToken: schema.OperationDeleteToken,
	schema.OperationDeleteTopicByID: schema.OperationDeleteTopic,
}

// fieldsOf decodes the body of a change that a client has encoded; nil if it is malformed.
func fieldsOf(op schema.Operation, body []byte) schema.Body {
	switch op {
	case schema.OperationCreateStream:
		return orNil(schema.DecodeCreateStreamRequest(body))
	case schema.OperationUpdateStream:
		return orNil(schema.DecodeUpdateStreamRequest(body))
	case schema.OperationDeleteStream, schema.OperationPurgeStream:
		return orNil(schema.DecodeStreamRequest(body))
	case schema.OperationCreateTopic:
		return orNil(schema.DecodeCreateTopicRequest(body))
	case schema.OperationUpdateTopic:
		return orNil(schema.DecodeUpdateTopicRequest(body))
	case schema.OperationDeleteTopic, schema.OperationPurgeTopic:
		return orNil(schema.DecodeTopicRequest(body))
	case schema.OperationCreatePartitions, schema.OperationDeletePartitions:
		return orNil(schema.DecodePartitionsRequest(body))
	case schema.OperationDeleteSegments:
		return orNil(schema.DecodeDeleteSegmentsRequest(body))
	case schema.OperationCreateConsumerGroup:
		return orNil(schema.DecodeCreateGroupRequest(body))
	case schema.OperationDeleteConsumerGroup:
		return orNil(schema.DecodeGroupRequest(body))
	case schema.OperationUpdateUser:
		return orNil(schema.DecodeUpdateUserRequest(body))
	case schema.OperationUpdateResource:
		return orNil(schema.DecodeUpdateResourceRequest(body))
	case schema.OperationDeleteUser:
		return orNil(schema.DecodeUserRequest(body))
	case schema.OperationDeleteToken:
		return orNil(metadata.DecodeTokenDeletion(body))
	case schema.OperationDeleteUserToken:
		return orNil(schema.DecodeDeleteUserTokenRequest(body))
	}
	return nil
}

func orNil[T schema.Body](fields T, err error) schema.Body {
	if err != nil {
		return nil
	}
	return fields
}

// names resolves the ids in a request to names. An id that matches nothing is written as #7.
type names struct{ view *metadata.View }

// of returns the attributes that describe a change. It picks fields one by one, so that no hash of
// a secret is logged.
func (n names) of(fields schema.Body) []slog.Attr {
	switch f := fields.(type) {
	case schema.CreateStreamRequest:
		return []slog.Attr{slog.String("stream", f.Name)}
	case schema.UpdateStreamRequest:
		return []slog.Attr{n.stream(f.Stream), slog.String("new_name", f.Name)}
	case schema.StreamRequest:
		return []slog.Attr{n.stream(f.Stream)}
	case schema.CreateTopicRequest:
		return []slog.Attr{n.stream(f.Stream), slog.String("topic", f.Name), number("partitions", f.Partitions)}
	case metadata.ConfiguredTopic:
		return []slog.Attr{n.stream(f.Stream), slog.String("topic", f.Name), number("partitions", f.Partitions)}
	case schema.UpdateTopicRequest:
		return append(n.topic(f.Stream, f.Topic), slog.String("new_name", f.Name), listOf("options", topicOptions(f.Options)))
	case metadata.TopicAlteration:
		return append(n.topic(galgo.NumericID(f.Stream), galgo.NumericID(f.Topic)), aboutAlteration(&f)...)
	case metadata.ConfigChange:
		keys := map[metadata.ConfigScope]string{metadata.ConfigsOfNode: "broker", metadata.ConfigsOfGroup: "group"}
		return []slog.Attr{slog.String(keys[f.Scope], f.Name), listOf("configs", strings.Fields(string(f.Values)))}
	case metadata.TopicDeletion:
		return n.topic(galgo.NumericID(f.Stream), galgo.NumericID(f.Topic))
	case schema.TopicRequest:
		return n.topic(f.Stream, f.Topic)
	case schema.PartitionsRequest:
		return append(n.topic(f.Stream, f.Topic), number("partitions", f.Count))
	case schema.DeleteSegmentsRequest:
		return append(n.topic(f.Stream, f.Topic), number("partition", f.PartitionID), number("segments", f.Segments))
	case schema.CreateGroupRequest:
		return append(n.topic(f.Stream, f.Topic), slog.String("group", f.Name))
	case schema.GroupRequest:
		return append(n.topic(f.Stream, f.Topic), n.group(f.Stream, f.Topic, f.Group))
	case metadata.NewUser:
		return []slog.Attr{slog.String("target_user", f.Username), listOf("rights", n.rights(f.Permissions))}
	case schema.UpdateUserRequest:
		about := []slog.Attr{n.user(f.User)}
		if f.Username != nil {
			about = append(about, slog.String("new_name", *f.Username))
		}
		if f.Status != nil {
			about = append(about, slog.Bool("active", *f.Status != galgo.UserInactive))
		}
		return about
	case schema.UpdateResourceRequest:
		return n.update(f)
	case schema.UserRequest:
		return []slog.Attr{n.user(f.User)}
	case metadata.NewPassword:
		return []slog.Attr{n.user(f.User)}
	case metadata.PasswordReset:
		return []slog.Attr{n.user(f.User)}
	case metadata.NewUserToken:
		return []slog.Attr{n.user(f.User), slog.String("token_name", f.Token.Name)}
	case schema.DeleteUserTokenRequest:
		return []slog.Attr{n.user(f.User), slog.String("token_name", f.Name)}
	case metadata.NewPermissions:
		if f.Revoked != nil {
			return []slog.Attr{n.user(f.User), listOf("granted", n.rights(f.Permissions)), listOf("revoked", n.rights(f.Revoked))}
		}
		return []slog.Attr{n.user(f.User), listOf("rights", n.rights(f.Permissions))}
	case policy.PrincipalChange:
		return principalChange(f)
	case metadata.NewToken:
		return []slog.Attr{slog.String("token_name", f.Name)}
	case metadata.TokenDeletion:
		return []slog.Attr{slog.String("token_name", f.Name)}
	}
	return nil
}

func principalChange(c policy.PrincipalChange) []slog.Attr {
	if on, is := c.Enforcement(); is {
		return []slog.Attr{slog.Bool("acls_enforced", on)}
	}
	about := []slog.Attr{slog.String("target_user", strings.TrimPrefix(policy.PrincipalOf(c.Name), policy.UserPrefix))}
	if c.Name == policy.AnyUser {
		about = nil
	}
	addList := func(key string, acls []policy.ACL) {
		var texts []string
		for _, a := range acls {
			texts = append(texts, a.String())
		}
		if texts != nil {
			about = append(about, listOf(key, texts))
		}
	}
	addList("acls_removed", c.Remove)
	addList("acls_added", c.Add)
	for d, set := range c.SetRate {
		if set {
			about = append(about, slog.Uint64(policy.QuotaKind(d).String(), c.Rates[d]))
		}
	}
	var quotas []string
	for _, q := range c.Quotas {
		quotas = append(quotas, q.String())
	}
	if quotas != nil {
		about = append(about, listOf("quotas", quotas))
	}
	return about
}

func (n names) update(f schema.UpdateResourceRequest) []slog.Attr {
	u, _ := f.Parse() // The record of an invalid request has no new values.
	about := []slog.Attr{n.stream(f.Stream)}
	switch f.Scope {
	case galgo.ScopeUser:
		return n.of(schema.UpdateUserRequest{User: f.User, Username: u.Name, Status: u.Status})
	case galgo.ScopeTopic:
		about = append(n.topic(f.Stream, f.Topic), listOf("options", topicOptions(f.Options)), listOf("reset", f.Reset))
	}
	if u.Name != nil {
		about = append(about, slog.String("new_name", *u.Name))
	}
	return about
}

func number(key string, n uint32) slog.Attr { return slog.Uint64(key, uint64(n)) }

func listOf(key string, items []string) slog.Attr {
	return slog.String(key, fmt.Sprintf("%.*s", textMax, strings.Join(items, " ")))
}

func asGiven(id galgo.Identifier) string {
	if id.Kind == galgo.IdentifierNamed {
		return id.String()
	}
	return "#" + id.String()
}

func (n names) stream(id galgo.Identifier) slog.Attr {
	if s, ok := n.view.Stream(id); ok {
		return slog.String("stream", s.Name)
	}
	return slog.String("stream", asGiven(id))
}

func (n names) topic(stream, topic galgo.Identifier) []slog.Attr {
	name := asGiven(topic)
	if t, err := n.view.Topic(stream, topic); err == nil {
		name = t.Name
	}
	return []slog.Attr{n.stream(stream), slog.String("topic", name)}
}

func (n names) group(stream, topic, group galgo.Identifier) slog.Attr {
	if t, err := n.view.Topic(stream, topic); err == nil {
		if g, ok := n.view.ConsumerGroup(t, group); ok {
			return slog.String("group", g.Name)
		}
	}
	return slog.String("group", asGiven(group))
}

func (n names) user(id galgo.Identifier) slog.Attr {
	if u, ok := n.view.User(id); ok {
		return slog.String("target_user", u.Name)
	}
	return slog.String("target_user", asGiven(id))
}

// topicOptions lists the keys of options, with values only for those that delete messages. Other
// values could be secrets, such as an encryption key.
func topicOptions(options codec.Options) (list []string) {
	entries, _ := options.Entries() // The metadata refuses malformed options.
	for _, o := range entries {
		key := o.Key.String()
		if key == galgo.OptionMessageExpiry || key == galgo.OptionMaxTopicSize {
			key += "=" + o.Value.String()
		}
		list = append(list, key)
	}
	return list
}

// aboutAlteration has all configs afterwards, and the name and the options only if they change.
func aboutAlteration(a *metadata.TopicAlteration) []slog.Attr {
	about := []slog.Attr{number("partitions_added", a.Added), listOf("configs", strings.Fields(string(a.To.Configs.WithoutNotes())))}
	if a.Name != "" {
		about = append(about, slog.String("new_name", a.Name))
	}
	var changed codec.Options
	for i := range schema.TopicSettings {
		s := &schema.TopicSettings[i]
		if s.Option == "" || s.Config != "" && a.To.Configs.Get(s.Config) != a.From.Configs.Get(s.Config) {
			continue
		}
		was, _ := s.OptionIn(&a.From)
		if is, _ := s.OptionIn(&a.To); is.String() != was.String() {
			changed = schema.AppendOption(changed, s.Option, is)
		}
	}
	if changed != nil {
		about = append(about, listOf("options", topicOptions(changed)))
	}
	return about
}

// rights lists permissions as read_users, shop:poll_messages and shop/orders:send_messages.
func (n names) rights(p *galgo.Permissions) (list []string) {
	for _, g := range permission.Grants(p) {
		var prefix string
		switch on := g.Target; len(on) {
		case 1:
			prefix = quoteIfNeeded(n.stream(galgo.NumericID(on[0])).Value.String()) + ":"
		case 2:
			path := n.topic(galgo.NumericID(on[0]), galgo.NumericID(on[1]))
			prefix = quoteIfNeeded(path[0].Value.String()) + "/" + quoteIfNeeded(path[1].Value.String()) + ":"
		}
		for _, name := range g.Names {
			list = append(list, prefix+name)
		}
	}
	return list
}
