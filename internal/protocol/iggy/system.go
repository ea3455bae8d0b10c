package iggy

import (
	"context"
	"encoding/json"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

func (a *reader) stats([]byte) galgo.Code {
	s, _, code := a.Stats()
	if code == galgo.CodeOK {
		a.body = a.layout.AppendStats(nil, StatsOf(&s))
	}
	return code
}

// StatsOf converts a node's statistics to their wire format.
func StatsOf(s *backend.Stats) wire.Stats {
	return wire.Stats{
		ProcessID: s.ProcessID, CPUUsage: s.CPUUsage, TotalCPUUsage: s.TotalCPUUsage,
		MemoryUsage: s.MemoryUsage, TotalMemory: s.TotalMemory, AvailableMemory: s.AvailableMemory,
		RunTime: s.RunTime, StartTime: s.StartTime, ReadBytes: s.ReadBytes, WrittenBytes: s.WrittenBytes,
		MessagesSize: s.MessagesSize, StreamsCount: s.StreamsCount, TopicsCount: s.TopicsCount, PartitionsCount: s.PartitionsCount,
		SegmentsCount: s.SegmentsCount, MessagesCount: s.MessagesCount, ClientsCount: s.ClientsCount, ConsumerGroupsCount: s.ConsumerGroupsCount,
		Hostname: s.Hostname, OSName: s.OSName, OSVersion: s.OSVersion, KernelVersion: s.KernelVersion,
		ServerVersion: s.ServerVersion, ServerSemver: wire.SemverOf(s.ServerVersion),
		ThreadsCount: s.ThreadsCount, FreeDiskSpace: s.FreeDiskSpace, TotalDiskSpace: s.TotalDiskSpace,
		OpenFiles: s.OpenFiles, OpenFilesLimit: s.OpenFilesLimit,
	}
}

func nodeOf(n *backend.Node) wire.ClusterNode {
	return wire.ClusterNode{
		Name: n.Name, Address: n.Address, TCP: n.TCP, QUIC: n.QUIC, HTTP: n.HTTP, WebSocket: n.WebSocket,
		Role: wire.NodeRole(n.Role), Status: wire.NodeStatus(n.Status), Replica: uint8(n.Replica),
	}
}

func (a *reader) describeOptions(body []byte) galgo.Code {
	m, err := wire.DecodeDescribeOptionsRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	a.body = a.layout.AppendOptionsOf(nil, m.Scope)
	return galgo.CodeOK
}

func (a *reader) me([]byte) galgo.Code {
	me := a.Me()
	a.body = clientDetails(&me).Append(nil)
	return galgo.CodeOK
}

func (a *reader) client(body []byte) galgo.Code {
	m, err := wire.DecodeGetClientRequest(body)
	if err != nil {
		return galgo.CodeOK
	}
	client, code := a.Client(m.ClientID)
	if code == galgo.CodeOK {
		a.body = clientDetails(&client).Append(nil)
	}
	return orNothing(code, galgo.CodeClientNotFound)
}

func (a *reader) clients([]byte) galgo.Code {
	all, code := a.Clients()
	if code != galgo.CodeOK {
		return code
	}
	list := make([]wire.ClientInfo, 0, len(all))
	for i := range all {
		list = append(list, clientInfo(&all[i]))
	}
	a.body = wire.AppendClients(nil, list)
	return galgo.CodeOK
}

func clientInfo(c *broker.Client) wire.ClientInfo {
	i := wire.ClientInfo{
		ClientID: c.ID, UserID: wire.UserIDNone, Transport: wire.Transport(c.Transport), Address: c.Address, GroupsCount: uint32(len(c.Groups)),
	}
	if c.SignedIn {
		i.UserID = c.User
	}
	return i
}

func clientDetails(c *broker.Client) wire.ClientDetails {
	d := wire.ClientDetails{ClientInfo: clientInfo(c)}
	for _, g := range c.Groups {
		d.Groups = append(d.Groups, wire.GroupMembership{StreamID: g.Stream, TopicID: g.Topic, GroupID: g.Group})
	}
	return d
}

func (a *reader) snapshot(body []byte) galgo.Code {
	m, err := wire.DecodeGetSnapshotRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	archive, code := snapshot(a.Query, &m)
	if code == galgo.CodeOK && wire.HeaderSize+len(archive) > int(a.conn.server.options.FrameMax) {
		return galgo.CodeSnapshotFileCompletionFailed
	}
	a.body = archive
	return code
}

// snapshot builds the requested diagnostic archive.
func snapshot(q *broker.Query, m *wire.GetSnapshotRequest) ([]byte, galgo.Code) {
	if code := q.CanSnapshot(); code != galgo.CodeOK {
		return nil, code
	}
	if m.Compression > wire.SnapshotDeflated {
		// Clients know further compression methods, which galgo does not implement.
		return nil, galgo.CodeFeatureUnavailable
	}
	var sections []broker.Section
	for _, t := range m.Types {
		if t == wire.SnapshotAll {
			sections = broker.Sections()
		} else {
			sections = append(sections, broker.Section(t))
		}
	}
	return q.Snapshot(sections, m.Compression == wire.SnapshotDeflated)
}

// getDamage responds with the corruption that this node has found and repaired.
func (c *conn) getDamage(ctx context.Context, r *request) {
	damage, code := r.worker.QueryNode(ctx, r.session).Corruption()
	c.respondJSON(ctx, r, damage, code)
}

func (c *conn) getLevel(ctx context.Context, r *request) {
	level, code := r.worker.QueryNode(ctx, r.session).LevelStatus()
	c.respondJSON(ctx, r, level, code)
}

// respondJSON responds with a value as JSON, or with the error if code is not CodeOK.
func (c *conn) respondJSON(ctx context.Context, r *request, value any, code galgo.Code) {
	body, err := json.Marshal(value)
	if err != nil {
		code = galgo.CodeError
	}
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	c.respondBounded(ctx, r, body)
}

// getGroups responds with this node's status in each of its consensus groups.
func (c *conn) getGroups(ctx context.Context, r *request) {
	replica, groups, code := r.worker.QueryNode(ctx, r.session).ConsensusGroups()
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	reply := wire.NodeGroups{Replica: uint8(replica), Groups: make([]wire.GroupStatus, 0, len(groups))}
	for i := range groups {
		reply.Groups = append(reply.Groups, groupStatus(&groups[i]))
	}
	c.respondBounded(ctx, r, reply.Append(nil))
}

func groupStatus(g *backend.GroupStatus) wire.GroupStatus {
	s := wire.GroupStatus{
		Group: g.Group, Stream: g.Stream, Topic: g.Topic, Partition: g.Partition, View: g.View, LogView: g.LogView,
		Head: g.Head, CommitMin: g.CommitMin, CommitMax: g.CommitMax, State: wire.GroupState(g.State), Leader: uint8(g.Leader),
	}
	for flag, set := range map[wire.GroupFlags]bool{
		wire.GroupPrimary: g.Primary, wire.GroupLed: g.Led, wire.GroupReadable: g.Readable, wire.GroupTransferring: g.Transferring,
	} {
		if set {
			s.Flags |= flag
		}
	}
	return s
}

// stepDown makes this node give up being primary.
func (c *conn) stepDown(ctx context.Context, r *request) {
	m, err := wire.DecodeStepDownRequest(r.body)
	if err != nil {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	groups, code := r.worker.QueryNode(ctx, r.session).StepDown(backend.StepDown(m))
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	var reply wire.StepDownReply
	for _, g := range groups {
		reply.Groups = append(reply.Groups, wire.SteppedDown{Group: g.Group, Outcome: wire.StepDownOutcome(g.Outcome), Successor: uint8(g.Successor)})
	}
	c.respondBounded(ctx, r, reply.Append(nil))
}

// respondBounded reserves memory for a body that may be long, and responds with it.
func (c *conn) respondBounded(ctx context.Context, r *request, body []byte) {
	q, ok := r.worker.Reserve(ctx, r.session, len(body))
	if !ok {
		return
	}
	c.respondToQuery(r, q, body)
}

func (c *conn) getAbilities(r *request) {
	abilities := wire.AbilityBundles | wire.AbilityCompressedSends
	if c.View().Level().Has(schema.BundledMembers) {
		abilities |= wire.AbilityBundledMembers
	}
	c.respond(r, abilities.Append(nil))
}
