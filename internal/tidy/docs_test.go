package tidy

import (
	"fmt"
	"go/ast"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestPackageDocs: a package says what its one job is.
func TestPackageDocs(t *testing.T) {
	tree := mustTree(t)
	for _, p := range tree.pkgs {
		first, docs := "", 0
		for _, s := range p.sources {
			if s.test {
				continue
			}
			first = s.name
			if doc := s.ast.Doc.Text(); doc != "" {
				docs++
				checkDocStart(t, s, doc)
			}
		}
		if first != "" && docs == 0 {
			t.Errorf("package %s has no doc; begin it in doc.go with what the package is for", p.importPath())
		}
		if docs > 1 {
			t.Errorf("package %s has %d package docs; keep one, in doc.go", p.importPath(), docs)
		}
	}
}

func checkDocStart(t *testing.T, s *source, doc string) {
	t.Helper()
	name := s.ast.Name.Name
	if want := "Package " + name + " "; name != "main" && !strings.HasPrefix(doc, want) {
		t.Errorf("%s: the package doc begins %q, want %q", s.name, firstWords(doc), want)
	}
}

func firstWords(text string) string {
	return strings.Join(strings.Fields(text)[:min(4, len(strings.Fields(text)))], " ")
}

// link matches [text](target) of Markdown; images too.
var link = regexp.MustCompile(`\]\(([^()\s]+)\)`)

// TestMarkdownLinks: links to files and headings of this tree lead somewhere.
func TestMarkdownLinks(t *testing.T) {
	err := walkTree(func(name string) error {
		if !strings.HasSuffix(name, ".md") {
			return nil
		}
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return err
		}
		for _, match := range link.FindAllStringSubmatch(withoutCode(string(text)), -1) {
			if err := checkLink(name, match[1]); err != nil {
				t.Errorf("%s: link to %s: %v", name, match[1], err)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// fence and span match code, in which brackets are no links.
var (
	fence = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	span  = regexp.MustCompile("`[^`\n]+`")
)

func withoutCode(text string) string {
	return span.ReplaceAllString(fence.ReplaceAllString(text, ""), "")
}

// headingsOf has the fragments of the pages that were linked so far.
var headingsOf = map[string]map[string]bool{}

// checkLink resolves a link from a file of the tree.
func checkLink(from, target string) error {
	u, err := url.Parse(target)
	if err != nil {
		return err
	}
	if u.Scheme != "" {
		return nil // elsewhere
	}
	file := from
	if u.Path != "" {
		file = path.Join(path.Dir(from), u.Path)
	}
	info, err := os.Stat(filepath.Join(root, file))
	if err != nil {
		return fmt.Errorf("%s does not exist", file)
	}
	if u.Fragment == "" || info.IsDir() || !strings.HasSuffix(file, ".md") {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		return err
	}
	if headingsOf[file] == nil {
		headingsOf[file] = headings(string(text))
	}
	if !headingsOf[file][u.Fragment] {
		return fmt.Errorf("%s has no heading #%s", file, u.Fragment)
	}
	return nil
}

var (
	heading      = regexp.MustCompile(`(?m)^#+ +(.+?) *$`)
	notInHeading = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// headings returns the fragments of a Markdown text as hosts of repositories
// make them.
func headings(text string) map[string]bool {
	found := map[string]bool{}
	for _, match := range heading.FindAllStringSubmatch(fence.ReplaceAllString(text, ""), -1) {
		words := notInHeading.ReplaceAllString(strings.ToLower(match[1]), "")
		found[strings.ReplaceAll(words, " ", "-")] = true
	}
	return found
}

// TestREADMEHasTheFiguresOfTheBenchmarks keeps the README from quoting an earlier measurement.
func TestREADMEHasTheFiguresOfTheBenchmarks(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	_, speed, ok := strings.Cut(read("README.md"), "\n## Speed\n")
	if !ok {
		t.Fatal("README.md has no section Speed")
	}
	speed, _, _ = strings.Cut(speed, "\n## ")
	if len(tableRows(speed)) == 0 {
		t.Error("README.md: the section Speed has no figures")
	}
	for _, row := range misquoted(speed, read("docs/performance.md")) {
		t.Errorf("README.md: no row of docs/performance.md has %q", row)
	}
}

func TestMisquoted(t *testing.T) {
	const page = "| Load | Peer | Ratio |\n| --- | --- | --- |\n| send | 3 | 1.5 (1.4 to 1.6) |\n| read | 4 | 2 |\n"
	for row, want := range map[string]int{"| send | 1.5 |": 0, "| send | 2 |": 1, "| send | 3 |": 1, "| poll | 2 |": 1} {
		if got := misquoted("| Load | Ratio |\n| --- | --- |\n"+row, page); len(got) != want {
			t.Errorf("%s: got %q, want %d rows", row, got, want)
		}
	}
}

// misquoted returns the rows of quote that page lacks. A quote may leave out columns, and the spread in brackets.
func misquoted(quote, page string) []map[string]string {
	measured := tableRows(page)
	return slices.DeleteFunc(tableRows(quote), func(quoted map[string]string) bool {
		return slices.ContainsFunc(measured, func(row map[string]string) bool {
			for column, cell := range quoted {
				if row[column] != cell && !strings.HasPrefix(row[column], cell+" (") {
					return false
				}
			}
			return true
		})
	})
}

// tableRows returns the rows of all tables of a text, with each cell under the name of its column.
func tableRows(text string) (rows []map[string]string) {
	var columns []string
	for line := range strings.Lines(text) {
		switch cells := strings.Split(strings.Trim(line, "|\n"), "|"); {
		case !strings.HasPrefix(line, "|"):
			columns = nil
		case columns == nil:
			columns = cells
		case strings.Trim(line, "|-: \n") != "":
			row := map[string]string{}
			for i := range min(len(cells), len(columns)) {
				row[strings.TrimSpace(columns[i])] = strings.TrimSpace(cells[i])
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// documented are tables of docs that must agree with the code. Each stands in
// one of pagesOf(file), between <!-- table NAME --> and <!-- end -->. To add one: put the
// markers round the table and a row here, with a function that makes the table
// from the code (tables_test.go has some). docs/reference/configuration.md is held by
// internal/config instead, which makes all of it.
var documented = []struct {
	file, name string
	make       func(*tree) (string, error)
}{
	{formats, "versions", values(formats, "versions")},
	{formats, "sizes", values(formats, "sizes")},
	{formats, "superblock.Identity", layout("superblock.Identity")},
	{formats, "superblock.recordMagic", layout("superblock.recordMagic")},
	{formats, "superblock.State", layout("superblock.State")},
	{formats, "wal.fileHeader", layout("wal.fileHeader")},
	{formats, "wal.frame", layout("wal.frame")},
	{formats, "wal.BodyRef", layout("wal.BodyRef")},
	{formats, "wal.Kind", values(formats, "wal.Kind", "wal.Kind")},
	{formats, "vsr.Header", layout("vsr.Header")},
	{formats, "snapshot.magic", layout("snapshot.magic")},
	{formats, "sections", values(formats, "sections")},
	{formats, "internal operations", values(formats, "internal operations", "metadata.Operation")},
	{formats, "peer.introduction", layout("peer.introduction")},
	{formats, "node.sealedCredentials", layout("node.sealedCredentials")},
	{formats, "node.joinFile", layout("node.joinFile")},
	{formats, "recovery.plan", layout("recovery.plan")},
	{formats, "recovery.kind", layout("recovery.kind")},
	{formats, "peer.Admission", layout("peer.Admission")},
	{formats, "data.sectionTable", layout("data.sectionTable")},
	{formats, "data.pairing", layout("data.pairing")},
	{formats, "replica.Promise", layout("replica.Promise")},
	{formats, "replica.Staging", layout("replica.Staging")},
	{formats, "data.peerCheckpoint", layout("data.peerCheckpoint")},
	{formats, "partition.Op", values(formats, "partition.Op", "partition.Op")},
	{formats, "segment.LeftOut", layout("segment.LeftOut")},
	{formats, "batch.Batch", layout("batch.Batch")},
	{formats, "batch.Frame", layout("batch.Frame")},
	{formats, "batch.Compressed", layout("batch.Compressed")},
	{formats, "batch.RecordBlock", layout("batch.RecordBlock")},
	{formats, "segment.indexMagic", layout("segment.indexMagic")},
	{formats, "archive.blockLengthSize", layout("archive.blockLengthSize")},
	{formats, "archive.indexVersion", layout("archive.indexVersion")},
	{formats, "archive.mapVersion", layout("archive.mapVersion")},
	{protocol, "messages", values(protocol, "messages", "vsr.Message")},
	{protocol, "quorums", quorums},
	{"docs/reference/topic-options.md", "options", topicOptions},
}

const (
	formats  = "docs/internals/formats.md"
	protocol = "docs/internals/consensus.md"
)

func TestDocumentedTables(t *testing.T) {
	tree := mustTree(t)
	for _, d := range documented {
		page, text, err := pageWithTable(d.file, d.name)
		if err != nil {
			t.Error(err)
			continue
		}
		got, _ := marked(text, d.name)
		want, err := d.make(tree)
		switch {
		case err != nil:
			t.Errorf("%s: table %s: %v", page, d.name, err)
		case strings.TrimSpace(got) == strings.TrimSpace(want):
		case *update:
			if err := os.WriteFile(filepath.Join(root, page), []byte(remarked(text, d.name, want)), 0o644); err != nil {
				t.Error(err)
			}
		default:
			t.Errorf("%s: table %s is not what the code says; run go test ./internal/tidy -run TestDocumentedTables -update. It should be\n%s", page, d.name, want)
		}
	}
}

// linkedLayout matches a link from a page of the formats to the declaration whose comment has the byte table.
var linkedLayout = regexp.MustCompile("\\[`(\\w+)`\\]\\(\\.\\./\\.\\./\\.\\./(\\S+?\\.go)\\)")

func TestLinkedLayoutsExist(t *testing.T) {
	tree := mustTree(t)
	pages, err := pagesOf(formats)
	if err != nil {
		t.Fatal(err)
	}
	links := 0
	for page, text := range pages {
		for _, match := range linkedLayout.FindAllStringSubmatch(text, -1) {
			links++
			name, file := match[1], match[2]
			if !tree.hasLayout(file, name) {
				t.Errorf("%s: %s does not declare %s with a byte table in its comment; correct the link", page, file, name)
			}
		}
	}
	if links == 0 {
		t.Error("the formats link to no layout; correct linkedLayout")
	}
}

func (t *tree) hasLayout(file, name string) bool {
	hasTable := func(d ast.Decl) bool { return strings.Contains(commentIn(d, name), "\n\t") }
	p := t.find(path.Dir(file))
	return p != nil && slices.ContainsFunc(p.sources, func(s *source) bool {
		return s.name == file && slices.ContainsFunc(s.ast.Decls, hasTable)
	})
}

// A table that nothing makes would stay as it is, also if it is empty.
func TestMarkedTablesAreMade(t *testing.T) {
	left := map[string]int{}
	for _, d := range documented {
		left[d.file]--
	}
	for file := range left {
		pages, err := pagesOf(file)
		for _, text := range pages {
			left[file] += strings.Count(text, "<!-- table ")
		}
		if err != nil || left[file] != 0 {
			t.Errorf("%s marks %d tables more than the list of this test has (%v)", file, left[file], err)
		}
	}
}

// pagesOf returns the texts of a page and of those in the directory of its name, such as formats.md and formats/log.md.
func pagesOf(file string) (map[string]string, error) {
	tree := os.DirFS(root)
	names, err := fs.Glob(tree, strings.TrimSuffix(file, ".md")+"/*.md")
	if err != nil {
		return nil, err
	}
	pages := map[string]string{}
	for _, name := range append(names, file) {
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return nil, err
		}
		pages[name] = string(text)
	}
	return pages, nil
}

// pageWithTable returns the one of pagesOf(file) that marks a table.
func pageWithTable(file, table string) (page, text string, err error) {
	pages, err := pagesOf(file)
	if err != nil {
		return "", "", err
	}
	for page, text := range pages {
		if _, ok := marked(text, table); ok {
			return page, text, nil
		}
	}
	return "", "", fmt.Errorf("%s: put the table between <!-- table %s --> and <!-- end -->", file, table)
}

// marked returns what stands between the markers of a table.
func marked(text, name string) (string, bool) {
	_, rest, ok := strings.Cut(text, "<!-- table "+name+" -->")
	if !ok {
		return "", false
	}
	table, _, ok := strings.Cut(rest, "<!-- end -->")
	return table, ok
}

// remarked puts a table between its markers.
func remarked(text, name, table string) string {
	start := "<!-- table " + name + " -->"
	before, rest, _ := strings.Cut(text, start)
	_, after, _ := strings.Cut(rest, "<!-- end -->")
	return before + start + "\n" + table + "\n<!-- end -->" + after
}
