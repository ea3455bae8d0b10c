package client

import (
	"cmp"
	"context"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
)

// surveyFrom is the number of topics from which one request for all that has changed is cheaper than one for each topic.
const surveyFrom = 16

// addTopic fails if another reader of the client is in the group there.
func (r *Reader) addTopic(name string, start Position) (*readerTopic, error) {
	if r.cfg.Group != "" {
		_, isTaken := r.client.readers.members.LoadOrStore(membership{name, r.cfg.Group}, true)
		if isTaken {
			return nil, badOption("this client has a reader of %q in the group %q already: dial a client for each member", name, r.cfg.Group)
		}
	}
	t := &readerTopic{
		client: r.client, cfg: &r.cfg, given: name, start: start, isStale: true, isMatched: r.cfg.Match != nil && r.cfg.Match(name),
		partitions: map[uint32]*readerPartition{}, purges: map[uint32]uint64{},
	}
	r.topics = append(r.topics, t)
	return t, nil
}

func (r *Reader) markStale(t *readerTopic) {
	t.isStale, t.surveyed = true, adminapi.SurveyedTopic{}
	r.due.Store(true)
}

func (r *Reader) markGone(t *readerTopic) {
	t.isGone = true
	r.markStale(t)
}

// unlessGone returns the error of a request, unless that says that a matched topic has been deleted.
func (t *readerTopic) unlessGone(err error) error {
	if t.isMatched && isTopicGone(err) {
		t.isGone, t.isStale = true, true
		return nil
	}
	return err
}

func isTopicGone(err error) bool {
	return refused(err, galgo.CodeTopicIDNotFound) || refused(err, galgo.CodeStreamIDNotFound)
}

// survey marks the topics whose partitions may have changed, and adds those that match.
func (r *Reader) survey(ctx context.Context) error {
	connection := r.client.calls.pending.connection()
	if r.cfg.Match == nil && len(r.topics) < surveyFrom || r.unsurveyedOn == connection {
		r.markAllStale()
		return nil
	}
	s, err := ask[adminapi.Survey](ctx, r.client, "list the topics to read", adminapi.SurveyTopics, adminapi.SurveyRequest{Known: r.surveyed, Group: r.cfg.Group})
	switch {
	case isUnsupported(err) && len(r.cfg.Topics) > 0: // The server is of release 0.5.0. Topics that match are added after its upgrade.
		r.unsurveyedOn, r.surveyed, r.hasMatched = connection, adminapi.SurveyVersion{}, true
		r.markAllStale()
		return nil
	case err == nil && s.Topics != nil:
		err = r.compare(s.Topics)
	}
	if err == nil {
		r.surveyed, r.hasMatched = s.Version, true
	}
	return err
}

func (r *Reader) markAllStale() {
	for _, t := range r.topics {
		t.isStale, t.surveyed = true, adminapi.SurveyedTopic{}
	}
}

func (r *Reader) compare(all []adminapi.SurveyedTopic) error {
	unread := make(map[string]adminapi.SurveyedTopic, len(all))
	for _, now := range all {
		unread[now.Name] = now
	}
	for _, t := range r.topics {
		name := cmp.Or(t.name, t.given)
		now, isListed := unread[name]
		mustJoin := r.cfg.Group != "" && now.Assignment == 0
		t.isGone = t.isGone || t.isMatched && t.wasListed && !isListed
		t.isStale, t.surveyed, t.wasListed = t.isStale || !isListed || mustJoin || now != t.surveyed, now, t.wasListed || isListed
		delete(unread, name)
	}
	start := r.cfg.Start
	switch {
	case r.cfg.Match == nil, r.hasMatched && r.cfg.End.kind != 0:
		return nil
	case r.hasMatched: // All its records are new to the reader.
		start = Beginning()
	}
	for _, now := range all {
		_, isUnread := unread[now.Name]
		if !isUnread || !r.cfg.Match(now.Name) || len(r.cfg.Partitions) > 0 && slices.Max(r.cfg.Partitions) >= now.Partitions {
			continue
		}
		if now.Restoring && r.cfg.End.kind == 0 { // It would hold up the others. The end of its restore changes the survey.
			continue
		}
		t, err := r.addTopic(now.Name, start)
		if err != nil {
			return err
		}
		t.surveyed, t.wasListed = now, true
	}
	return nil
}

// dropGone forgets the matched topics that have been deleted, once their partitions are revoked.
func (r *Reader) dropGone() {
	r.topics = slices.DeleteFunc(r.topics, func(t *readerTopic) bool {
		if !t.isGone || len(t.partitions) > 0 {
			return false
		}
		r.client.readers.members.Delete(membership{t.given, r.cfg.Group})
		r.surveyed = adminapi.SurveyVersion{} // The last survey may have had another topic of that name already.
		return true
	})
}
