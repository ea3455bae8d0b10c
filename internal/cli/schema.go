package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/cli/schemafile"
	"galgo/internal/metadata/subjects"
)

func schemaCommand() *command {
	return &command{
		use: "schema", short: "The schema registry: Avro, Protobuf and JSON Schema", connects: true,
		long: `A subject has the versions of one schema. Those of the topic shop.orders are
shop.orders-value and shop.orders-key: produce encodes JSON by them, consume
decodes it, and the rights on the topic cover them. A subject outside the default
context is written :.CONTEXT:SUBJECT.`,
		subs: []*command{
			schemaListCommand(), schemaShowCommand(), schemaRegisterCommand(), schemaCheckCommand(), schemaDiffCommand(),
			schemaDeleteCommand(), schemaCompatibilityCommand(), schemaModeCommand(), schemaCopyCommand(),
		},
	}
}

func withRegistry(ctx context.Context, e *env, do func(context.Context, client.Schemas) error) error {
	err := e.with(ctx, func(ctx context.Context, c *client.Client) error { return do(ctx, c.Admin().Schemas()) })
	if isMissing(err) {
		return withHint(err, "galgo schema list shows the subjects. That of a topic's values is TOPIC-value.")
	}
	return err
}

// parseSchemaVersion returns 0 for the latest.
func parseSchemaVersion(text string) (uint32, error) {
	n, err := strconv.ParseUint(strings.TrimPrefix(strings.ToLower(text), "v"), 10, 31)
	if (err != nil || n == 0) && !strings.EqualFold(text, "latest") {
		return 0, usagef("the version is %q, want a number from 1, or latest", text)
	}
	return uint32(n), nil
}

func argumentOr(args []string, i int, absent string) string {
	if i < len(args) {
		return args[i]
	}
	return absent
}

func schemaListCommand() *command {
	var deleted bool
	return &command{
		use: "list [SUBJECT]", short: "List the subjects, or the versions of one", args: between(0, 1), connects: true,
		flags: func(fs *flagSet) {
			fs.BoolVar(&deleted, "deleted", false, "also list the subjects that are deleted softly")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			return withRegistry(ctx, e, func(ctx context.Context, registry client.Schemas) error {
				if len(args) > 0 {
					return listSchemaVersions(ctx, e, registry, args[0])
				}
				all, err := registry.Subjects(ctx, "", deleted)
				if err != nil {
					return err
				}
				t := table{{"Subject", "Type", "Versions", "Latest", "ID", "Compatibility", "Mode"}}
				for _, s := range all {
					t.add(s.Subject, s.Type, s.VersionCount, s.Version, s.ID, s.Compatibility, s.Mode)
				}
				return e.print(append([]client.Subject{}, all...), t)
			})
		},
	}
}

func listSchemaVersions(ctx context.Context, e *env, registry client.Schemas, subject string) error {
	all, err := registry.Versions(ctx, subject)
	if err != nil {
		return err
	}
	t := table{{"Version", "ID", "Type", "Created", "Deleted", "GUID"}}
	for _, v := range all {
		t.add(v.Version, v.ID, v.Type, dateCell(uint64(v.CreatedAt.UnixMicro())), v.Deleted, v.GUID)
	}
	return e.print(all, t)
}

func schemaShowCommand() *command {
	var id uint32
	return &command{
		use: "show [SUBJECT] [VERSION]", short: "Print a schema; by default the latest version", args: between(0, 2), connects: true,
		example: "  galgo schema show shop.orders-value 2 > order.avsc\n  galgo schema show --id 7",
		flags: func(fs *flagSet) {
			fs.Uint32Var(&id, "id", 0, "the schema with this id; SUBJECT then only chooses the context")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			version, err := parseSchemaVersion(argumentOr(args, 1, "latest"))
			if err != nil {
				return err
			}
			if id == 0 && len(args) == 0 || id != 0 && len(args) == 2 {
				return usagef("give either SUBJECT [VERSION], or --id")
			}
			return withRegistry(ctx, e, func(ctx context.Context, registry client.Schemas) (err error) {
				var s client.Schema
				if id != 0 {
					s, err = registry.ByID(ctx, id, argumentOr(args, 0, ""))
				} else {
					s, err = registry.Version(ctx, args[0], version)
				}
				if err != nil {
					return err
				}
				return printSchema(e, s)
			})
		},
	}
}

func printSchema(e *env, s client.Schema) error {
	if e.globals.output == outputJSON {
		return e.printJSON(s)
	}
	e.say("Version %d of %s, %s, with the id %d%s.", s.Version, s.Subject, s.Type, s.ID, map[bool]string{true: ", deleted softly"}[s.Deleted])
	for _, r := range s.References {
		e.say("Its reference %q is version %d of %s.", r.Name, r.Version, r.Subject)
	}
	text := schemafile.Readable(s.Text)
	if isTerminal(e.program.Stdout) { // A file must get the schema itself.
		text = escape.Lines(text)
	}
	_, err := fmt.Fprintln(e.program.Stdout, text)
	return err
}

func schemaDeleteCommand() *command {
	var d client.SchemaDeletion
	c := &command{
		use: "delete SUBJECT [VERSION]", short: "Delete a version, or all of a subject", args: between(1, 2),
		long: `Delete a version, or all of a subject, softly: it no longer counts for
compatibility or for sending, but still decodes its records. After that,
--permanent removes it, and its records can never be decoded again.`,
	}
	return withFlags(destructive(c, func(ctx context.Context, e *env, yes bool, args []string) (err error) {
		if d.Version, err = parseSchemaVersion(argumentOr(args, 1, "latest")); err != nil {
			return err
		}
		d.Subject = args[0]
		return withRegistry(ctx, e, func(limited context.Context, registry client.Schemas) error {
			what, how := "all versions", map[bool]string{false: "softly", true: "permanently"}[d.Permanent]
			if len(args) == 2 {
				s, err := registry.Version(limited, d.Subject, d.Version)
				if err != nil {
					return err
				}
				d.Version, what = s.Version, fmt.Sprint("version ", s.Version)
			}
			loss := func(context.Context) (string, error) {
				return fmt.Sprintf("%s of subject %q %s", what, d.Subject, how), nil
			}
			return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
				numbers, err := registry.Delete(ctx, d)
				if err != nil {
					return err
				}
				e.say("Deleted %s of %s %s.", human.Count(uint64(len(numbers)), "version"), d.Subject, how)
				return printIfJSON(e, map[string]any{"subject": d.Subject, "versions": numbers, "permanent": d.Permanent})
			})
		})
	}), func(fs *flagSet) { fs.BoolVar(&d.Permanent, "permanent", false, "remove what is deleted softly") })
}

const schemaSettingHelp = "\n\nWithout SUBJECT it is that of the default context, which subjects inherit.\nAnother context is written :.NAME:. --set inherit removes a setting."

func schemaCompatibilityCommand() *command {
	var change client.SubjectChange
	return &command{
		use: "compatibility [SUBJECT]", short: "Show or set which changes of a schema are allowed", args: between(0, 1), connects: true,
		long: `With backward, a new version must be able to read the data of the latest one, with
forward the reverse, and with full both. backward_transitive, forward_transitive
and full_transitive check against all versions, and none allows any change.` + schemaSettingHelp,
		example: "  galgo schema compatibility shop.orders-value --set full_transitive",
		flags:   func(fs *flagSet) { fs.StringVar(&change.Compatibility, "set", "", "the new compatibility") },
		run: func(ctx context.Context, e *env, args []string) error {
			return runSchemaSetting(ctx, e, args, change, "Compatibility", func(s client.SubjectSettings) string { return s.Compatibility })
		},
	}
}

func schemaModeCommand() *command {
	var change client.SubjectChange
	return &command{
		use: "mode [SUBJECT]", short: "Show or set whether schemas can be registered", args: between(0, 1), connects: true,
		long: `The modes are readwrite, readonly, readonly_override, which also holds where a
subject has its own mode, and import, in which a schema brings its id.` + schemaSettingHelp,
		example: "  galgo schema mode shop.orders-value --set readonly",
		flags: func(fs *flagSet) {
			fs.StringVar(&change.Mode, "set", "", "the new mode")
			fs.BoolVar(&change.Force, "force", false, "allow import where there are versions")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			return runSchemaSetting(ctx, e, args, change, "Mode", func(s client.SubjectSettings) string { return s.Mode })
		},
	}
}

func runSchemaSetting(ctx context.Context, e *env, args []string, change client.SubjectChange, title string, of func(client.SubjectSettings) string) error {
	change.Subject = argumentOr(args, 0, ":.:")
	_, noLevel := subjects.ParseCompatibility(change.Subject)
	_, noMode := subjects.ParseMode(change.Subject)
	sets := change.Compatibility+change.Mode != ""
	switch {
	case change.Subject == "": // An unset variable must not change all subjects.
		return usagef("SUBJECT is empty; leave it out for the default context")
	case !sets && (noLevel == nil || noMode == nil):
		return usagef("to set that, write --set %s; a subject of this name is :.:%[1]s", change.Subject)
	}
	return withRegistry(ctx, e, func(ctx context.Context, registry client.Schemas) error {
		if sets {
			if err := registry.Configure(ctx, change); err != nil {
				return invalidAsUsage(err)
			}
		}
		config, err := registry.Config(ctx, change.Subject)
		if err != nil {
			return err
		}
		if _, err := registry.Version(ctx, change.Subject, 0); isMissing(err) {
			e.say("The subject %s has no version yet.", change.Subject)
		}
		return e.print(config, table{{title, "Inherited"}, {of(config.Effective), of(config.Own) != of(config.Effective)}})
	})
}
