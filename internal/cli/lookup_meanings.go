package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/cli/escape"
)

// Whoever creates the topic invoices.DLT also creates the stream invoices, beside a topic or a group of that name. So a
// command looks up all meanings of a name, and refuses it if it finds several. The exception is in beginsWithStream.

// wholeStream follows the name of a stream where a topic could be meant too, as in shop.*.
const wholeStream = ".*"

// A meaning is something that exists, and that the arguments of a command may name.
type meaning struct {
	what     string            // such as "the stream shop"
	spelling string            // arguments that mean nothing else
	on       permission.Target // the ids of a stream or a topic
}

// ambiguous returns the refusal of arguments with several meanings.
func ambiguous(args []string, meanings ...meaning) error {
	text := fmt.Sprintf("%s has more than one meaning, so nothing is done. Write", shellWords(args...))
	for _, m := range meanings {
		text += fmt.Sprintf("\n  %s   for %s", m.spelling, escape.Text(m.what))
	}
	return usagef("%s", text)
}

func shellWords(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = shellWord(escape.Text(word))
	}
	return strings.Join(quoted, " ")
}

// streamsAndTopicsNamed returns what a single argument may name: a stream, a topic by its full name, and a stream by
// its name with wholeStream. If that is nothing, the error says why.
func streamsAndTopicsNamed(ctx context.Context, c *client.Client, arg string) (streams, topics []meaning, _ error) {
	var failure, lack error
	found := func(err error) bool {
		switch {
		case err == nil:
			return true
		case !isMissing(err) && !isDenied(err):
			failure = cmp.Or(failure, err)
		case lack == nil || strings.Contains(arg, "."): // A dot makes the later readings more likely.
			lack = err
		}
		return false
	}
	addStream := func(name string) {
		on, err := resolveExactTarget(ctx, c, []string{name})
		if found(err) {
			streams = append(streams, meaning{"the stream " + name, shellWords(name + wholeStream), on})
		}
	}
	addStream(arg)
	on, err := findTopicTarget(ctx, c, arg)
	if found(err) {
		topics = append(topics, meaning{"the topic " + arg, inTwoWords(arg), on})
	}
	if stream, ok := strings.CutSuffix(arg, wholeStream); ok {
		addStream(stream)
		for i := range streams { // The argument itself has turned out to be no way to spell them.
			streams[i].spelling = fmt.Sprint(idPrefix, streams[i].on[0])
		}
	}
	if failure == nil && len(streams)+len(topics) > 0 {
		return streams, topics, nil
	}
	return nil, nil, cmp.Or(failure, lack)
}

// withoutWholeStream lets a command that only reads, and takes only a stream, accept the spelling that others print. One that
// deletes does not: there the star could be meant as a pattern for the names of streams.
func withoutWholeStream(ctx context.Context, c *client.Client, arg string) string {
	stream, ok := strings.CutSuffix(arg, wholeStream)
	if !ok || stream == "" {
		return arg
	}
	if _, err := c.Stream(ctx, galgo.NamedID(arg)); err == nil {
		return arg
	}
	return stream
}

// inTwoWords returns the arguments STREAM TOPIC for a full name.
func inTwoWords(name string) string {
	stream, topic, ok := topicname.Split(name)
	if !ok {
		return shellWords(name)
	}
	return shellWords(nameArgument(stream), nameArgument(topic))
}

// findTopicTarget returns the ids of the topic that has a full name. The caller may manage users, and not see it.
func findTopicTarget(ctx context.Context, c *client.Client, name string) (permission.Target, error) {
	ref, err := c.FindTopic(ctx, name)
	stream, topic, ok := topicname.Split(name)
	if ok && isDenied(err) {
		return resolveHiddenTarget(ctx, c.Admin(), []string{nameArgument(stream), nameArgument(topic)})
	}
	return permission.Target{ref.StreamID, ref.TopicID}, err
}

// arguments returns the stream, or the stream and the topic, by their ids.
func (m meaning) arguments() (args []string) {
	for _, id := range m.on {
		args = append(args, fmt.Sprint(idPrefix, id))
	}
	return args
}
