package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/schemafile"
)

const schemaFileHelp = `FILE is Avro, Protobuf or a JSON Schema, or - for stdin. The files that it imports
are looked for near it, and each has the subject of its name. A type of Avro that
another subject defines needs --reference.`

// errIncompatible is the negative result of schema check.
var errIncompatible = errors.New("the schema is incompatible, and nothing was registered")

type schemaFileFlags struct {
	schemafile.Options
	references []string
}

func (f *schemaFileFlags) register(fs *flagSet) {
	fs.StringVar(&f.Type, "type", "", "avro, protobuf or json (default: as detected)")
	fs.Var(&f.Encoding, "encoding", "of the file, such as windows-1252 (default: UTF-8 or UTF-16, as detected)")
	fs.StringArrayVar(&f.references, "reference", nil, "`NAME=SUBJECT[@VERSION]`: take an import or a type from the registry (repeat)")
}

func parseReference(text string) (r client.SchemaReference, err error) {
	if r.Name, r.Subject, _ = strings.Cut(text, "="); r.Name == "" || r.Subject == "" {
		return r, usagef("--reference %q: want NAME=SUBJECT or NAME=SUBJECT@VERSION, such as shop.Customer=customer@2", text)
	}
	if at := strings.LastIndexByte(r.Subject, '@'); at > 0 {
		r.Version, err = parseSchemaVersion(r.Subject[at+1:])
		r.Subject = r.Subject[:at]
	}
	return r, err
}

func (f *schemaFileFlags) load(ctx context.Context, e *env, registry client.Schemas, subject, path string) (*schemafile.Set, error) {
	if isFile(subject) && !isFile(path) && path != "-" {
		return nil, usagef("%s is a file, and %s is none: give the subject first", subject, path)
	}
	f.Stdin, f.References = e.program.Stdin, nil
	for _, text := range f.references {
		r, err := parseReference(text)
		if err != nil {
			return nil, err
		}
		f.References = append(f.References, r)
	}
	return schemafile.Load(ctx, registry, subject, path, f.Options)
}

// checkingCommand completes a command that checks a file, and calls passed if nothing conflicts.
func checkingCommand(c *command, passed func(context.Context, *env, *schemafile.Set) error) *command {
	var f schemaFileFlags
	c.args, c.connects = exactly(2), true
	c.flags = func(fs *flagSet) {
		f.register(fs)
		fs.BoolVar(&f.Normalize, "normalize", false, "sort all in the schema whose order has no meaning")
	}
	c.run = func(ctx context.Context, e *env, args []string) error {
		return e.with(ctx, func(ctx context.Context, c *client.Client) error {
			if topic, err := c.FindTopic(ctx, args[0]); err == nil {
				e.say("Warning: %s is a topic. Its values have the subject %s-value, which this is not.", args[0], topic.Name)
			}
			set, err := f.load(ctx, e, c.Admin().Schemas(), args[0], args[1])
			if err != nil {
				return err
			}
			switch compatible, err := set.Check(ctx); {
			case err != nil:
				return err
			case !compatible:
				return cmp.Or(printSchemaChecks(ctx, e, set), withHint(errIncompatible, "galgo schema diff shows the changes, and galgo schema compatibility sets which are allowed."))
			}
			return passed(ctx, e, set)
		})
	}
	return c
}

func schemaCheckCommand() *command {
	return checkingCommand(&command{
		use: "check SUBJECT FILE", short: "Say whether a file is compatible with a subject",
		long:    "Say whether a file is compatible with a subject, and change nothing. The exit status\nis 0 if it is, 9 if it conflicts, and 1 if it is no valid schema.\n\n" + schemaFileHelp,
		example: "  galgo schema check shop.orders-value order.avsc",
	}, printSchemaChecks)
}

func printSchemaChecks(_ context.Context, e *env, set *schemafile.Set) error {
	type result struct {
		Subject string `json:"subject"`
		File    string `json:"file"`
		client.SchemaCheck
	}
	var results []result
	var t table
	for _, f := range set.Files {
		results = append(results, result{f.Subject, f.Path, f.Check})
		switch k := f.Check; {
		case k.Registered != 0:
			t.add(fmt.Sprintf("%s is version %d of %s", f.Path, k.Registered, f.Subject))
		case k.Latest == 0:
			t.add(fmt.Sprintf("%s is valid; %s has no version to compare it with", f.Path, f.Subject))
		case len(k.Conflicts) == 0:
			t.add(fmt.Sprintf("%s is compatible with %s (%s)", f.Path, f.Subject, k.Compatibility))
		default:
			t.add(fmt.Sprintf("%s is incompatible with %s (%s):", f.Path, f.Subject, k.Compatibility))
		}
		for _, conflict := range f.Check.Conflicts {
			t.add("  " + conflict.Text)
		}
	}
	return e.print(results, t)
}

func schemaRegisterCommand() *command {
	return checkingCommand(&command{
		use: "register SUBJECT FILE", short: "Add a version to a subject",
		long:    "Add a version to a subject, unless it has the schema already. If the file or one\nof its imports conflicts, nothing is registered, and the exit status is 9.\n\n" + schemaFileHelp,
		example: "  galgo schema register shop.orders-value shop/order.proto\n  galgo schema register shop.orders-value order.avsc --reference shop.Customer=customer@2",
	}, func(ctx context.Context, e *env, set *schemafile.Set) error {
		for _, f := range set.Files {
			if err := set.Register(ctx, f); err != nil {
				return err
			}
			if f.Check.Registered == 0 {
				e.say("Registered %s as version %d of %s, with the id %d.", f.Path, f.Version, f.Subject, f.ID)
				warnOfNewKeys(e, f)
			} else {
				e.say("%s is already version %d of %s, with the id %d.", f.Path, f.Version, f.Subject, f.ID)
			}
		}
		return printIfJSON(e, set.Root().SchemaVersion)
	})
}

func warnOfNewKeys(e *env, f *schemafile.File) {
	if f.Check.Latest != 0 && strings.HasSuffix(f.Subject, "-key") {
		e.say("Warning: the new version gives each key other bytes. Its messages may go to another partition, and compaction takes it for another key.")
	}
}

func schemaDiffCommand() *command {
	var f schemaFileFlags
	return &command{
		use: "diff SUBJECT [FROM] [TO]", short: "Compare two versions, or a version with a file", args: between(1, 3), connects: true, flags: f.register,
		long: `Compare two schemas with their imports, whatever their spacing. FROM and TO are
versions or files. A single one is compared with the latest version. Without any,
the last two versions are compared.`,
		example: "  galgo schema diff shop.orders-value 1 3\n  galgo schema diff shop.orders-value order.avsc",
		run: func(ctx context.Context, e *env, args []string) error {
			return withRegistry(ctx, e, func(ctx context.Context, registry client.Schemas) error {
				sides, err := sidesOfDiff(ctx, registry, args[0], args[1:])
				var lines [2][]string
				for i := 0; i < len(lines) && err == nil; i++ {
					sides[i], lines[i], err = f.linesOf(ctx, e, registry, args[0], sides[i])
				}
				if err != nil {
					return err
				}
				return printSchemaDiff(e, sides[0], sides[1], schemafile.Diff(lines[0], lines[1]))
			})
		},
	}
}

func sidesOfDiff(ctx context.Context, registry client.Schemas, subject string, given []string) (sides []string, _ error) {
	if len(given) > 0 {
		if _, notVersion := parseSchemaVersion(given[0]); notVersion != nil && len(given) == 1 {
			return []string{"latest", given[0]}, nil
		}
		return []string{given[0], argumentOr(given, 1, "latest")}, nil
	}
	all, err := registry.Versions(ctx, subject)
	for _, v := range all {
		if !v.Deleted {
			sides = append(sides, fmt.Sprint(v.Version))
		}
	}
	if len(sides) < 2 {
		return nil, cmp.Or(err, usagef("%s has fewer than two versions; give a file to compare", subject))
	}
	return sides[len(sides)-2:], nil
}

func (f *schemaFileFlags) linesOf(ctx context.Context, e *env, registry client.Schemas, subject, side string) (title string, lines []string, err error) {
	version, notVersion := parseSchemaVersion(side)
	if notVersion != nil {
		set, err := f.load(ctx, e, registry, subject, side)
		if err == nil {
			lines, err = schemafile.Lines(set.Root().Schema)
		}
		return side, lines, err
	}
	s, err := registry.Version(ctx, subject, version)
	if err == nil {
		lines, err = schemafile.Lines(s)
	}
	return fmt.Sprint("version ", s.Version), lines, err
}

func printSchemaDiff(e *env, from, to string, lines []string) (err error) {
	switch {
	case e.globals.output == outputJSON:
		return e.printJSON(map[string]any{"from": from, "to": to, "lines": append([]string{}, lines...)})
	case len(lines) == 0:
		e.say("There is no difference between %s and %s.", from, to)
	default:
		_, err = fmt.Fprintln(e.program.Stdout, escape.Lines(fmt.Sprintf("--- %s\n+++ %s\n%s", from, to, strings.Join(lines, "\n"))))
	}
	return err
}
