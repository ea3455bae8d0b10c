package schemas

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/message/payload"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// Proposal is a schema that a client registers, looks up or checks. The version of a reference may be subjects.Latest.
type Proposal struct {
	Name subjects.Name
	subjects.Definition
	Normalize bool
	// These are zero unless the client gives them. An id and a GUID need the mode IMPORT.
	ID, Version uint32
	GUID        subjects.Hash
	// These are meanings of Confluent's API. Supersedes is that of a subjects.Registration. AsLatest comes with any version,
	// also -1, and wants the schema to be the latest of its subject, even if an earlier version has it.
	Supersedes, AsLatest bool
}

// candidate is a proposal as it would be stored.
type candidate struct {
	subjects.Registration
	parsed *payload.Schema
	// unparsed is why parsed is nil. Only an import stores such a text, as it is, and then the text finds that version.
	unparsed error
	// anyNamespace is metadata.NodeDefaults.AnyNamespace.
	anyNamespace bool
}

// checkNew refuses what is not fit for a new version.
func (k *candidate) checkNew() error {
	if k.Type == subjects.Protobuf && subjects.CodeOf(k.unparsed) == subjects.InvalidSchema {
		return subjects.Errorf(subjects.InvalidSchema, "%v. galgo's schema registry does not support Protobuf that does not compile, except in the mode IMPORT", k.unparsed)
	}
	if k.unparsed != nil || k.Checked.ValidateNew == subjects.Off || k.Checked.Mode == subjects.Import {
		return k.unparsed
	}
	if err := k.parsed.CheckNew(k.anyNamespace && k.Checked.ValidateNew == 0); err != nil {
		return invalid(k.Type, fmt.Errorf("%w. The config validateNewSchemas=false allows that, but readers in Java may fail", err))
	}
	return nil
}

// resolve returns the proposal as a schema whose references exist in the caller's view. The user must be allowed to read
// them, because it may read whatever its own schemas refer to.
func (c *Caller) resolve(p *Proposal) (*subjects.Schema, error) {
	s := &subjects.Schema{Context: p.Name.Context, Definition: p.Definition}
	if err := s.Check(); err != nil {
		return nil, err
	}
	s.References = slices.Clone(s.References)
	for i, r := range s.References {
		filter := subjects.WithDeleted
		if r.Version == subjects.Latest {
			filter = subjects.OnlyLive
		}
		switch target, err := c.Version(subjects.NameIn(s.Context, r.Subject), r.Version, filter); {
		case subjects.CodeOf(err) == subjects.Forbidden:
			return nil, err
		case err != nil:
			return nil, subjects.Errorf(subjects.InvalidSchema, "the reference %q: %v; register it first", r.Name, err)
		case target.Schema.Type != s.Type:
			return nil, subjects.Errorf(subjects.InvalidSchema, "the reference %q is to a schema of the type %v, want %v", r.Name, target.Schema.Type, s.Type)
		default:
			s.References[i].Version = target.Number
		}
	}
	return s, nil
}

func (c *Caller) candidateOf(p *Proposal) (*candidate, error) {
	s, err := c.resolve(p)
	if err != nil {
		return nil, err
	}
	k := &candidate{Registration: subjects.Registration{Name: p.Name, Seen: c.view.Op(), Checked: c.Table().Settings(p.Name), ID: p.ID, Version: p.Version, GUID: p.GUID}}
	k.anyNamespace = c.view.NodeDefaults().AnyNamespace
	return k, c.inTurn(func() error {
		sources, err := Sources(c.Table(), s)
		if err = cmp.Or(err, invalid(s.Type, payload.CheckSources(sources))); err != nil {
			return err
		}
		given := c.spellingOf(p, s)
		if k.parsed, k.unparsed = parse(c.Table(), s); k.unparsed != nil {
			k.Definition, k.Sum = s.Definition, given.sum
			return nil
		}
		s.Text = k.parsed.Canonical()
		if given.normalizes {
			s.Text = k.parsed.Normalized()
			slices.SortStableFunc(s.References, func(a, b subjects.Reference) int { return strings.Compare(a.Name, b.Name) })
		}
		s.Sum = sumOf(c.Table(), s)
		k.Definition, k.Sum = s.Definition, s.Sum
		if s.Text != p.Text || len(s.References) > 1 { // Every later reader parses the stored form, which may also be longer.
			k.parsed, err = c.service.Parse(c.Table(), s)
		}
		if err == nil {
			c.service.spellings.remember(given, k.Sum)
		}
		return err
	})
}

// Register adds a version to a subject, unless it has the schema already.
func (c *Caller) Register(p Proposal) (found Entry, _ error) {
	if err := p.Name.CheckSubject(); err != nil {
		return found, err
	}
	var k *candidate
	result, err := c.change(func(bool) (_ subjects.Change, err error) {
		// Serializers register every schema that they use. If it exists, that is only a read.
		v := c.recall(&p, func(sum subjects.Hash) *subjects.Version {
			return (&subjects.Registration{Name: p.Name, Sum: sum, ID: p.ID, Version: p.Version}).Existing(c.Table())
		})
		if v == nil {
			k, err = c.candidateOf(&p)
		}
		if v == nil && err == nil {
			v = c.existing(k)
		}
		if v != nil && c.mayReadVersion(v) {
			found = c.entryOf(v)
			return nil, c.checkRepeat(&p, v)
		}
		if err = cmp.Or(c.authorize(&subjects.Registration{Name: p.Name, ID: p.ID}), err); err != nil {
			return nil, err
		}
		if k.Checked.Mode != subjects.Import {
			err = k.checkNew()
		}
		if err == nil {
			err = c.admit(&k.Registration)
		}
		if err == nil && k.Existing(c.Table()) == nil {
			err = c.checkRepeat(&p, c.Table().VersionWithSum(p.Name, k.Sum, subjects.OnlyLive))
		}
		if err == nil && k.NeedsCheck() {
			err = c.demandCompatible(k)
		}
		if err == nil && k.Existing(c.Table()) == nil {
			err = c.conn.CheckNextVersion(c.ctx, p.Name)
		}
		k.Supersedes, k.Apart = p.Supersedes, err == nil && c.mayReuseID(&k.Registration)
		return &k.Registration, err
	})
	if err != nil || found.Version != nil {
		return found, err
	}
	return c.registered(k, result)
}

// mayReuseID reports whether the id of a registration may be one that stored messages have from another registry. Every reader
// would then decode those by the wrong schema.
func (c *Caller) mayReuseID(r *subjects.Registration) bool {
	const ahead = 1000 // Other registrations may come first.
	last := c.Table().LastID(r.Name.Context)
	return c.view.Level().Has(schema.IDsApart) && r.GetsUsualID(c.Table()) && c.conn.MayHaveIDs(c.ctx, last+1, last+ahead)
}

// checkRepeat refuses a further version for the schema of a live one, which may be nil. Confluent's registry tells the two apart by
// metadata, and so gives the new one another id.
func (c *Caller) checkRepeat(p *Proposal, live *subjects.Version) error {
	if live == nil || !p.AsLatest || p.ID != 0 {
		return nil
	}
	latest, _ := c.Table().Version(p.Name, subjects.Latest, subjects.OnlyLive) // There is one.
	if live.Number == cmp.Or(p.Version, latest.Number) {
		return nil
	}
	return subjects.Errorf(subjects.NotPermitted, `galgo's schema registry does not support the metadata "confluent:version", by which a schema gets a further version `+
		`and id: version %d of subject %q has this schema; leave out "version" to get that one, or delete it first`, live.Number, p.Name)
}

// registered makes an entry of the result of an op, since this node may not have applied it yet, or a deletion after it too.
func (c *Caller) registered(k *candidate, result []byte) (Entry, error) {
	id, number, err := subjects.DecodeResult(result)
	if err != nil {
		return Entry{}, subjects.Errorf(subjects.OutcomeUnknown, "%v", err)
	}
	s := c.Table().Schema(k.Name.Context, id)
	if s == nil || s.Sum != k.Sum {
		s = &subjects.Schema{Context: k.Name.Context, ID: id, Sum: k.Sum, GUID: cmp.Or(k.GUID, k.Sum), Definition: k.Definition}
	}
	return Entry{&subjects.Version{Name: k.Name, Number: number, ID: id}, s}, nil
}

func (c *Caller) existing(k *candidate) *subjects.Version {
	if v := k.Existing(c.Table()); v != nil || k.ID != 0 || k.Version != 0 {
		return v
	}
	return c.withReferencesInlined(k, subjects.OnlyLive)
}

// Lookup returns the version of a subject that has a schema.
func (c *Caller) Lookup(p Proposal, f subjects.Filter) (Entry, error) {
	refusal := c.open(p.Name)
	if refusal != nil && subjects.CodeOf(refusal) != subjects.Forbidden {
		return Entry{}, refusal
	}
	if _, err := c.Table().Subject(p.Name, f); err != nil {
		return Entry{}, cmp.Or(refusal, err)
	}
	withSum := func(sum subjects.Hash) *subjects.Version { return c.Table().VersionWithSum(p.Name, sum, f) }
	v := c.recall(&p, withSum)
	if v != nil {
		return c.entryOf(v), nil
	}
	k, err := c.candidateOf(&p)
	if err != nil {
		return Entry{}, cmp.Or(refusal, err)
	}
	v = withSum(k.Sum)
	if v == nil {
		v = c.withReferencesInlined(k, f)
	}
	if v == nil || !c.mayReadVersion(v) {
		return Entry{}, cmp.Or(refusal, k.unparsed, subjects.Errorf(subjects.SchemaNotFound, "schema not found in subject %q; galgo schema diff compares a file with its versions", p.Name))
	}
	return c.entryOf(v), nil
}

// inlinedVersionsMax is how many of the newest versions withReferencesInlined examines.
const inlinedVersionsMax = 20

// withReferencesInlined finds a version that is the candidate once its references are written out. The classes that are
// generated from Avro schemas carry that form.
func (c *Caller) withReferencesInlined(k *candidate, f subjects.Filter) *subjects.Version {
	if k.Type != subjects.Avro || k.unparsed != nil || len(k.References) > 0 {
		return nil
	}
	left := inlinedVersionsMax
	for v := range c.Table().NewestFirst(k.Name, f) {
		if s := c.Table().SchemaOf(v); s.Type == subjects.Avro && len(s.References) > 0 {
			if text, err := c.Formatted(s, "resolved"); err == nil && text == k.Text {
				return v
			}
		}
		if left--; left == 0 {
			break
		}
	}
	return nil
}

// Formatted returns the text of a schema that the last call has returned, in a format of Confluent's API.
func (c *Caller) Formatted(s *subjects.Schema, format string) (text string, _ error) {
	if format == "" {
		return s.Text, nil
	}
	if _, err := c.ReadableSources(s); err != nil { // A format can include the references.
		return "", err
	}
	err := c.inTurn(func() error {
		parsed, err := c.service.Parse(c.Table(), s)
		if err != nil { // It was imported, and the client's parser may take it.
			text = s.Text
			return nil
		}
		if text, err = parsed.Formatted(format); err != nil {
			return subjects.Errorf(subjects.InvalidSchema, "schema %d: %v", s.ID, err)
		}
		return nil
	})
	return text, err
}
