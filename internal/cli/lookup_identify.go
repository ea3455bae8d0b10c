package cli

import (
	"context"
	"strconv"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
)

// Streams, topics, groups and users have a numeric id and a name, and a name may consist of digits.
// These prefixes say whether an argument is an id or a name.
const (
	idPrefix   = "id:"
	namePrefix = "name:"
)

// identifierHelp is in the help of commands that take such arguments.
const identifierHelp = `An argument is a name or an id. Digits that are the name of one object and the id
of another are refused: write name:7 for the name, id:7 for the id.`

// parseID parses an identifier: a number or a name, with or without its prefix. Commands that can
// query the server use resolve instead, because digits may be a name.
func parseID(what, s string) (id galgo.Identifier, err error) {
	name, named := strings.CutPrefix(s, namePrefix)
	digits, isNumber := strings.CutPrefix(s, idPrefix)
	switch {
	case named:
		id = galgo.NamedID(name)
		err = id.Validate()
	case isNumber && isID(digits):
		id, err = galgo.ParseIdentifier(digits)
	default:
		id, err = galgo.ParseIdentifier(s)
	}
	if err != nil {
		return id, usagef("%s %q: %v", what, s, err)
	}
	return id, nil
}

func parseStreamTopic(args []string) (stream, topic galgo.Identifier, err error) {
	if stream, err = parseID("STREAM", args[0]); err != nil {
		return stream, topic, err
	}
	topic, err = parseID("TOPIC", args[1])
	return stream, topic, err
}

func isID(s string) bool {
	_, err := strconv.ParseUint(s, 10, 32)
	return err == nil
}

// argumentFor returns the command-line argument for an identifier, with a prefix if it would be
// misread without one.
func argumentFor(id galgo.Identifier) string {
	s := id.String()
	if read, err := parseID("", s); err == nil && read != id {
		s = namePrefix + s
	}
	return escape.Text(s)
}

// lookUp fetches the id and the name of the object that an identifier refers to.
type lookUp func(galgo.Identifier) (id uint32, name string, err error)

// resolve returns the identifier that arg refers to. It queries the server only if arg is digits or
// has a prefix. For digits, an object that the caller may not read is assumed to exist.
func resolve(what, arg string, look lookUp) (galgo.Identifier, error) {
	id, err := parseID(what, arg)
	switch {
	case err != nil:
		return id, err
	case isID(arg):
		return resolveDigits(what, arg, id, look)
	case id != galgo.NamedID(arg):
		return resolvePrefixed(what, arg, id, look)
	}
	return id, nil
}

// resolvePrefixed returns the object whose name is literally arg, prefix included, if there is one.
// Otherwise it returns id, the parsed form of arg. It fails if they are two different objects.
func resolvePrefixed(what, arg string, id galgo.Identifier, look lookUp) (galgo.Identifier, error) {
	whole := galgo.NamedID(arg)
	first, _, err := look(whole)
	switch {
	case isMissing(err), isDenied(err):
		return id, nil
	case err != nil:
		return id, err
	}
	second, name, err := look(id)
	switch {
	case isMissing(err), err == nil && first == second:
		return whole, nil
	case err != nil:
		return id, err
	}
	otherWay := idPrefix + strconv.FormatUint(uint64(second), 10)
	if id.Kind == galgo.IdentifierNumeric {
		otherWay = namePrefix + escape.Text(name)
	}
	return id, usagef("%s %s is ambiguous, as it is both a literal name and a prefixed identifier: write %s%s for the first, or %s for the second",
		what, escape.Text(arg), namePrefix, escape.Text(arg), otherWay)
}

// resolveDigits returns the object that has the digits as its id or its name. It fails if those are
// two different objects.
func resolveDigits(what, arg string, id galgo.Identifier, look lookUp) (galgo.Identifier, error) {
	number, name, byID := look(id)
	named := galgo.NamedID(arg)
	other, _, byName := look(named)
	for _, err := range []error{byID, byName} {
		if err != nil && !isMissing(err) && !isDenied(err) {
			return id, err
		}
	}
	switch {
	case isMissing(byName), byID == nil && byName == nil && number == other:
		return id, nil
	case isMissing(byID):
		return named, nil
	}
	first, second := strconv.Quote(name), "the one with id "+strconv.FormatUint(uint64(other), 10)
	if byID != nil {
		first = "the one with this id"
	}
	if byName != nil {
		second = "the one with this name"
	}
	return id, usagef("%s %s is the id of one and the name of another: write %s%s for %s, or %s%s for %s",
		what, arg, idPrefix, arg, first, namePrefix, arg, second)
}

func isMissing(err error) bool { return err != nil && exitOf(err) == ExitNotFound }
func isDenied(err error) bool  { return err != nil && exitOf(err) == ExitDenied }

func resolveStream(ctx context.Context, c *client.Client, arg string) (galgo.Identifier, error) {
	return resolve("STREAM", arg, func(id galgo.Identifier) (uint32, string, error) {
		d, err := c.Stream(ctx, id)
		return d.ID, d.Name, err
	})
}

// resolveTopic returns the topic that the first two arguments name.
func resolveTopic(ctx context.Context, c *client.Client, args []string) (stream, topic galgo.Identifier, err error) {
	if stream, err = resolveStream(ctx, c, args[0]); err != nil {
		return stream, topic, err
	}
	topic, err = resolve("TOPIC", args[1], func(id galgo.Identifier) (uint32, string, error) {
		d, err := c.Topic(ctx, stream, id)
		return d.ID, d.Name, err
	})
	return stream, topic, err
}

func resolveGroup(ctx context.Context, c *client.Client, stream, topic galgo.Identifier, arg string) (galgo.Identifier, error) {
	return resolve("GROUP", arg, func(id galgo.Identifier) (uint32, string, error) {
		d, err := c.ConsumerGroup(ctx, stream, topic, id)
		return d.ID, d.Name, err
	})
}

// resolvePath resolves [STREAM [TOPIC [GROUP]]], which must exist. Omitted arguments give nil.
func resolvePath(ctx context.Context, c *client.Client, args []string) (given [3]*galgo.Identifier, err error) {
	var ids [3]galgo.Identifier
	for i := range args {
		given[i] = &ids[i]
	}
	switch len(args) {
	case 0:
	case 1:
		if ids[0], err = resolveStream(ctx, c, args[0]); err == nil {
			_, err = c.Stream(ctx, ids[0])
		}
	default:
		if ids[0], ids[1], err = resolveTopic(ctx, c, args); err == nil {
			if _, err = c.Topic(ctx, ids[0], ids[1]); isDenied(err) && len(args) == 3 {
				err = nil // The user of a group need not see its topic.
			}
		}
	}
	if err == nil && len(args) == 3 {
		if ids[2], err = resolveGroup(ctx, c, ids[0], ids[1], args[2]); err == nil {
			_, err = c.ConsumerGroup(ctx, ids[0], ids[1], ids[2])
		}
	}
	return given, nameMissing(ctx, c, err, ids[:]...)
}

// resolveConsumer returns the consumer or group that arg names; who is the parsed form of arg. A
// consumer outside a group exists only through its stored offset. An argument of digits is taken as
// its id, and is refused as ambiguous if a consumer with those digits as its name has an offset.
func (p partitionRef) resolveConsumer(ctx context.Context, who galgo.Consumer, arg string) (_ galgo.Consumer, err error) {
	if who.Kind == galgo.ConsumerGroup {
		who.ID, err = resolveGroup(ctx, p.client, p.stream, p.topic, arg)
		return who, err
	}
	if !isID(arg) {
		return who, nil
	}
	_, found, err := p.client.Offset(ctx, galgo.Consumer{Kind: who.Kind, ID: galgo.NamedID(arg)}, p.stream, p.topic, p.partition)
	if found {
		return who, usagef("CONSUMER %s is the id of one and the name of another: write %s%[1]s for the first, or %[3]s%[1]s for the second", arg, idPrefix, namePrefix)
	}
	return who, err
}

func resolveUser(ctx context.Context, c *client.Client, arg string) (galgo.Identifier, error) {
	return resolve("USER", arg, func(id galgo.Identifier) (uint32, string, error) {
		u, err := c.User(ctx, id)
		if isDenied(err) { // a user without read_users is denied for every user but itself, existing or not, and can only change itself
			err = missing(galgo.CodeResourceNotFound, "user", id)
		}
		return u.ID, u.Name, err
	})
}

// inStream connects and calls do with the stream that arg names.
func (e *env) inStream(ctx context.Context, arg string, do streamAction) error {
	if _, err := parseID("STREAM", arg); err != nil {
		return err
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error { return do.on(ctx, c, arg) })
}

// readStream is inStream for a command that changes nothing.
func (e *env) readStream(ctx context.Context, arg string, do streamAction) error {
	if _, err := parseID("STREAM", arg); err != nil {
		return err
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		return do.on(ctx, c, withoutWholeStream(ctx, c, arg))
	})
}

type streamAction func(ctx context.Context, c *client.Client, stream galgo.Identifier) error

func (do streamAction) on(ctx context.Context, c *client.Client, arg string) error {
	stream, err := resolveStream(ctx, c, arg)
	if err != nil {
		return err
	}
	return nameMissing(ctx, c, do(ctx, c, stream), stream)
}

// inTopic connects and calls do with the topic that the first two arguments name.
func (e *env) inTopic(ctx context.Context, args []string, do func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error) error {
	if _, _, err := parseStreamTopic(args); err != nil {
		return err
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		stream, topic, err := resolveTopic(ctx, c, args)
		if err != nil {
			return err
		}
		e.topics = append(e.topics, topicIDs{stream, topic})
		return nameMissing(ctx, c, do(ctx, c, stream, topic), stream, topic)
	})
}

// onTopic is inTopic for a command that works with the full name.
func (e *env) onTopic(ctx context.Context, args []string, do func(context.Context, *client.Client, client.TopicRef) error) error {
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		ref, err := c.FindTopicIn(ctx, stream, topic)
		if err != nil {
			return err
		}
		return do(ctx, c, ref)
	})
}

// onGroup connects and calls do with the consumer group that the first three arguments name.
func (e *env) onGroup(ctx context.Context, args []string, do func(ctx context.Context, c *client.Client, stream, topic, group galgo.Identifier) error) error {
	if _, err := parseID("GROUP", args[2]); err != nil {
		return err
	}
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		group, err := resolveGroup(ctx, c, stream, topic, args[2])
		if err != nil {
			return err
		}
		return nameMissing(ctx, c, do(ctx, c, stream, topic, group), stream, topic, group)
	})
}

// onUser connects and calls do with the user that arg names.
func (e *env) onUser(ctx context.Context, arg string, do func(ctx context.Context, c *client.Client, user galgo.Identifier) error) error {
	if _, err := parseID("USER", arg); err != nil {
		return err
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		user, err := resolveUser(ctx, c, arg)
		if err != nil {
			return err
		}
		err = do(ctx, c, user)
		if code, _ := galgo.CodeOf(err); code == galgo.CodeResourceNotFound {
			return missing(code, "user", user)
		}
		return err
	})
}
