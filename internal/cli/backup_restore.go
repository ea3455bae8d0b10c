package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"galgo"
	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/api/when"
	"galgo/internal/cli/escape"
	"galgo/internal/config"
)

// restoreFlags are shared with the subcommands, because the flags of a command may precede its subcommand.
type restoreFlags struct {
	backup, at, stream, topic, as  string
	noWait                         bool
	allowUnencrypted, allowPartial bool
}

func restoreCommand() *command {
	f := new(restoreFlags)
	return &command{
		use: "restore [URL]", short: "Restore a backup into the running cluster", args: between(0, 1), connects: true,
		long: `Restore a backup into the running cluster, and wait for it. Nothing is overwritten. Without --stream
and --topic it restores everything, with users and permissions, into a cluster that has no streams.

The nodes read the store, with their own store settings; without a URL it is their store.url. The
restore goes on after Ctrl-C and after restarts. The retention of restored topics stays paused
until galgo restore resume-retention.

Needs manage_servers and manage_streams, and also manage_users to restore everything or to name a URL.`,
		example: `  galgo restore --topic shop.orders
  galgo restore --topic shop.orders --at "2h ago" --as orders-before
  galgo restore --stream shop --backup 17 --as shop-old
  galgo restore s3://backups/galgo`,
		flags: func(fs *flagSet) {
			fs.StringVar(&f.backup, "backup", "", "id or number of the backup (default: the newest that has the stream or topic)")
			fs.StringVar(&f.at, "at", "", "restore the messages up to a time: "+when.Forms)
			fs.StringVar(&f.stream, "stream", "", "restore only this stream")
			fs.StringVar(&f.topic, "topic", "", "restore only this topic, such as shop.orders")
			fs.StringVar(&f.as, "as", "", "new name: of the stream, or with --topic of the topic, or STREAM.TOPIC in a stream that exists")
			allowUnencryptedFlag(fs, &f.allowUnencrypted)
			fs.BoolVar(&f.allowPartial, "allow-partial", false, "accept partitions of which the backup lacks messages")
			fs.BoolVar(&f.noWait, "no-wait", false, "return once the restore has begun")
			refuseEmpty(fs, "backup", "at", "stream", "topic", "as")
		},
		run:  f.restore,
		subs: []*command{restoreStatusCommand(f), restoreCancelCommand(f), resumeRetentionCommand(f)},
	}
}

func (f *restoreFlags) restore(ctx context.Context, e *env, args []string) error {
	request, err := f.request(e, args)
	if err != nil {
		return err
	}
	var r awaitedRestore
	var warnings []string
	work := clusterWork{hint: "The restore goes on; galgo restore status shows it, and galgo restore cancel ends it."}
	work.start = func(ctx context.Context, c *client.Client) error {
		if err := f.checkTargetStream(ctx, c, &request); err != nil {
			return err
		}
		started, err := c.Admin().StartRestore(ctx, request)
		if r.Restore = &started; err == nil {
			e.say("Restoring %s.", describeRestore(&started))
			warnings = started.Warnings
			for _, w := range warnings {
				e.say("Warning: %s.", w)
			}
		}
		return err
	}
	if !f.noWait {
		work.check = r.check
	}
	if err := work.run(ctx, e); err != nil {
		if f.stream == "" && request.Stream == topicname.DefaultStream && exitOf(err) == ExitNotFound {
			return withHint(err, "A topic is named STREAM.TOPIC. A name without a stream is in the stream "+topicname.DefaultStream+".")
		}
		return err
	}
	switch r.Restore.Phase {
	case client.RestoreFailed:
		return fmt.Errorf("the restore has failed, and what it had created is removed, except any schemas: %s", r.Restore.Failure)
	case client.RestoreCancelled:
		return errors.New("the restore was cancelled, and what it had created is removed, except any schemas")
	case client.RestoreDone:
		r.sayDone(e)
	default:
		e.say("%s", work.hint)
		sayRestart(e, r.Restore)
	}
	r.Restore.Warnings = warnings
	return printIfJSON(e, r.RestoreStatus)
}

func (f *restoreFlags) request(e *env, args []string) (r client.RestoreRequest, err error) {
	r.AllowUnencrypted, r.AllowPartial = f.allowUnencrypted, f.allowPartial
	if r.Stream, r.Topic, err = f.selection(); err != nil {
		return r, err
	}
	if r.AsStream, r.AsTopic, err = f.newNames(r.Stream, r.Topic); err != nil {
		return r, err
	}
	if r.Backup = f.backup; f.backup != "" {
		if _, err := parseBackupFlag(f.backup); err != nil {
			return r, err
		}
	}
	if f.at != "" {
		µs, err := parseWhen("--at", withoutMinus(f.at), time.Now())
		if err != nil {
			return r, err
		}
		r.At = time.UnixMicro(int64(µs))
	}
	if len(args) > 0 {
		r.URL, err = storeURLForNodes(e, args[0])
	}
	return r, err
}

// withoutMinus reads -5m as 5m, which is how galgo group seek takes an age.
func withoutMinus(at string) string {
	if _, ok := when.ParseAge(strings.TrimPrefix(at, "-")); ok {
		return strings.TrimPrefix(at, "-")
	}
	return at
}

// selection returns the stream and the topic of --stream and --topic.
func (f *restoreFlags) selection() (stream, topic string, err error) {
	if f.topic == "" {
		return f.stream, "", checkNames("--stream", f.stream)
	}
	stream, topic, ok := topicname.Split(f.topic)
	switch {
	case f.stream != "" && (!ok || stream != f.stream):
		stream, topic = f.stream, f.topic
	case !ok:
		return "", "", usagef("--topic %q: want STREAM.TOPIC, or give the stream with --stream", f.topic)
	}
	return stream, topic, checkNames("--topic", stream, topic)
}

// newNames reads --as. For a topic, a name without a dot stays in its stream.
func (f *restoreFlags) newNames(stream, topic string) (asStream, asTopic string, err error) {
	switch s, t, ok := topicname.Split(f.as); {
	case f.as == "":
	case stream == "":
		err = usagef("--as needs --stream or --topic")
	case topic == "":
		asStream = f.as
	case ok && strings.Contains(f.as, "."):
		asStream, asTopic = s, t
	default:
		asTopic = f.as
	}
	return asStream, asTopic, cmp.Or(err, checkNames("--as", asStream, asTopic))
}

// checkTargetStream refuses to create a stream for a topic's new name, whose dot may have been meant as part of that name.
func (f *restoreFlags) checkTargetStream(ctx context.Context, c *client.Client, r *client.RestoreRequest) error {
	if r.AsTopic == "" || r.AsStream == "" || r.AsStream == r.Stream {
		return nil
	}
	if _, err := c.Stream(ctx, galgo.NamedID(r.AsStream)); !isMissing(err) {
		return nil // The restore itself reports any other cause.
	}
	return withHint(usagef("--as %q means the topic %q in the stream %q, which does not exist", f.as, r.AsTopic, r.AsStream),
		"Create that stream first, or write --as "+escape.Text(topicname.Join(r.Stream, f.as))+" to stay in the stream of the topic.")
}

func checkNames(flag string, names ...string) error {
	for _, name := range names {
		if err := galgo.ValidateName(name); name != "" && err != nil {
			return usagef("%s: %v", flag, err)
		}
	}
	return nil
}

// storeURLForNodes returns a URL that does not depend on the working directory or the variables of this command.
func storeURLForNodes(e *env, typed string) (string, error) {
	resolved, err := config.ResolveStoreURL(typed, e.rawVariable)
	var url config.StoreURL
	if err == nil {
		url, err = config.ParseStoreURL(resolved)
	}
	if err == nil {
		return url.String(), nil
	}
	err = usagef("the URL of the store: %v", err)
	if info, missing := os.Stat(typed); missing == nil && info.IsDir() {
		return "", withHint(err, "For the directory of that name write ./"+typed)
	}
	if !strings.ContainsAny(typed, ":/") {
		return "", withHint(err, "A topic is given with --topic, and a backup with --backup. The subcommands are status, cancel and resume-retention.")
	}
	return "", err
}

// refuseEmpty makes string flags refuse an empty value. A script with an unset variable would otherwise select everything.
func refuseEmpty(fs *flagSet, names ...string) {
	for _, name := range names {
		flag := fs.Lookup(name)
		flag.Value = &nonEmptyValue{Value: flag.Value}
	}
}

type nonEmptyValue struct{ pflag.Value }

func (v *nonEmptyValue) Set(text string) error {
	if text == "" {
		return errors.New("want a value, or leave the flag out")
	}
	return v.Value.Set(text)
}
