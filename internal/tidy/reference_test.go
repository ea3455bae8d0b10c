package tidy

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func referencePage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs/reference", name+".md"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// referenceRows returns the rows of those tables of a page that have the column.
func referenceRows(t *testing.T, page, column string) []map[string]string {
	t.Helper()
	rows := slices.DeleteFunc(tableRows(referencePage(t, page)), func(row map[string]string) bool { return row[column] == "" })
	if len(rows) == 0 {
		t.Fatalf("%s.md has no table with the column %s", page, column)
	}
	return rows
}

func codeSpans(text string) (spans []string) {
	for _, s := range span.FindAllString(fence.ReplaceAllString(text, ""), -1) {
		spans = append(spans, strings.Trim(s, "`"))
	}
	return spans
}

// inspectProduct visits the syntax of the packages whose directory has the prefix, without tests and the simulator.
func (t *tree) inspectProduct(prefix string, visit func(ast.Node)) {
	for _, p := range t.pkgs {
		if !strings.HasPrefix(p.dir, prefix) || strings.HasPrefix(p.dir, "internal/sim") {
			continue
		}
		for _, s := range sourcesOf(t, []string{p.dir}) {
			for n := range ast.Preorder(s.ast) {
				visit(n)
			}
		}
	}
}

// literals returns the literals of a kind as they are written, one on a line.
func (t *tree) literals(prefix string, kind token.Token) string {
	var all strings.Builder
	t.inspectProduct(prefix, func(n ast.Node) {
		if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == kind {
			all.WriteString(lit.Value + "\n")
		}
	})
	return all.String()
}

// unspelled are names of the reference that no string of the code has.
var unspelled = []string{
	// They belong to clients, or to features that galgo lacks.
	"client.rack", "connection_creation_rate", "consume_messages", "from_connection_string", "get_metadata_changes", "iter_messages",
	"read_committed", "request.timeout.ms", "socket.timeout.ms", "ssl.principal.mapping.rules", "sync.topic.acls.enabled",
	"client.software.name", "fetch.max.wait.ms", "metadata.recovery.strategy", "send_offsets_to_transaction", "transactional.id",
	"metadata.max.age.ms", "transaction.two.phase.commit.enable",
	// The code joins them from parts.
	"confluent.value.schema.validation", "galgo.headers", "galgo.time",
}

// A dot or an underscore marks the names of settings, configs, permissions, metrics, limits and members of JSON.
func TestReferenceNamesExist(t *testing.T) {
	code := mustTree(t).literals("", token.STRING)
	isName := regexp.MustCompile(`^[a-z][a-z0-9]*([._][a-z0-9]+)+$`).MatchString
	for _, page := range []string{"access", "backups", "clocks", "http-iggy", "iggy-protocol", "kafka-compatibility", "kafka-records", "limits", "log-messages", "retention"} {
		for _, s := range codeSpans(referencePage(t, page)) {
			if name, _, _ := strings.Cut(s, "="); isName(name) && !strings.Contains(code, name) && !slices.Contains(unspelled, name) {
				t.Errorf("%s.md names %s, which no string of the code has; correct it, or add it to unspelled", page, name)
			}
		}
	}
}

func TestReferenceLogMessagesExist(t *testing.T) {
	code := mustTree(t).literals("internal/", token.STRING)
	variable := regexp.MustCompile(` …|certificate( authority)?`) // The code puts in the kind of certificate.
	missing := func(part string) bool { return !strings.Contains(code, part) }
	for _, row := range referenceRows(t, "log-messages", "Message") {
		for _, message := range codeSpans(row["Message"]) {
			if slices.ContainsFunc(variable.Split(message, -1), missing) {
				t.Errorf("log-messages.md explains %q, which no string of the code has", message)
			}
		}
	}
}

func TestReferenceHasAllLimits(t *testing.T) {
	names := codeSpans(referencePage(t, "limits"))
	isLimit := regexp.MustCompile(`^[Ll]imit[A-Z]`).MatchString
	mustTree(t).inspectProduct("internal/", func(n ast.Node) {
		if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 && isLimit(spec.Names[0].Name) {
			if name, err := strconv.Unquote(types.ExprString(spec.Values[0])); err == nil && !slices.Contains(names, name) {
				t.Errorf("limits.md lacks the limit %s", name)
			}
		}
	})
}

func checkListed(t *testing.T, page string, listed, served []string) {
	t.Helper()
	for _, s := range served {
		if !slices.Contains(listed, s) {
			t.Errorf("%s.md lacks %s", page, s)
		}
	}
	for _, s := range listed {
		if !slices.Contains(served, s) {
			t.Errorf("%s.md lists %s, which the code lacks", page, s)
		}
	}
}

// galgo's own commands have the numbers from 9000.
func TestReferenceHasAllCommands(t *testing.T) {
	var listed []string
	for _, row := range referenceRows(t, "iggy-protocol", "Purpose") {
		for part := range strings.SplitSeq(row["Code"], ", ") {
			ends := strings.Split(part, " to ")
			first, _ := strconv.Atoi(ends[0])
			last, _ := strconv.Atoi(ends[len(ends)-1])
			for n := first; n <= last; n++ {
				listed = append(listed, strconv.Itoa(n))
			}
		}
	}
	tree := mustTree(t)
	numbers := tree.literals("internal/api/adminapi", token.INT) + tree.literals("internal/protocol/iggy/wire", token.INT)
	checkListed(t, "iggy-protocol", listed, regexp.MustCompile(`(?m)^9\d{3}$`).FindAllString(numbers, -1))
}

func TestReferenceHasAllRoutesOfIggy(t *testing.T) {
	const dir = "internal/protocol/httpapi/iggyapi"
	expand := strings.NewReplacer("S", "/streams/{}", "T", "/streams/{}/topics/{}", "/users/me", "/users/{}")
	parameter := regexp.MustCompile(`\{\w*\}|(/options/)\w+`)
	var listed, served []string
	for _, row := range referenceRows(t, "http-iggy", "Methods") {
		for _, path := range codeSpans(row["Path"]) {
			for method := range strings.SplitSeq(row["Methods"], ", ") {
				listed = append(listed, method+" "+parameter.ReplaceAllString(expand.Replace(path), "$1{}"))
			}
		}
	}
	tree := mustTree(t)
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	(&mapChecker{tree: tree, done: checkedPackages}).check(tree.find(dir), info)
	tree.inspectProduct(dir, func(n ast.Node) {
		if field, ok := n.(*ast.KeyValueExpr); ok && types.ExprString(field.Key) == "Pattern" {
			served = append(served, parameter.ReplaceAllString(constant.StringVal(info.Types[field.Value].Value), "$1{}"))
		}
	})
	checkListed(t, "http-iggy", listed, served)
}

func TestFormatsEndWithTheNewestLevel(t *testing.T) {
	level, err := mustTree(t).constant("schema.LevelKnown")
	if err != nil {
		t.Fatal(err)
	}
	rows := referenceRows(t, "../internals/formats", "Version")
	last := rows[len(rows)-1]["Highest level"]
	if last != level.ExactString() {
		t.Errorf("formats.md ends with level %q, want %s", last, level)
	}
}

func TestReferenceEndsWithThisRelease(t *testing.T) {
	rows := referenceRows(t, "releases", "Version")
	last := rows[len(rows)-1]["Version"]
	if !strings.Contains(mustTree(t).literals("internal/cli", token.STRING), strconv.Quote(last)) {
		t.Errorf("releases.md ends with %s; add a row for cli.Version", last)
	}
}
