package schema

import (
	"testing"

	"galgo"
	"galgo/internal/message/codec"
)

// Whatever spelling a client asks by, the topic keeps one state, and is told in both.
func TestSpellingsOfDurability(t *testing.T) {
	const (
		replicated = "consumer_offset_durability=replicated durability=replicated"
		persisted  = "consumer_offset_durability=persisted durability=persisted"
	)
	for _, c := range []struct {
		name                           string
		messages, offsets, enforceSync string // "": not sent
		want                           Durability
		code                           galgo.Code
		explicit                       string // of what is told: the three keys that the client counts as set
	}{
		{name: "nothing", want: DurabilityDefault},
		{name: "what stable clients send by themselves", messages: "replicated", offsets: "replicated", want: DurabilityDefault},
		{name: "persisted", messages: "persisted", offsets: "replicated", want: DurabilityFsync, explicit: persisted + " enforce_fsync=true"},
		{name: "persisted offsets", messages: "replicated", offsets: "persisted", want: DurabilityFsync, explicit: persisted + " enforce_fsync=true"},
		{name: "any case", messages: "PerSisted", want: DurabilityFsync, explicit: persisted + " enforce_fsync=true"},
		{name: "both spellings", messages: "persisted", enforceSync: "true", want: DurabilityFsync, explicit: persisted + " enforce_fsync=true"},
		{name: "the earlier one", enforceSync: "true", want: DurabilityFsync, explicit: persisted + " enforce_fsync=true"},
		{name: "memory", enforceSync: "false", want: DurabilityMemory, explicit: "enforce_fsync=false"},
		{name: "memory by a stable client", messages: "replicated", offsets: "replicated", enforceSync: "false", want: DurabilityMemory, explicit: "enforce_fsync=false"},
		{name: "contradiction", messages: "persisted", enforceSync: "false", code: galgo.CodeInvalidOptionValue},
		{name: "another word", messages: "fsync", code: galgo.CodeInvalidOptionValue},
		{name: "another word for offsets", offsets: "true", code: galgo.CodeInvalidOptionValue},
	} {
		var sent []galgo.Header
		for key, value := range map[string]string{"durability": c.messages, "consumer_offset_durability": c.offsets, "enforce_fsync": c.enforceSync} {
			if value != "" {
				sent = append(sent, option(key, galgo.StringValue(value)))
			}
		}
		o, err := ParseTopicOptions(block(t, sent...), 1)
		if code, _ := galgo.CodeOf(err); code != c.code || o.Durability() != c.want {
			t.Errorf("%s: %v, %v, want %v, %v", c.name, o.Durability(), err, c.want, c.code)
		}
		if err != nil {
			continue
		}
		info := TopicInfo{Options: o.AppendExplicit(nil), DerivedOptions: o.AppendDerived(nil)}
		info.AddDurabilityOptions()
		derived := replicated + " enforce_fsync=false"
		switch c.want {
		case DurabilityFsync:
			derived = ""
		case DurabilityMemory:
			derived = replicated
		}
		if got := toldDurability(t, info.Options); got != c.explicit {
			t.Errorf("%s: told as set %q, want %q", c.name, got, c.explicit)
		}
		if got := toldDurability(t, info.DerivedOptions); got != derived {
			t.Errorf("%s: told as filled in %q, want %q", c.name, got, derived)
		}
	}
}

// toldDurability lists the entries that tell of durability. The block is in the order of keys.
func toldDurability(t *testing.T, b codec.Options) (told string) {
	t.Helper()
	entries, err := b.Entries()
	must(t, err)
	last := ""
	for _, e := range entries {
		key := string(e.Key.Data)
		if key <= last {
			t.Errorf("key %s comes behind %s", key, last)
		}
		last = key
		if isLaterSpelling(key) || key == "enforce_fsync" {
			if told != "" {
				told += " "
			}
			told += key + "=" + e.Value.String()
		}
	}
	return told
}

func TestDurabilityIsSetAtCreationAlone(t *testing.T) {
	for _, key := range laterSpellings {
		err := CheckTopicUpdate(block(t, option(key, galgo.StringValue("replicated"))))
		if code, _ := galgo.CodeOf(err); code != galgo.CodeUnsupportedOptionKey {
			t.Errorf("update of %s: %v", key, err)
		}
	}
	if _, err := ParseTopicOptions(block(t, option("durability", galgo.BoolValue(true))), 1); err == nil {
		t.Error("a durability that is no text is taken")
	}
}
