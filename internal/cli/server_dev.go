package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"

	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/cli/dev"
	"galgo/internal/cli/human"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/launch"
)

// devFlags holds the flags of galgo dev.
type devFlags struct {
	dev.Options
	topics []string
	fs     *flagSet
}

func devCommand() *command {
	var f devFlags
	return &command{
		use: "dev [-- COMMAND [ARGUMENT...]]", short: "Run a server for development and tests, which Kafka's clients use without a login", args: atLeast(0),
		long: `Run a local server until it is interrupted, or until COMMAND has ended. Kafka's
clients need no login at localhost:9092, nor at the schema registry at
http://localhost:8081. The data is temporary, unless --data is given.
It reads no configuration file and no variable of a server.

COMMAND gets the addresses in KAFKA_BOOTSTRAP_SERVERS, SCHEMA_REGISTRY_URL,
GALGO_ADDRESS and GALGO_HTTP_URL, and its exit status is passed on.`,
		example: "  galgo dev\n  galgo dev --topic orders:3 --data ./data\n  galgo dev --free-ports -- pytest\n  galgo dev --nodes 3 --free-ports -o json",
		flags: func(fs *flagSet) {
			f.fs = fs
			fs.StringVar(&f.Data, "data", "", "keep the data in this `directory`; galgo server can go on with that of one node")
			fs.StringSliceVar(&f.topics, "topic", nil, "create the topic `NAME[:PARTITIONS]`, unless it exists (repeat)")
			fs.IntVar(&f.Nodes, "nodes", 1, "1 or 3")
			fs.StringVar(&f.Host, "host", "", "listen at this `address` instead of 127.0.0.1; whoever reaches it is root")
			fs.BoolVar(&f.Container, "container", false, "listen at 0.0.0.0, and expect clients through published ports; the default in galgo's image")
			fs.BoolVar(&f.FreePorts, "free-ports", false, "listen on free ports, so that several can run at a time")
			fs.StringArrayVar(&f.Set, "set", nil, "`key=value`, any setting of galgo server (repeat)")
		},
		run: f.run,
	}
}

func (f *devFlags) run(ctx context.Context, e *env, args []string) error {
	topics, err := parseDevTopics(f.topics)
	switch {
	case err != nil:
		return err
	case len(args) > 0 && f.fs.ArgsLenAtDash() != 0:
		return usagef("unexpected argument %q: put -- before a command, and write a topic as NAME:PARTITIONS", args[0])
	case f.fs.Changed("data") && (f.Data == "" || f.Data[0] == '-'): // An unset variable must not make the data temporary.
		return usagef("--data %q: want a directory", f.Data)
	case f.Host != "" && net.ParseIP(f.Host) == nil && config.CheckHost(f.Host) != nil:
		return usagef("--host %q: want an address of this machine without a port, or 0.0.0.0", f.Host)
	case f.Nodes != 1 && f.Nodes != 3:
		return usagef("--nodes %d: want 1 or 3", f.Nodes)
	case slices.ContainsFunc(f.Set, func(s string) bool { key, _, _ := strings.Cut(s, "="); return strings.TrimSpace(key) == "system.path" }):
		return usagef("--set system.path: give the directory with --data")
	}
	if f.Data, err = config.ResolvePath(f.Data, e.rawVariable); err != nil {
		return usagef("--data: %v", err)
	}
	ctx, stop, release := catchStopRequests(ctx)
	defer release()
	f.chooseHost(e)
	f.Log, f.Version, f.Environ = e.program.Stderr, Version, e.program.Environ
	err = dev.Run(ctx, f.Options, func(ctx context.Context, nodes []*launch.Running) error {
		if err := createDevTopics(ctx, e, nodes[0], topics); err != nil {
			return err
		}
		if len(args) > 0 {
			return runWithAddresses(ctx, e, args, devAddressesOf(nodes), stop)
		}
		if err := f.announce(e, devAddressesOf(nodes)); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	})
	switch {
	case errors.Is(err, node.ErrOtherRoot):
		return fmt.Errorf("%s: %w; open it with galgo server, or choose another directory", f.Data, err)
	case errors.Is(err, syscall.EADDRINUSE):
		return withHint(markOccupied(err), "Stop the program that has the port, or give --free-ports.")
	}
	return markOccupied(asUsage(err))
}

// containerVariable is set by the image. To look for the marks of a container instead would also open the ports of a
// developer who merely works in one.
const containerVariable = "GALGO_DEV_CONTAINER"

func (f *devFlags) chooseHost(e *env) {
	if !f.fs.Changed("container") {
		f.Container = e.getenv(containerVariable) == "true"
	}
	if f.Container && cmp.Or(f.Host, "0.0.0.0") == "0.0.0.0" {
		f.Host, f.Published = "0.0.0.0", e.getenv("KUBERNETES_SERVICE_HOST") == "" // Pods reach each other across networks.
	}
	f.Host = cmp.Or(f.Host, "127.0.0.1")
}

// devAddresses has the addresses of all nodes, separated by commas, and the URLs of the first.
type devAddresses struct {
	Kafka   string `json:"kafka"`
	Iggy    string `json:"iggy"`
	HTTP    string `json:"http"`
	Schemas string `json:"schema_registry"`
}

func devAddressesOf(nodes []*launch.Running) (at devAddresses) {
	for _, n := range nodes {
		at.Kafka, at.Iggy = strings.Trim(at.Kafka+","+n.Bound.Kafka, ","), strings.Trim(at.Iggy+","+n.Bound.TCP, ",")
	}
	at.HTTP, at.Schemas = nodes[0].HTTPURL, nodes[0].SchemaRegistryURL
	return at
}

func (f *devFlags) announce(e *env, at devAddresses) error {
	if e.globals.output == outputJSON {
		return e.printJSON(at)
	}
	command := rootUse
	if first, _, _ := strings.Cut(at.Iggy, ","); first != defaultAddress {
		command += " -a " + first
	}
	_, err := fmt.Fprintf(e.program.Stdout, `galgo is ready. Ctrl-C stops it.
  Kafka    %s
  Iggy     %s
  Schemas  %s
  Console  %s (user and password: %s)
  Data     %s
Try: %s topic create hello && %[7]s produce hello world && %[7]s consume hello --from start
`, cmp.Or(at.Kafka, "off"), cmp.Or(at.Iggy, "off"), cmp.Or(at.Schemas, "off"), cmp.Or(at.HTTP, "off"), defaultUsername, cmp.Or(f.Data, "deleted at the stop; --data keeps it"), command)
	return err
}

func parseDevTopics(words []string) (all []client.KafkaTopicSpec, _ error) {
	for _, word := range words {
		name, count, hasCount := strings.Cut(word, ":")
		partitions, err := parseUint32("PARTITIONS", strings.TrimSpace(count))
		if name = strings.TrimSpace(name); !topicname.IsLegal(name) || hasCount && (err != nil || partitions == 0) {
			return nil, usagef("--topic %q: want NAME or NAME:PARTITIONS, such as orders:3, with a name of a-z A-Z 0-9 . _ -", word)
		}
		all = append(all, client.KafkaTopicSpec{Name: name, Partitions: partitions})
	}
	return all, nil
}

func createDevTopics(ctx context.Context, e *env, n *launch.Running, topics []client.KafkaTopicSpec) error {
	if len(topics) == 0 {
		return nil
	}
	c, err := client.Dial(ctx, n.Bound.TCP, client.WithPassword(n.Root.Username, n.Root.Password))
	if err != nil {
		return fmt.Errorf("--topic needs the listener tcp without TLS: %w", err)
	}
	defer c.Close()
	for _, t := range topics {
		if err := createDevTopic(ctx, e, c, t); err != nil {
			return fmt.Errorf("--topic %s: %w", t.Name, err)
		}
	}
	return nil
}

func createDevTopic(ctx context.Context, e *env, c *client.Client, t client.KafkaTopicSpec) error {
	if err := c.Admin().CreateKafkaTopic(ctx, t); exitOf(err) != ExitExists {
		return err
	}
	has, err := c.FindTopic(ctx, t.Name)
	if err == nil && t.Partitions != 0 && has.Partitions != t.Partitions {
		e.say("The topic %s exists already, and keeps its %s.", t.Name, human.Count(uint64(has.Partitions), "partition"))
	}
	return err
}
