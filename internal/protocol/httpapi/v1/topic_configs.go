package v1

import (
	"errors"
	"net/http"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/admin"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

const (
	// defaultConfig is the value that returns a config to its default.
	defaultConfig = "default"
	seeConfigs    = "settings and unused_settings of a topic list the configs that have an effect"
)

// cutConfigs separates Kafka's configs from galgo's options.
func cutConfigs(entries []galgo.Header) (options []galgo.Header, configs map[string]string) {
	configs = map[string]string{}
	for _, e := range entries {
		if name := e.Key.String(); schema.IsConfigName(name) {
			configs[name] = e.Value.String()
		} else {
			options = append(options, e)
		}
	}
	return options, configs
}

// declareTopic creates a topic as a Kafka client would, but only in a stream that exists.
func (r *request) declareTopic(name string, t adminapi.TopicDeclaration) error {
	r.checkName("name", name)
	if r.paramErr != nil {
		return r.paramErr
	}
	_, _, err := r.find()
	if err != nil {
		return err
	}
	t.Topic = topicname.Join(r.path.Stream, name)
	err = r.administer(r.Query, http.StatusCreated, seeConfigs, func(c admin.Caller) (any, error) {
		_, err := admin.HandlerOf(adminapi.DeclareTopic.Call).Serve(c, &t)
		return named{name}, err
	})
	if e, refused := errors.AsType[*httpapi.Error](err); refused && e.Code == galgo.CodeTopicNameAlreadyExists {
		r.SetPathValue("topic", name)
		return asConflict(r.Refusal(e.Code))
	}
	return err
}

// changeTopic makes a change, or with dryRun says what it would delete.
func (r *request) changeTopic(change adminapi.TopicChange, dryRun bool) error {
	call, status := adminapi.ChangeTopic.Call, http.StatusNoContent
	if dryRun {
		call, status = adminapi.PreviewTopicChange.Call, http.StatusOK
	}
	err := r.administer(r.Query, status, seeConfigs, func(c admin.Caller) (any, error) { return admin.HandlerOf(call).Serve(c, &change) })
	if e, refused := errors.AsType[*httpapi.Error](err); refused && e.Status == http.StatusBadRequest {
		e.Field = "options"
	}
	return err
}
