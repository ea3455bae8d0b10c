package cli

import (
	"maps"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/units"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata/schema"
)

var originRemarks = map[topics.Origin]string{
	topics.OriginCluster: "default of the cluster", topics.OriginNode: "default of the node", topics.OriginKept: "since its creation", topics.OriginDefault: "default",
}

// addSettings adds a topic's settings to its properties. A user who may not read them gets those that a list of topics has.
func addSettings(t *table, v *topic) {
	for _, s := range v.Settings {
		if s.Name == galgo.OptionLocalRetention {
			s.Value = inYears(s.Value)
		}
		plain := s.Value
		if topics.Origin(s.Origin) == topics.OriginDefault { // It is the only remark that scripts expect.
			plain += " (default)"
		}
		t.add(s.Name, dualCell{plain, withRemarks(s.Value, originRemarks[topics.Origin(s.Origin)], s.Note)})
	}
	if len(v.Settings) == 0 {
		for _, key := range slices.Sorted(maps.Keys(v.Options)) {
			t.add(key, v.Options[key])
		}
	}
}

func creationOptions(t client.Topic, settings []client.TopicSetting) map[string]string {
	described := make([]adminapi.TopicSetting, len(settings))
	for i, s := range settings {
		described[i] = adminapi.TopicSetting(s)
	}
	return topics.CreationOptions(t.Options, t.DefaultOptions, t.MessageExpiry, t.MaxSize, described)
}

// settingsInList returns the settings that a list of topics has beside their options. They give the limits their meaning.
func settingsInList(t client.Topic) (all []client.TopicSetting) {
	if t.RetentionBytes != galgo.Never {
		all = append(all, client.TopicSetting{Name: schema.ConfigRetentionBytes, Value: units.Limit(t.RetentionBytes)})
	}
	if hasLimit(t) && !t.DeletesUnread {
		all = append(all, client.TopicSetting{Name: schema.ConfigKeepUnread, Value: "true"})
	}
	return all
}

func withRemarks(text string, remarks ...string) string {
	remarks = slices.DeleteFunc(remarks, func(remark string) bool { return remark == "" })
	if len(remarks) == 0 {
		return text
	}
	return text + " (" + strings.Join(remarks, "; ") + ")"
}

func isSet(settings []client.TopicSetting, name string) bool {
	return slices.ContainsFunc(settings, func(s client.TopicSetting) bool { return s.Name == name && s.Value == "true" })
}

// addMarksColumn tells the topics of a list apart that behave otherwise than their columns suggest. Only people get it, because
// scripts rely on theirs.
func addMarksColumn(e *env, t table, listed []namedTopic) {
	if !e.humanized() {
		return
	}
	cells := make([]string, len(listed))
	for i, v := range listed {
		var marks []string
		if v.Mirror != "" {
			marks = append(marks, "read-only")
		}
		if isOn(v.Topic, galgo.OptionProtected) {
			marks = append(marks, "protected")
		}
		if hasLimit(v.Topic) && !v.DeletesUnread {
			marks = append(marks, "keeps unread")
		}
		cells[i] = strings.Join(marks, ", ")
	}
	if strings.Join(cells, "") == "" {
		return
	}
	for i, cell := range slices.Insert(cells, 0, "Notes") {
		t[i] = append(t[i], cell)
	}
}
