package cli

import (
	"context"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata/schema"
)

const noEffect = " (no effect)"

var originRemarks = map[topics.Origin]string{
	topics.OriginCluster: "default of the cluster", topics.OriginNode: "default of the node", topics.OriginKept: "since its creation", topics.OriginDefault: "default",
}

// addSettings adds a topic's settings to its properties, for people.
func addSettings(t *table, settings []client.TopicSetting) {
	for _, s := range settings {
		if s.Name == galgo.OptionLocalRetention {
			s.Value = inYears(s.Value)
		}
		if !s.HasEffect {
			s.Note = "no effect"
		}
		t.add(withRemarks(s.Name, s.Alias), withRemarks(s.Value, originRemarks[topics.Origin(s.Origin)], s.Note))
	}
}

func withRemarks(text string, remarks ...string) string {
	remarks = slices.DeleteFunc(remarks, func(remark string) bool { return remark == "" })
	if len(remarks) == 0 {
		return text
	}
	return text + " (" + strings.Join(remarks, "; ") + ")"
}

// addStoredSettings adds the rows on which scripts rely.
func addStoredSettings(t *table, stored client.Topic, v *topic) {
	for _, o := range stored.Options {
		remark := ""
		if slices.Contains(v.WithoutEffect, o.Key.String()) {
			remark = noEffect
		}
		t.add(o.Key, optionCell(o, remark))
	}
	for _, o := range stored.DefaultOptions {
		// Servers report false for an enforce_fsync that is not set. A user who copied that value would disable syncs.
		if o.Key.String() != galgo.OptionEnforceFsync {
			t.add(o.Key, optionCell(o, " (default)"))
		}
	}
	if _, shown := v.Options[galgo.OptionKeyHash]; !shown {
		t.add(galgo.OptionKeyHash, v.KeyHash+" (default)")
	}
	for _, c := range v.KafkaConfigs {
		if !c.HasEffect {
			c.Value += noEffect
		}
		t.add("Kafka: "+c.Name, c.Value)
	}
}

// noteUnreadKept is for the rows of addStoredSettings, where scripts would take another row for an option.
func noteUnreadKept(e *env, settings []client.TopicSetting) {
	if !e.humanized() && e.globals.output != outputJSON && isSet(settings, schema.ConfigKeepUnread) {
		e.say("The retention of this topic keeps unread messages; --set %s=false ends that.", schema.ConfigKeepUnread)
	}
}

func isSet(settings []client.TopicSetting, name string) bool {
	return slices.ContainsFunc(settings, func(s client.TopicSetting) bool { return s.Name == name && s.Value == "true" })
}

// addMarksColumn tells the topics of a list apart that behave otherwise than their columns suggest. Only people get it, because
// scripts rely on theirs.
func addMarksColumn(ctx context.Context, e *env, c *client.Client, t table, listed []namedTopic) {
	if !e.humanized() {
		return
	}
	keeping, _ := c.Admin().TopicsKeepingUnread(ctx) // After an error the list is right without that mark.
	slices.Sort(keeping)
	cells := make([]string, len(listed))
	for i, v := range listed {
		var marks []string
		if v.Mirror != "" {
			marks = append(marks, "read-only")
		}
		if isOn(v.Topic, galgo.OptionProtected) {
			marks = append(marks, "protected")
		}
		if _, keeps := slices.BinarySearch(keeping, v.fullName); keeps {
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
