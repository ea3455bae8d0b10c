package restore

import (
	"crypto/md5"
	"fmt"
	"strings"
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// newRegistry returns a cluster that has an id of its own.
func newRegistry(t *testing.T, id byte) *catalog {
	return newCatalogWithID(t, "root", metadata.ClusterID{id}, "a")
}

func (c *catalog) registry() *subjects.View { return c.m.View().Registry() }

// register returns the id. Each reference is to version 1.
func (c *catalog) register(subject, text string, references ...string) uint32 {
	c.t.Helper()
	n := subjects.ParseName(subject)
	r := &subjects.Registration{Name: n, Seen: c.op, Checked: c.registry().Settings(n), Sum: md5.Sum([]byte(text)), Definition: subjects.Definition{Type: subjects.Avro, Text: text}}
	for _, target := range references {
		r.References = append(r.References, subjects.Reference{Name: target, Subject: target, Version: 1})
	}
	c.logged(schema.OperationAlterSubject, r)
	return r.Existing(c.registry()).ID
}

func (c *catalog) configure(name string, to subjects.Compatibility) {
	c.t.Helper()
	c.logged(schema.OperationAlterSubject, &subjects.Configuration{Name: subjects.ParseName(name), To: subjects.Settings{Compatibility: to}})
}

func (c *catalog) purge(subject string, version uint32) {
	c.t.Helper()
	for _, permanent := range []bool{false, true} {
		c.logged(schema.OperationAlterSubject, &subjects.Deletion{Name: subjects.ParseName(subject), Seen: c.op, Version: version, Permanent: permanent})
	}
}

// restoreSchemas plans as the node of the request does, and again as another node. It returns the warning or the refusal.
func (c *catalog) restoreSchemas(line timeline, source metadata.RestoreSource) string {
	c.t.Helper()
	p, err := newPlan(line, &source, c.m.View())
	if err != nil {
		return err.Error()
	}
	warnings, err := p.schemas.fitInto(c.m.View(), &source)
	if err != nil {
		return err.Error()
	}
	begin, _ := metadata.DecodeRestoreOp(metadata.RestoreOp{Step: metadata.RestoreBegin, Source: source}.Encode())
	p, _ = newPlan(line, &begin.Source, c.m.View())
	c.restore(source, p, true)
	if c.m, err = metadata.Decode(c.m.View().EncodeState(), c.m.View().EncodeClients()); err != nil {
		c.t.Fatal(err)
	}
	return strings.Join(warnings, "")
}

// wantSchemas compares each subject with its versions as number=id:text, in brackets if deleted, and the compatibilities.
func (c *catalog) wantSchemas(want string) {
	c.t.Helper()
	var got []string
	table := c.registry()
	for s := range table.SubjectsFrom(subjects.Name{}, subjects.WithDeleted) {
		got = append(got, s.Name.String())
		for v := range table.Versions(s.Name, 0, subjects.WithDeleted) {
			text := fmt.Sprintf("%d=%d:%s", v.Number, v.ID, table.SchemaOf(v).Text)
			for _, r := range table.SchemaOf(v).References {
				text += ">" + table.SchemaOf(table.Target(table.SchemaOf(v), r)).Text
			}
			if v.Deleted {
				text = "[" + text + "]"
			}
			got = append(got, text)
		}
	}
	for s := range table.AllConfigured() {
		if s.Compatibility != 0 {
			got = append(got, fmt.Sprintf("%v=%v", s.Name, s.Compatibility))
		}
	}
	if got := strings.Join(got, " "); got != want {
		c.t.Errorf("the registry has\n%s, want\n%s", got, want)
	}
}

func (c *catalog) wantMeaning(reader string, id uint32, text string) {
	c.t.Helper()
	if s := c.registry().Resolve(id, subjects.ParseName(reader)); s == nil || s.Text != text {
		c.t.Errorf("for %s the id %d means %v, want %s", reader, id, s, text)
	}
}

func newShop(t *testing.T) *catalog {
	c := newRegistry(t, 1)
	c.create("orders", 1)
	c.create("users", 1)
	c.register("shop.users-value", "user")
	c.register("shop.users-value", "secret")
	c.register(":.lib:money", "money")
	c.register("shop.orders-value", "order", "shop.users-value", ":.lib:money")
	c.register("Event", "event")
	c.register("shop.former-value", "former")
	c.configure("shop.orders-value", subjects.Full)
	c.configure("", subjects.None)
	return c
}

func ordersAs(name string) metadata.RestoreSource {
	return metadata.RestoreSource{Stream: "shop", Topic: "orders", AsStream: "shop", AsTopic: name}
}

func TestAWholeRestoreHasAllSchemas(t *testing.T) {
	line, target := timeline{from: newShop(t).backup()}, newRegistry(t, 2)
	target.register("shop.users-value", "user")
	target.register("trial", "trial")
	target.purge("trial", 0)
	target.restoreSchemas(line, metadata.RestoreSource{})
	target.wantSchemas("Event 1=4:event shop.former-value 1=5:former shop.orders-value 1=3:order>user>money shop.users-value 1=1:user 2=2:secret " +
		":.lib:money 1=1:money =NONE shop.orders-value=FULL")
}

func TestATopicBringsTheSchemasThatItsRecordsMayName(t *testing.T) {
	target := newRegistry(t, 2)
	target.restoreSchemas(timeline{from: newShop(t).backup()}, ordersAs("copy"))
	target.wantSchemas("Event 1=4:event shop.copy-value 1=3:order>user>money shop.former-value [1=5:former] shop.users-value 1=1:user 2=2:secret " +
		":.lib:money 1=1:money shop.copy-value=FULL")
	if used, _ := target.registry().MostBytes(); used > 0 {
		t.Errorf("a user is charged %d bytes", used)
	}
}

func TestDeadLettersBringTheSchemasOfOtherTopics(t *testing.T) {
	source, empty, used := newRegistry(t, 1), newRegistry(t, 2), newRegistry(t, 3)
	source.create("orders", 1)
	source.create("dead", 1)
	source.register("shop.orders-value", "old")
	source.register("shop.orders-value", "new")
	line, dead := timeline{from: source.backup()}, metadata.RestoreSource{Stream: "shop", Topic: "dead", AsStream: "shop", AsTopic: "copy"}

	empty.restoreSchemas(line, dead)
	empty.wantMeaning("shop.copy-value", 1, "old")
	empty.restoreSchemas(line, ordersAs("orders"))
	empty.wantSchemas("shop.orders-value 1=1:old 2=2:new shop.orders-value.restored [1=1:old] [2=2:new]")

	used.register("shop.orders-value", "own")
	used.restoreSchemas(line, dead)
	used.wantMeaning("shop.copy-value", 1, "old")
	used.wantMeaning("shop.orders-value", 1, "own")

	source.purge("shop.orders-value", 1)
	source.restoreSchemas(line, dead)
	source.wantSchemas("shop.orders-value 2=2:new shop.orders-value.restored [1=1:old]")
}

func TestOnlyASelectedSchemaBringsTheSubjectOfAnotherTopic(t *testing.T) {
	source, target := newShop(t), newRegistry(t, 2)
	source.create("plain", 1)
	source.register("Wrapper", "wrapper", "shop.orders-value", "shop.former-value")
	target.register("own", "user") // The stand-in of this schema is needed all the same.
	line := timeline{from: source.backup()}
	said := target.restoreSchemas(line, metadata.RestoreSource{Stream: "shop", Topic: "plain", AsStream: "shop", AsTopic: "plain"})
	for _, subject := range []string{"shop.users-value", "shop.orders-value", "shop.former-value"} {
		if v := target.registry().Encoding(subject); v != nil || said != "" {
			t.Errorf("%s is encoded by %v, and the plan says %q", subject, v, said)
		}
	}
	target.wantMeaning("shop.plain-value", 3, "order")

	said = target.restoreSchemas(line, ordersAs("orders"))
	if v := target.registry().Encoding("shop.users-value"); v.SchemaID() != 2 || !strings.Contains(said, "come too: shop.users-value.") {
		t.Errorf("the needed subject ends with %v, and the plan says %q", v, said)
	}
}

func TestARestoreChangesNoSubjectThatIsInUse(t *testing.T) {
	c := newRegistry(t, 1)
	c.create("orders", 1)
	c.register("Event", "good")
	c.register("Event", "bad")
	c.configure("Event", subjects.None)
	line := timeline{from: c.backup()}
	c.purge("Event", 2)
	c.logged(schema.OperationAlterSubject, &subjects.Configuration{Name: subjects.Name{Subject: "Event"}, From: subjects.Settings{Compatibility: subjects.None}})
	c.restoreSchemas(line, ordersAs("copy"))
	c.register("next", "next")
	c.wantSchemas("Event 1=1:good [2=2:bad] next 1=3:next")
}

func TestSchemasThatDoNotFitGetANewContext(t *testing.T) {
	line := timeline{from: newShop(t).backup()}
	for reason, prepare := range map[string]func(*catalog){
		"belongs to another schema": func(c *catalog) { c.register("own", "own") },
		"of a deleted schema":       func(c *catalog) { c.register("own", "own"); c.purge("own", 0) },
		"version 1 of subject":      func(c *catalog) { c.register("Event", "user") },
	} {
		target := newRegistry(t, 2)
		prepare(target)
		for i, topic := range []string{"a", "b"} {
			if said := target.restoreSchemas(line, ordersAs(topic)); !strings.Contains(said, reason) || !strings.Contains(said, fmt.Sprint(".restored-", i+1)) {
				t.Errorf("want %q and a new context, got %q", reason, said)
			}
		}
		target.wantMeaning("shop.a-value", target.register("shop.a-value", "own"), "own")
		target.wantMeaning("shop.a-value", 1, "user")
		target.wantMeaning("shop.a-value", 3, "order")
		target.wantMeaning("shop.b-key", 4, "event")
	}
}

func TestATopicWithoutSubjectsFindsItsNewContext(t *testing.T) {
	source, target := newRegistry(t, 1), newRegistry(t, 2)
	source.create("orders", 1)
	source.register("Event", "theirs")
	target.register("Event", "ours")
	target.restoreSchemas(timeline{from: source.backup()}, ordersAs("copy"))
	target.wantMeaning("shop.copy-value", 1, "theirs")
	target.wantMeaning("shop.other-value", 1, "ours")
}

func TestARestoreThatWouldBeDecodedWronglyIsRefused(t *testing.T) {
	target := newRegistry(t, 2)
	target.register("shop.users-value", "another")
	if said := target.restoreSchemas(timeline{from: newShop(t).backup()}, metadata.RestoreSource{}); !strings.Contains(said, "decoded wrongly") {
		t.Errorf("got %q", said)
	}
}

func TestAPointInTimeHasTheSchemasOfBothBackups(t *testing.T) {
	source, target := newRegistry(t, 1), newRegistry(t, 2)
	source.create("orders", 1)
	source.register("Part", "old")
	source.register("shop.orders-value", "order", "Part")
	line := timeline{earlier: source.backup()}
	source.purge("shop.orders-value", 0)
	source.purge("Part", 0)
	source.register("Part", "new")
	line.from, line.until = source.backup(), source.op
	target.restoreSchemas(line, metadata.RestoreSource{})
	target.wantSchemas("Part 1=3:new [2=1:old] shop.orders-value 1=2:order>old")
}

func TestSchemasAreRestoredInOpsOfBoundedSize(t *testing.T) {
	source, target := newRegistry(t, 1), newRegistry(t, 2)
	source.create("orders", 1)
	for i := range metadata.RestoreBatchMax + 1 {
		source.register("shop.orders-value", fmt.Sprint(i))
	}
	for i := range 8 {
		source.register(fmt.Sprint("large", i), strings.Repeat(fmt.Sprint(i/2), subjects.TextMax))
	}
	line, selection := timeline{from: source.backup()}, ordersAs("orders")
	p, _ := newPlan(line, &selection, target.m.View())
	var total int
	for _, op := range p.ops(1) {
		size := len(op.Encode())
		if total += size; size > 2*subjects.TextMax || total > 5*subjects.TextMax {
			t.Errorf("op %d has %d bytes, and with those before it %d", op.Index, size, total)
		}
	}
	target.restoreSchemas(line, selection)
	if s, err := target.registry().Subject(subjects.Name{Subject: "shop.orders-value"}, subjects.OnlyLive); err != nil || s.Live != metadata.RestoreBatchMax+1 {
		t.Errorf("the subject is %v, %v", s, err)
	}
}

// Each cluster is lost after it has given ids, and the next one begins a minute later from the same state.
func TestNoIDIsGivenTwiceAfterALoss(t *testing.T) {
	const minute = 60_000_000
	restore := func(sources ...metadata.RestoreSource) func(*catalog, *Contents) {
		return func(c *catalog, backup *Contents) {
			for _, source := range sources {
				c.restoreSchemas(timeline{from: backup}, source)
			}
		}
	}
	for name, comeBack := range map[string]func(*catalog, *Contents){
		"a whole restore": restore(metadata.RestoreSource{}),
		"two restores":    restore(metadata.RestoreSource{}, ordersAs("copy")),
		"a restore into a registry": func(c *catalog, backup *Contents) {
			c.configure("", subjects.Full)
			restore(metadata.RestoreSource{})(c, backup)
		},
		"a recovery": func(c *catalog, backup *Contents) {
			c.m, _ = metadata.Decode(backup.EncodeState(), backup.EncodeClients())
			c.m.Recover(&metadata.Recovery{Attempt: 1, Timestamp: c.op, LostOps: true})
			c.op, c.req = c.op+c.m.View().Op(), 100
		},
	} {
		for _, imported := range []uint32{0, 1, 1 << 30} {
			c := newRegistry(t, 1)
			if c.create("orders", 1); imported > 0 {
				c.importID(imported)
			}
			backup, last := c.backup(), map[string]uint32{}
			for life := range uint64(3) {
				if life > 0 {
					c = newRegistry(t, byte(1+life))
					c.op = life * minute
					comeBack(c, backup)
				}
				for i := range 10 {
					subject := []string{"a", ":.new:a"}[i%2]
					id := c.register(subject, fmt.Sprint(life, i))
					if id <= last[subject] {
						t.Fatalf("%s, with the id %d in the backup: cluster %d gives %s the id %d after %d", name, imported, life, subject, id, last[subject])
					}
					last[subject] = id
				}
			}
		}
	}
}

func (c *catalog) importID(id uint32) {
	n := subjects.Name{Subject: "imported"}
	c.logged(schema.OperationAlterSubject, &subjects.Configuration{Name: n, To: subjects.Settings{Mode: subjects.Import}})
	c.logged(schema.OperationAlterSubject, &subjects.Registration{Name: n, Checked: c.registry().Settings(n), ID: id, Definition: subjects.Definition{Type: subjects.Avro, Text: "x"}})
}
