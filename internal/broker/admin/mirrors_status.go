package admin

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata"
)

func (c Caller) listMirrors(adminapi.None) (adminapi.MirrorList, error) {
	list := adminapi.MirrorList{Mirrors: []adminapi.Mirror{}}
	if !c.allows(metadata.RuleServerInfo) {
		return list, broker.ErrorOf(galgo.CodeUnauthorized)
	}
	if c.Options().Mirrors == nil {
		return list, nil
	}
	all, err := callMirrors(c, func(ctx context.Context, m broker.Mirrors) ([]adminapi.Mirror, error) { return m.List(ctx) })
	for _, m := range all {
		list.Mirrors = append(list.Mirrors, c.visiblePart(m))
	}
	return list, err
}

func (c Caller) getMirror(r adminapi.NamedMirror) (adminapi.Mirror, error) {
	if !c.allows(metadata.RuleServerInfo) {
		return adminapi.Mirror{}, broker.ErrorOf(galgo.CodeUnauthorized)
	}
	m, err := callMirrors(c, func(ctx context.Context, m broker.Mirrors) (adminapi.Mirror, error) { return m.Status(ctx, r.Name) })
	return c.visiblePart(m), err
}

// visiblePart returns what the caller may know of a mirror. Patterns, delays and omissions can name anything at the source, on
// which nobody has a permission here, so only those who may manage mirrors see them.
func (c Caller) visiblePart(m adminapi.Mirror) adminapi.Mirror {
	if m.Topics = orEmpty(m.Topics); c.checkMirrorRights() == nil {
		return m
	}
	const hidden = "only an administrator sees the details"
	m.Settings = adminapi.MirrorSettings{Brokers: m.Settings.Brokers, Rate: m.Settings.Rate, ACLs: m.Settings.ACLs, Paused: m.Settings.Paused}
	m.Topics = slices.DeleteFunc(slices.Clone(m.Topics), func(t adminapi.MirroredTopic) bool {
		stream, topic, _ := topicname.Split(t.Name)
		e, _ := broker.LookUp(c.View(), broker.Path{Stream: stream, Topic: topic})
		return e.Topic == nil || !c.Sees(e)
	})
	if len(m.Delays) > 0 {
		m.Delays = []string{hidden}
	}
	var kinds []adminapi.MirrorOmission
	for _, o := range m.Omissions {
		if kind := (adminapi.MirrorOmission{Kind: o.Kind, Reason: hidden}); !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	m.Omissions = kinds
	return m
}
