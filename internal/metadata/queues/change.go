package queues

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Definition is what a client says about a new queue.
type Definition struct {
	Name  string
	Start Start
	// ShareGroup selects Kafka's defaults.
	ShareGroup bool
	Patch
}

// Check returns a *galgo.Error if no queue can have the definition. Only one that passes can be encoded.
func (d *Definition) Check() error {
	if galgo.ValidateName(d.Name) != nil {
		return galgo.Errorf(galgo.CodeInvalidConsumerGroupName, "the name of a queue is %.300q, want 1 to %d bytes of UTF-8", d.Name, galgo.NameMax)
	}
	if d.Start.Latest && d.Start.Time != 0 {
		return invalid("a queue starts either at the end or at a time, not at both")
	}
	return Defaults(d.ShareGroup).With(d.Patch).Check()
}

// Action is what a Change does. The numbers are stored.
type Action uint8

// The actions.
const (
	Create Action = 1 + iota
	Update
	Delete
)

// storedRemembering stands for Delete with Change.Remember.
const storedRemembering = Delete + 1

func (a Action) String() string {
	return [...]string{Create: "create", Update: "update", Delete: "delete"}[a]
}

// Change is the body of schema.OperationAlterQueue. Ids of topics and names of queues are reused, so it has more to tell them by.
//
//	size  field
//	   1  version      1
//	   1  action       1: create; 2: update; 3: delete; 4: delete and remember, from level 6
//	   8  stream, topic
//	   8  created at   of the topic
//	   4  id           of the queue; ignored by a creation
//	   n  definition   as in the snapshot, with only the settings that the client has given
//	   9  backlog      partitions u32, fences u32, hashes u8; only in a creation that has one, from level 7
type Change struct {
	Action         Action
	Stream, Topic  uint32
	TopicCreatedAt uint64
	ID             uint32
	Definition
	// Remember keeps the name of a deleted queue; see Deleted.
	Remember bool
	// Backlog makes the creation of an ordered queue depend on a check of its keys.
	Backlog *Backlog
}

// Backlog is what a node has found in the messages that an ordered queue will take on, and the state of their topic at that time.
type Backlog struct {
	Partitions uint32
	Fences     uint32           // see schema.KeyMoves
	Hashes     schema.KeyHashes // with which all keys agree
}

func (c Change) Append(b []byte) []byte {
	if c.Action == Delete && c.Remember {
		c.Action = storedRemembering
	}
	b = le.AppendUint32(le.AppendUint32(append(b, stored.BodyVersion, uint8(c.Action)), c.Stream), c.Topic)
	b = c.Definition.Append(le.AppendUint32(le.AppendUint64(b, c.TopicCreatedAt), c.ID))
	if c.Backlog == nil {
		return b
	}
	return append(le.AppendUint32(le.AppendUint32(b, c.Backlog.Partitions), c.Backlog.Fences), uint8(c.Backlog.Hashes))
}

// DecodeChange reads what Change.Append has written.
func DecodeChange(body []byte) (Change, error) {
	r := stored.NewReader("alter queue body", body)
	r.Version(stored.BodyVersion)
	c := Change{Action(r.Uint8()), r.Uint32(), r.Uint32(), r.Uint64(), r.Uint32(), readDefinition(r), false, nil}
	if c.Action == Create && r.Err() == nil && r.Left() > 0 {
		c.Backlog = &Backlog{r.Uint32(), r.Uint32(), schema.KeyHashes(r.Uint8())}
	}
	if c.Action == storedRemembering {
		c.Action, c.Remember = Delete, true
	}
	if c.Action < Create || c.Action > Delete {
		r.Fail(stored.ErrVersion, "the change of a queue has the unknown action %d", uint8(c.Action))
	}
	return c, r.End()
}
