// Package roletest tries calls under each role. It checks what the roles promise, and compares the verdicts with a table.
//
// Its own tests have the calls of Iggy's protocol and of HTTP. Those of Kafka are in package kafka/integration.
package roletest

import (
	"encoding/base64"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
)

var update = flag.Bool("update", false, "write the tables of the roles")

// Call is a row of a table.
type Call struct {
	// Name is as the server lists the call, and Variant tells the rows of one call apart.
	Name, Variant string
	Do            func(*User) Result
	Traits
}

// Traits say how to judge the results of a call.
type Traits struct {
	// Shows is a text that root's response has. A successful response without it has been filtered.
	Shows string
	// Hidden is part of the failure for a user who must not learn that something exists.
	Hidden string
	// Ends is part of the failure that follows the check of the rights, for a call that this node cannot complete even for root.
	Ends string
	// Unchecked admits a call with Ends that nobody is refused.
	Unchecked bool
	// Harmless marks a call that only looks, or concerns only the caller's own account or session.
	Harmless bool
	// AsMember marks a call that takes messages from a group or a queue, which changes that.
	AsMember bool
	// RootOnly says why an admin is refused.
	RootOnly string
}

// Result is the outcome of a call.
type Result struct {
	Refused  bool   // for lack of a right
	Failure  string // any other error
	Response string
}

// OK reports whether the call has succeeded.
func (r Result) OK() bool { return !r.Refused && r.Failure == "" }

const allowed, refused, hidden = "yes", "-", "hidden"

const legend = `Written by the test of the roles with -update.

yes: allowed.  -: refused.  hidden: the response leaves the thing out, or denies that it exists.
A call that "ends with" a failure has passed the check of the rights, but the single node of the test cannot complete it.

The calls concern the topic shop.orders and the user "other", unless a row says otherwise. The groups and queues exist:
billing is a Kafka group of the consumer. The Kafka group search, Iggy's group reports, the single consumer export, the
queues ship and mail, and the transactional id theirs belong to a user without a column.

`

// Check runs the calls, and compares the verdicts with a file. served has the names of all calls that the server has.
func (w *World) Check(file string, served []string, calls []Call) {
	if len(served) == 0 {
		w.t.Fatal("the server lists no call")
	}
	for _, name := range served {
		if !slices.ContainsFunc(calls, func(c Call) bool { return c.Name == name }) {
			w.t.Errorf("the server has the call %s; add a row for it to this test", name)
		}
	}
	slices.SortStableFunc(calls, func(a, b Call) int { return slices.Index(served, a.Name) - slices.Index(served, b.Name) })
	var text strings.Builder
	text.WriteString(legend)
	var names []string
	for _, u := range w.users {
		names = append(names, u.Name)
		fmt.Fprintf(&text, "%-14s %s\n", u.Name, u.describe())
	}
	for i, c := range calls {
		if !slices.Contains(served, c.Name) {
			w.t.Errorf("the server has no call %s", c.Name)
		}
		if i%40 == 0 {
			text.WriteString("\n" + w.line(names, "call"))
		}
		text.WriteString(w.line(w.try(c), c.title()+c.remark()))
	}
	w.compare(file, text.String())
}

func (c Call) title() string { return strings.TrimSpace(c.Name + " " + c.Variant) }

func (c Call) remark() string {
	switch {
	case c.RootOnly != "":
		return " (only root: " + c.RootOnly + ")"
	case c.Ends != "":
		return fmt.Sprintf(" (ends with %q)", c.Ends)
	}
	return ""
}

// line has the name last, because names differ too much in length for a column.
func (w *World) line(cells []string, name string) (text string) {
	for i, cell := range cells {
		text += fmt.Sprintf("%-*s ", max(len(w.users[i].Name), len(hidden)), cell)
	}
	return text + " " + name + "\n"
}

func (w *World) compare(file, got string) {
	if *update {
		err := os.WriteFile(file, []byte(got), 0o644)
		if err != nil {
			w.t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		w.t.Fatal(err)
	}
	if got != string(want) {
		w.t.Errorf("the verdicts differ from %s; if that is meant, run the test with -update\nnew:\n%sgone:\n%s", file, onlyIn(got, string(want)), onlyIn(string(want), got))
	}
}

func onlyIn(text, other string) string {
	others := slices.Collect(strings.Lines(other))
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool { return slices.Contains(others, line) }), "")
}

// try makes a call as root, and then as each user. All of them find the same state.
//
// A look at the state costs more than a call. So the parts that root's call changes get one after each user, and the others
// one at the end of the row.
func (w *World) try(c Call) (verdicts []string) {
	r := c.Do(w.Root)
	if w.verdict(c, w.Root, r) != allowed || c.Ends != "" && r.OK() {
		w.t.Errorf("%s proves nothing, because root's result is not the expected one: %s", c.title(), r)
	}
	var affected []*part
	if !c.Harmless {
		_, affected = w.repair(w.parts)
	}
	for _, u := range w.users {
		if c.AsMember && r.OK() && affected == nil { // A member who has left may still be the owner of the group, which no request shows.
			w.rebuild(w.parts[0])
		}
		r = c.Do(u)
		verdict := w.verdict(c, u, r)
		changed, _ := w.repair(affected)
		if verdict != allowed && len(changed) > 0 && !c.AsMember {
			w.t.Errorf("%s is refused to %s, but has changed %q", c.title(), u.Name, changed)
		}
		w.checkPromises(c, u, r, verdict, changed)
		verdicts = append(verdicts, verdict)
	}
	changed, _ := w.repair(w.parts)
	if len(changed) > 0 {
		w.t.Errorf("%s has changed %q, although it is marked as harmless, or leaves that alone for root", c.title(), changed)
	}
	if c.AsMember {
		w.rebuild(w.parts[0])
	}
	if c.Ends != "" && !c.Unchecked && !slices.Contains(verdicts, refused) {
		w.t.Errorf("%s proves nothing, because it fails for everybody before the check of the rights", c.title())
	}
	return verdicts
}

func (r Result) String() string {
	return fmt.Sprintf("refused %t, failure %.400q, response %.400q", r.Refused, r.Failure, r.Response)
}

func (w *World) verdict(c Call, u *User, r Result) string {
	switch {
	case r.Refused:
		return refused
	case r.OK() && c.Shows != "" && !holds(r.Response, c.Shows), c.Hidden != "" && strings.Contains(r.Failure, c.Hidden):
		return hidden
	case r.OK(), c.Ends != "" && strings.Contains(r.Failure, c.Ends):
		return allowed
	}
	w.t.Errorf("%s is neither allowed nor refused for %s: %s", c.title(), u.Name, r)
	return "failed"
}

// holds reports whether a response has a text in any of the encodings that the protocols use.
func holds(response, text string) bool {
	forms := []string{text, base64.StdEncoding.EncodeToString([]byte(text)), hex.EncodeToString([]byte(text))}
	return slices.ContainsFunc(forms, func(form string) bool { return strings.Contains(response, form) })
}

// checkPromises does not depend on the table, so that -update cannot hide a broken promise.
func (w *World) checkPromises(c Call, u *User, r Result, verdict string, changed []string) {
	if u.Name == "monitor" && holds(r.Response+r.Failure, Secret) {
		w.t.Errorf("%s shows a part of a message to a monitor: %s", c.title(), r)
	}
	switch u.Name {
	case "admin":
		if (verdict == allowed) != (c.RootOnly == "") {
			w.t.Errorf("%s: an admin may do what root may, except where a row says why not, but it gets: %s", c.title(), r)
		}
	case "viewer", "monitor":
		if verdict == allowed && !c.Harmless {
			w.t.Errorf("%s is allowed to a %s, who must change nothing", c.title(), u.Name)
		}
	case "consumer", "worker", "read_topic", "poll_messages":
		ofOthers := slices.DeleteFunc(changed, func(name string) bool { return owners[name] == "" || owners[name] == u.Name })
		if len(ofOthers) > 0 && !c.AsMember {
			w.t.Errorf("%s lets %s, who may only read, change %q of another user", c.title(), u.Name, ofOthers)
		}
	}
}
