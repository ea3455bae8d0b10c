package cli

import (
	"fmt"
	"strings"
	"time"
)

// ManualPages returns a manual page for each command, in roff and by file name. cobra/doc is not
// used because it reads help as Markdown, which reflows lists and drops what looks like markup.
func ManualPages(date time.Time) map[string]string {
	pages := make(map[string]string)
	addManualPages(pages, rootCommand(), "", date)
	return pages
}

// addManualPages adds the pages of c and its subcommands. parent is the words before c on a command
// line, with a space at the end.
func addManualPages(pages map[string]string, c *command, parent string, date time.Time) {
	if c.hidden {
		return
	}
	path := commandPath(parent, c)
	pages[pageName(path)+".1"] = manualPage(c, parent, date)
	for _, sub := range c.subs {
		addManualPages(pages, sub, path+" ", date)
	}
}

func commandPath(parent string, c *command) string { return parent + strings.Fields(c.use)[0] }

func pageName(path string) string { return strings.Join(strings.Fields(path), "-") }

func manualPage(c *command, parent string, date time.Time) string {
	var b strings.Builder
	section := func(title, body string) {
		if body != "" {
			fmt.Fprintf(&b, ".SH %s\n%s", title, body)
		}
	}
	path, use := commandPath(parent, c), parent+c.use+" [flags]"
	synopsis := roffLine(use)
	switch {
	case len(c.subs) == 0:
	case c.run == nil:
		synopsis = roffLine(path + " COMMAND")
	default:
		synopsis += ".br\n" + roffLine(path+" COMMAND")
	}
	if splitsTopic(c.use) {
		synopsis = roffLine(strings.Replace(use, streamAndTopic, "STREAM.TOPIC", 1)) + ".br\n" + synopsis
	}
	fmt.Fprintf(&b, ".TH %s 1 %s galgo\n.nh\n.ad l\n", strings.ToUpper(pageName(path)), date.UTC().Format(time.DateOnly))
	section("NAME", roffLine(pageName(path)+" - "+c.short))
	section("SYNOPSIS", synopsis)
	section("DESCRIPTION", roffText(orElse(c.long, c.short+".")))
	section("ALIASES", roffText(strings.Join(c.aliases, ", ")))
	section("COMMANDS", roffCommands(path+" ", c.subs))
	section("OPTIONS", roffFlags(build(c, &env{}, everyCommand).Flags()))
	section("EXAMPLES", roffText(c.example))
	if parent != "" {
		section("SEE ALSO", roffLine(pageName(parent)+"(1)"))
	}
	return b.String()
}

func roffCommands(parent string, commands []*command) (items string) {
	for _, c := range commands {
		if !c.hidden {
			items += roffItem(pageName(commandPath(parent, c))+"(1)", c.short)
		}
	}
	return items
}

// roffFlags parses the lines of --help, so that values and defaults read the same in both.
func roffFlags(fs *flagSet) (items string) {
	for line := range strings.Lines(flagLines(fs)) {
		line = strings.TrimSpace(line)
		if flag, usage, ok := strings.Cut(line, "  "); ok && strings.HasPrefix(flag, "-") {
			items += roffItem(flag, strings.TrimSpace(usage))
		} else {
			items += roffLine(line)
		}
	}
	return items
}

func roffItem(term, text string) string { return ".TP\n.B\n" + roffLine(term) + roffLine(text) }

// roffText fills paragraphs, and keeps indented lines as they are.
func roffText(text string) (roff string) {
	for line := range strings.Lines(text) {
		switch line = strings.TrimRight(line, "\n"); {
		case line == "":
			roff += ".PP\n"
		case line[0] == ' ' || line[0] == '\t':
			roff += ".nf\n" + roffLine(line) + ".fi\n"
		default:
			roff += roffLine(line)
		}
	}
	return roff
}

// roffLine escapes characters that roff would treat as a request, or typeset in a form that a shell
// does not accept.
func roffLine(line string) string {
	line = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`).Replace(line)
	if strings.HasPrefix(line, ".") {
		line = `\&` + line
	}
	return line + "\n"
}
