package schemas

import (
	"galgo/internal/message/payload"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
)

// refreshIfUsed is Refresh for reads and sends, which must not fail because of a registry that nobody has ever used.
func (c *Caller) refreshIfUsed() error {
	if c.Table().ChangedOp() != 0 {
		return c.Refresh()
	}
	if !c.fresh {
		c.tryRefresh()
	}
	return nil
}

// reveal returns no entry to a user without rights, who must not learn what exists. One whom an ACL denies the subject may
// use the topic, and must not take it for one without a schema.
func (c *Caller) reveal(v *subjects.Version) (Entry, error) {
	switch {
	case v == nil:
	case c.mayReadVersion(v):
		return c.entryOf(v), nil
	case c.view.DeniesSubject(c.who, policy.ACLRead, v.Name):
		return Entry{}, c.view.CheckSubject(c.who, policy.ACLRead, v.Name)
	}
	return Entry{}, nil
}

// LatestOfTopic returns the version that encodes the keys or the values of a topic, or nil.
func LatestOfTopic(table *subjects.View, topic string, isKey bool) *subjects.Version {
	return table.Encoding(payload.SubjectOf(topic, isKey))
}

// RecentOfTopic returns the versions that have last encoded the values of a topic, the latest first. They end with nil, for
// the time without a schema, only if no version before them is missing. It checks no permission.
func (c *Caller) RecentOfTopic(topic string) []*subjects.Version {
	const most = 16
	table, oldest := c.Table(), uint32(1)
	recent := []*subjects.Version{LatestOfTopic(table, topic, false)}
	for v := range table.NewestFirst(table.DefaultOrRestored(payload.SubjectOf(topic, false)), subjects.WithDeleted) {
		if len(recent) == most {
			return recent
		}
		if oldest = v.Number; v != recent[0] {
			recent = append(recent, v)
		}
	}
	if oldest == 1 {
		recent = append(recent, nil)
	}
	return recent
}

// OfTopic is LatestOfTopic with the user's rights. The entry is zero if there is none.
func (c *Caller) OfTopic(topic string, isKey bool) (Entry, error) {
	if err := c.refreshIfUsed(); err != nil {
		return Entry{}, err
	}
	return c.reveal(LatestOfTopic(c.Table(), topic, isKey))
}

// OfRecord returns the version that a key or a value names, or a zero entry. Unlike ByID it ignores the subjects of other
// topics, because the id may come from another registry, and this one's schema would then read it as something else.
func (c *Caller) OfRecord(ref payload.Ref) (Entry, error) {
	v := c.holderOf(ref)
	if v == nil || ref.ID != 0 && v.Name.Subject != ref.Subject() || !c.mayReadVersion(v) {
		if err := c.refreshIfUsed(); err != nil {
			return Entry{}, err
		}
		v = c.holderOf(ref)
	}
	return c.reveal(v)
}

// OfRecordSoFar is OfRecord by what this node has applied, so it waits for no other.
func (c *Caller) OfRecordSoFar(ref payload.Ref) (Entry, error) { return c.reveal(c.holderOf(ref)) }

// MayReadSubject reports whether the user has the right to a subject of the default context, which need not exist.
func (c *Caller) MayReadSubject(subject string) bool {
	return c.mayRead(subjects.Name{Subject: subject})
}

func (c *Caller) holderOf(ref payload.Ref) (found *subjects.Version) {
	table := c.Table()
	if ref.ID == 0 {
		for s := range table.WithGUID(ref.GUID) {
			for found = range table.Holders(s, subjects.WithDeleted) {
				if c.mayReadVersion(found) {
					return found
				}
			}
		}
		return found
	}
	s := table.Resolve(ref.ID, subjects.Name{Subject: ref.Subject()})
	if s == nil {
		return nil
	}
	if v := table.VersionWith(s, ref.Subject(), subjects.WithDeleted); v != nil {
		return v
	}
	for v := range table.Holders(s, subjects.WithDeleted) {
		if topic, ok := v.Name.Topic(); ok && topic == ref.Topic {
			return v
		} else if !ok && found == nil && c.mayReadVersion(v) { // Some serializers name the subject after the record.
			found = v
		}
	}
	return found
}

// HasSubject reports whether the table that the last call has read has a subject for a key or a value, which the user may read.
func (c *Caller) HasSubject(ref payload.Ref) bool {
	latest := LatestOfTopic(c.Table(), ref.Topic, ref.IsKey)
	return latest != nil && c.mayReadVersion(latest)
}

// LastID returns the highest id of any context in the table that the last call has read.
func (c *Caller) LastID() uint32 {
	last := c.Table().LastID("") // with those that a restore has skipped
	for context := range c.Table().Contexts() {
		last = max(last, context.LastID)
	}
	return last
}

// Encoder returns the encoder of a version. An error that is no *subjects.Error is about the message type.
func (c *Caller) Encoder(v *subjects.Version, messageType string) (encoder *payload.SubjectEncoder, _ error) {
	stored, err := c.ByID(v.ID, subjects.Name{Context: v.Name.Context})
	if err != nil {
		return nil, err
	}
	err = c.inTurn(func() error {
		encoder, err = payload.NewSubjectEncoder(c.forRecords(stored), v.Name.String(), v.Number, v.ID, messageType)
		return err
	})
	return encoder, err
}

// Encode encodes a key or a value in the user's turn, because that takes many times the memory of its text.
func (c *Caller) Encode(with func([]byte) ([]byte, error), text []byte) (encoded []byte, err error) {
	err = c.inTurn(func() error {
		encoded, err = with(text)
		return err
	})
	return encoded, err
}

// CheckUnregistered is Check for a schema whose references are given as texts, so that a change of several files can be
// checked before any of them is registered.
func (c *Caller) CheckUnregistered(p Proposal, imports []payload.Source) ([]Conflict, error) {
	if err := c.open(p.Name); err != nil {
		return nil, err
	}
	k := &candidate{Registration: subjects.Registration{Name: p.Name, Checked: c.Table().Settings(p.Name), Definition: p.Definition}}
	if err := c.inTurn(func() (err error) {
		k.parsed, err = payload.Parse(payload.FormatOf(p.Type.String()), append(imports, payload.Source{Text: p.Text}))
		k.unparsed = invalid(p.Type, err)
		return k.checkNew()
	}); err != nil {
		return nil, err
	}
	return c.conflicts(k, c.Table().NewestFirst(p.Name, subjects.OnlyLive))
}

// ReadableSources is Sources for a schema that the last call has returned. An ACL can deny the user one of its references.
func (c *Caller) ReadableSources(s *subjects.Schema) ([]payload.Source, error) {
	seen := map[*subjects.Version]bool{}
	for queue := []*subjects.Schema{s}; len(queue) > 0; queue = queue[1:] {
		for _, r := range queue[0].References {
			switch v := c.Table().Target(queue[0], r); {
			case seen[v]:
			case c.view.DeniesSubject(c.who, policy.ACLRead, v.Name):
				return nil, subjects.Errorf(subjects.Forbidden, "schema %d refers to %s, on which an ACL denies the user Read; see galgo acl list", s.ID, v.Name.Describe())
			default:
				seen[v], queue = true, append(queue, c.Table().SchemaOf(v))
			}
		}
	}
	return Sources(c.Table(), s)
}
