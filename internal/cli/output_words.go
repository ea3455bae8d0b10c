package cli

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/topicname"
)

// This file keeps the output to one word for each thing, where the protocols have others.

// topicLabel returns the full name of a topic. It shows the identifiers if one is an id.
func topicLabel(stream, topic galgo.Identifier) string {
	if stream.Kind == galgo.IdentifierNamed && topic.Kind == galgo.IdentifierNamed {
		return topicname.Join(stream.Name, topic.Name)
	}
	return argumentFor(topic) + " of stream " + argumentFor(stream)
}

// findTopicLabel is topicLabel for a topic that exists, so the server can name one that is given by an id.
func findTopicLabel(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) string {
	if stream.Kind == galgo.IdentifierNumeric || topic.Kind == galgo.IdentifierNumeric {
		ref, err := c.FindTopicIn(ctx, stream, topic)
		if err == nil {
			return ref.Name
		}
	}
	return topicLabel(stream, topic)
}

// consensusGroupColumn has the number of a consensus group. Any other group in a table is a consumer group.
const consensusGroupColumn = "Consensus group"

// inLeaderWords translates the values of JSON for a table. They keep the words of the consensus protocol, for scripts.
var inLeaderWords = strings.NewReplacer("primary", "leader", "backup", "follower").Replace

var codeAndName = regexp.MustCompile(`\b[A-Z][A-Za-z]+ \((\d+)\): `)

// withoutCodeNames removes the names that Iggy's protocol has for errors, because galgo also uses its codes for other things.
// The number stays if the server has given no reason, since the manual and the log explain it.
func withoutCodeNames(text string) string {
	for _, found := range codeAndName.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.ParseUint(found[1], 10, 32)
		code := galgo.Code(n)
		if !strings.HasPrefix(found[0], code.String()+" ") {
			continue
		}
		before, after, _ := strings.Cut(text, found[0])
		line, _, _ := strings.Cut(after, "\n")
		if strings.Contains(line, code.Text()) {
			after = strings.Replace(after, code.Text(), fmt.Sprintf("%s (%d)", code.Text(), n), 1)
		}
		text = before + after
	}
	return text
}
