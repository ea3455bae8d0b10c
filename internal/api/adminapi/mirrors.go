package adminapi

import (
	"slices"
	"time"

	"galgo/internal/api/permission"
)

// The calls about mirrors. Those that need manage_servers also need manage_streams and manage_users.
var (
	CreateMirror = define[MirrorRequest, MirrorPlan](Call{
		Command: 9139, Name: "mirror.create", Needs: permission.ManageServers, NoRetry: true, Body: BodyRights,
		Routes: []string{"POST /v1/mirrors"}, Advice: seeMirrors,
	})
	UpdateMirror = define[MirrorRequest, MirrorPlan](Call{
		Command: 9140, Name: "mirror.update", Needs: permission.ManageServers, Body: BodyRights,
		Routes: []string{"PUT /v1/mirrors/{mirror}"}, Advice: seeMirrors,
	})
	ListMirrors = define[None, MirrorList](Call{
		Command: 9141, Name: "mirror.list", Needs: permission.ReadServers,
		Routes: []string{"GET /v1/mirrors"}, Advice: "GET /v1/overview shows the problems of the cluster",
	})
	GetMirror = define[NamedMirror, Mirror](Call{
		Command: 9142, Name: "mirror.status", Needs: permission.ReadServers,
		Routes: []string{"GET /v1/mirrors/{mirror}"}, Advice: seeMirrors,
	})
	DeleteMirror = define[MirrorDeletion, None](Call{
		Command: 9143, Name: "mirror.delete", Needs: permission.ManageServers, NoRetry: true,
		Routes: []string{"DELETE /v1/mirrors/{mirror}"}, Advice: seeMirrors,
	})
	AcceptMirrorLoss = define[MirrorTopics, AcceptedLoss](Call{
		Command: 9144, Name: "mirror.accept_loss", Needs: permission.ManageServers, NoRetry: true, Body: BodyRights,
		Routes: []string{"POST /v1/mirrors/{mirror}/accept-loss"}, Advice: seeMirrors,
	})
	PromoteMirror = define[PromoteRequest, Promotion](Call{
		Command: 9145, Name: "mirror.promote", Needs: permission.ManageServers, Body: BodyRights,
		Routes: []string{"POST /v1/mirrors/{mirror}/promote"}, Advice: seeMirrors,
	})
	VerifyMirror = define[VerifyMirrorRequest, MirrorVerification](Call{
		Command: 9146, Name: "mirror.verify", Needs: permission.ManageServers, Body: BodyRights,
		Routes: []string{"POST /v1/mirrors/{mirror}/verify"}, Advice: seeMirrors,
	})
)

const seeMirrors = "GET /v1/mirrors shows the mirrors and their topics"

// MirrorTimeout is how long a node works on a call about mirrors. The response must arrive within the 30 s after which
// clients give up the connection.
const MirrorTimeout = 28 * time.Second

// The values of Mirror.State and MirroredTopic.State.
//
//client:copy
const (
	MirrorCopying   = "copying"
	MirrorFollowing = "following"
	MirrorWaiting   = "waiting"
	MirrorStopped   = "stopped"
	MirrorPaused    = "paused"
	MirrorPromoting = "promoting"
	MirrorPromoted  = "promoted"
)

// The values of MirrorSettings.Without.
//
//client:copy
const (
	MirrorSchemas   = "schemas"
	MirrorDenials   = "denials"
	MirrorProtected = "protected"
)

// MirrorParts lists those values.
var MirrorParts = []string{MirrorSchemas, MirrorDenials, MirrorProtected}

// NamedMirror is a request about one mirror.
type NamedMirror struct {
	Name string `json:"name"`
}

// MirrorDeletion deletes a mirror. Its promoted topics stay.
//
//client:copy
type MirrorDeletion struct {
	Name string `json:"name"`
	// WithTopics deletes the other topics in the same step. Without it there must be none.
	WithTopics bool `json:"with_topics,omitempty"`
}

// MirrorList has all mirrors.
type MirrorList struct {
	Mirrors []Mirror `json:"mirrors"`
}

// AcceptedLoss counts the stopped partitions that go on.
type AcceptedLoss struct {
	Partitions int `json:"accepted"`
}

// MirrorSecurity says how a mirror connects and logs in. It has no secrets.
//
//client:copy
type MirrorSecurity struct {
	TLS bool `json:"tls,omitempty"`
	// CA replaces the system's root certificates, and Certificate is the chain of a client certificate. Both are PEM.
	CA          string `json:"ca,omitempty"`
	Certificate string `json:"certificate,omitempty"`
	// AnyHostname accepts a trusted certificate whatever host it names.
	AnyHostname bool `json:"any_hostname,omitempty"`
	// Mechanism is PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, or empty for no SASL.
	Mechanism string `json:"mechanism,omitempty"`
	// TokenURL and Scope are for OAUTHBEARER, where username and password are the client's id and secret.
	TokenURL string `json:"token_url,omitempty"`
	Scope    string `json:"scope,omitempty"`
}

// MirrorCredentials are stored encrypted, and never returned.
//
//client:copy
type MirrorCredentials struct {
	Username         string `json:"username,omitempty"`
	Password         string `json:"password,omitempty"`
	Key              string `json:"key,omitempty"` // of the client certificate, PEM
	RegistryUsername string `json:"registry_username,omitempty"`
	RegistryPassword string `json:"registry_password,omitempty"`
}

// MirrorSettings say what a mirror copies.
//
//client:copy
type MirrorSettings struct {
	Brokers  []string       `json:"brokers"`
	Security MirrorSecurity `json:"security,omitzero"`
	// Topics and Exclude are names in which * stands for any text. Without Topics, all are copied but the source's own.
	Topics  []string `json:"topics,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
	// Rate limits the bytes per second that each node fetches. 0 means no limit.
	Rate uint64 `json:"rate,omitempty"`
	// ACLs copies all ACLs, and not only the denials.
	ACLs bool `json:"acls,omitempty"`
	// Registry is the URL of the schema registry to follow, or those of its nodes with commas. A galgo source needs none.
	Registry string `json:"registry,omitempty"`
	// Without names what the copies may lack: MirrorSchemas, MirrorDenials or MirrorProtected.
	Without []string `json:"without,omitempty"`
	// Whole means that all else follows. The server sets it when it has checked that, so it is false only in a mirror from before galgo cluster upgrade.
	Whole bool `json:"whole,omitempty"`
	// LocalRetention, unless it is empty, is the topic option local_retention of each copy that is not compacted.
	LocalRetention string `json:"local_retention,omitempty"`
	Paused         bool   `json:"paused,omitempty"`
}

// Carries reports whether the mirror copies something that MirrorSettings.Without can name.
func (s *MirrorSettings) Carries(part string) bool {
	return s.Whole && !slices.Contains(s.Without, part)
}

// MirrorRequest creates a mirror, or replaces its settings.
//
//client:copy
type MirrorRequest struct {
	Name string `json:"name"`
	MirrorSettings
	// An update without Credentials keeps them, unless it changes where or how they are sent.
	Credentials *MirrorCredentials `json:"credentials,omitempty"`
	DryRun      bool               `json:"dry_run,omitempty"`
	// An update with IfSettings fails with CodeLifecycleBusy unless the mirror still has these.
	IfSettings *MirrorSettings `json:"if_settings,omitempty"`
}

// MirrorPlan is the result of checking a source.
//
//client:copy
type MirrorPlan struct {
	ClusterID string               `json:"cluster_id"`
	Topics    []PlannedMirrorTopic `json:"topics"`
	Groups    int                  `json:"groups"`           // with commits in these topics
	Queues    int                  `json:"queues,omitempty"` // and share groups
	// SizeKnown is false if the source does not tell this login its sizes.
	SizeKnown bool             `json:"size_known"`
	Omissions []MirrorOmission `json:"omissions,omitempty"`
	Warnings  []string         `json:"warnings,omitempty"`
}

// PlannedMirrorTopic is a topic that a mirror will copy.
//
//client:copy
type PlannedMirrorTopic struct {
	Name       string `json:"name"`
	Partitions int    `json:"partitions"`
	Offsets    uint64 `json:"offsets"`
	Bytes      uint64 `json:"bytes"`
}

// MirrorOmission is something that a mirror cannot copy.
//
//client:copy
type MirrorOmission struct {
	Kind   string `json:"kind"` // topic, config, group, offsets, queue, acl, schema, protection, or kept for a denial that the source no longer has
	Name   string `json:"name"`
	Reason string `json:"reason"`
	// Misread means that another schema here, or a read-only subject, keeps a schema out, so its records are decoded wrongly or not at all.
	Misread bool `json:"misread,omitempty"`
	// Essential means that without it records may be misread, shown to a user who is denied them or unprotected, or that finished jobs run again.
	Essential bool `json:"essential,omitempty"`
}

// Mirror is the status of a mirror.
//
//client:copy
type Mirror struct {
	Name      string         `json:"name"`
	Settings  MirrorSettings `json:"settings"`
	ClusterID string         `json:"cluster_id"`
	CreatedAt time.Time      `json:"created_at"`
	// State is the first that applies of promoted, paused, stopped (a partition has), waiting (see Delays), copying (there is no
	// CompleteAt yet) and following.
	State string `json:"state"`
	// CompleteAt is a time at which the source had no record and no commit in the mirrored topics that is missing here.
	CompleteAt time.Time `json:"complete_at,omitzero"`
	// ConsistentAt is the time of the point to which PromoteRequest.Lost goes back, if there is one.
	ConsistentAt time.Time `json:"consistent_at,omitzero"`
	// LacksPoint means that the source is galgo and the copy has been complete, but that it has no such point.
	LacksPoint bool            `json:"lacks_point,omitempty"`
	Topics     []MirroredTopic `json:"topics"`
	// FetchedBytes counts since the nodes have started.
	FetchedBytes   uint64 `json:"fetched_bytes"`
	BytesPerSecond uint64 `json:"bytes_per_second"`
	// Throttled means that a quota of the source limits that rate.
	Throttled bool `json:"throttled,omitempty"`
	// Delays say why work has been waiting for some seconds. It goes on by itself once the cause is gone.
	Delays    []string         `json:"delays,omitempty"`
	Omissions []MirrorOmission `json:"omissions,omitempty"`
}

// MirroredTopic is the status of one topic of a mirror.
//
//client:copy
type MirroredTopic struct {
	Name       string `json:"name"`
	State      string `json:"state"` // following, stopped, promoting or promoted
	Partitions int    `json:"partitions"`
	// Measured counts the partitions whose end at the source is known. The next three fields cover only these.
	Measured int `json:"measured"`
	// Copied and Lag divide the offsets that the source had when it was last asked.
	Copied uint64 `json:"copied"`
	Lag    uint64 `json:"lag"`
	// LagMillis is the longest time since a partition had all that the source had, or since its copy began.
	LagMillis uint64       `json:"lag_ms"`
	Stops     []MirrorStop `json:"stops,omitempty"`
	// Stray counts the offsets that were written at the source after the promotion, and so are missing here.
	Stray           uint64 `json:"stray,omitempty"`
	RetentionPaused bool   `json:"retention_paused,omitempty"`
	// Queues names the queues and share groups that the topic gets at its promotion.
	Queues []string `json:"queues,omitempty"`
}

// Follows reports whether the promotion of the topic has yet to begin.
func (t *MirroredTopic) Follows() bool { return t.State == MirrorFollowing || t.State == MirrorStopped }

// MirrorTotals sum up the topics of a mirror. All but Stray cover only those that follow.
type MirrorTotals struct {
	Following, Stopped    int // partitions
	Lag, LagMillis, Stray uint64
}

// Totals sums up the topics.
func (m *Mirror) Totals() (sum MirrorTotals) {
	for _, t := range m.Topics {
		if sum.Stray += t.Stray; !t.Follows() {
			continue
		}
		stopped := 0
		for _, s := range t.Stops {
			if s.Partition < 0 {
				stopped = t.Partitions
			} else if !s.Accepted {
				stopped++
			}
		}
		sum.Following, sum.Stopped = sum.Following+t.Partitions, sum.Stopped+min(stopped, t.Partitions)
		sum.Lag, sum.LagMillis = sum.Lag+t.Lag, max(sum.LagMillis, t.LagMillis)
	}
	return sum
}

// MirrorStop says why a partition is no longer copied.
//
//client:copy
type MirrorStop struct {
	Partition int32  `json:"partition"` // -1 for the whole topic
	Reason    string `json:"reason"`    // deleted, recreated, truncated, purged, expired, tombstones, unreadable, unverified or promoted
	Text      string `json:"text"`      // what has happened, and what to do
	// Accepted means that the copy has gone on without what was lost.
	Accepted bool `json:"accepted,omitempty"`
}

// MirrorTopics selects topics of a mirror by patterns, or else all.
//
//client:copy
type MirrorTopics struct {
	Name   string   `json:"name"`
	Topics []string `json:"topics,omitempty"`
}

// PromoteRequest is one attempt to open mirrored topics for sends. Repeat it until it is done.
//
//client:copy
type PromoteRequest struct {
	MirrorTopics
	// Lost does not ask the source, and accepts that records and commits may be missing. It hides what was copied after the
	// last point at which transactions and commits agree, which only a galgo source has.
	Lost bool `json:"lost,omitempty"`
	// PartialTransactions, with Lost, hides nothing, and needs no point.
	PartialTransactions bool `json:"partial_transactions,omitempty"`
	// Consistent is the opposite, and the default.
	Consistent bool `json:"consistent,omitempty"`
	// Force accepts omissions, and groups that still have members at the source.
	Force  bool `json:"force,omitempty"`
	DryRun bool `json:"dry_run,omitempty"`
}

// Promotion is the result of a PromoteRequest. What waiting cannot cure is an error instead.
//
//client:copy
type Promotion struct {
	Done   bool     `json:"done"`
	Topics []string `json:"topics"`
	// Waits say why it is not done.
	Waits []string `json:"waits,omitempty"`
	// Warnings say what may be missing, and what is left to do.
	Warnings []string `json:"warnings,omitempty"`
}

// VerifyMirrorRequest compares a part of a mirror with its source. Repeat it with the Cursor of each result until that is empty.
//
//client:copy
type VerifyMirrorRequest struct {
	MirrorTopics
	Cursor string `json:"cursor,omitempty"`
}

// MirrorVerification is the result of one VerifyMirrorRequest.
//
//client:copy
type MirrorVerification struct {
	Cursor     string `json:"cursor,omitempty"`
	Partitions int    `json:"partitions"` // that it has finished
	Records    uint64 `json:"records"`    // that are equal
	Bytes      uint64 `json:"bytes"`
	// Compacted counts the records that compaction has removed on one side only, and Lag the offsets that are not copied yet.
	Compacted   uint64   `json:"compacted"`
	Lag         uint64   `json:"lag"`
	Differences []string `json:"differences,omitempty"`
}
