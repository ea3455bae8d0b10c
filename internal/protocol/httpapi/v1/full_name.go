package v1

import (
	"strings"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/protocol/httpapi"
)

// fullNamePath stands for topicPath in every route, with the full name of the topic, such as shop.orders.
const fullNamePath = "/v1/topics/{topic}"

// withFullNames adds to routes the second path of those that name a topic.
func withFullNames(routes []httpapi.Route) []httpapi.Route {
	for _, route := range routes {
		if serve := route.Serve; strings.Contains(route.Pattern, topicPath) {
			route.Pattern = strings.Replace(route.Pattern, topicPath, fullNamePath, 1)
			route.Serve = func(r *httpapi.Request) error {
				stream, topic, err := splitFullName(r, strings.TrimPrefix(r.PathValue("topic"), nameGuard))
				if err != nil {
					return err
				}
				r.SetPathValue("stream", stream)
				r.SetPathValue("topic", topic)
				return serve(r)
			}
			routes = append(routes, route)
		}
	}
	return routes
}

func splitFullName(r *httpapi.Request, name string) (stream, topic string, _ error) {
	if stream, topic, ok := topicname.Split(name); ok {
		return stream, topic, nil
	}
	if id, ok := topicname.IDIn(name); ok {
		q, err := r.Query()
		if err != nil {
			return "", "", err
		}
		defer q.Done()
		streamID, topicID := topicname.Numbers(id)
		if ref, code := q.TopicRef(galgo.NumericID(streamID), galgo.NumericID(topicID)); code == galgo.CodeOK && ref.Name == name {
			return ref.Stream, ref.Topic, nil
		}
	}
	return "", "", httpapi.Coded(galgo.CodeTopicIDNotFound, "no topic that you may use has the name %.300q", name).Advise("give STREAM.TOPIC; GET /v1/topics lists the names")
}
