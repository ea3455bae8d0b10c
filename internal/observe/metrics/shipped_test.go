package metrics

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"galgo/internal/testutil/testenv"
)

const shipped = "../../../dist/monitoring/"

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestDocsListEveryFamily(t *testing.T) {
	docs := read(t, "../../../docs/reference/metrics.md")
	for _, f := range families {
		if row := fmt.Sprintf("| `%s` | %s | %s | %s |", f.name, f.kind, strings.Join(f.labels, ", "), f.help); !strings.Contains(docs, row) {
			t.Errorf("docs/reference/metrics.md lacks the row\n%s", row)
		}
	}
	if rows := strings.Count(docs, "\n| `galgo_"); rows != len(families) {
		t.Errorf("docs/reference/metrics.md has %d metrics and the server %d; one that was released has to stay", rows, len(families))
	}
}

type rule struct{ Alert, Expr string }

func alerts(t *testing.T) []rule {
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal([]byte(read(t, shipped+"alerts.yaml")), &file); err != nil || len(file.Groups) != 1 {
		t.Fatalf("%d groups of alerts, %v", len(file.Groups), err)
	}
	return file.Groups[0].Rules
}

// panels returns the queries of the dashboard as rules.
func panels(t *testing.T) (all []rule) {
	var dashboard struct{ Panels []struct{ Targets []rule } }
	err := json.Unmarshal([]byte(read(t, shipped+"dashboard.json")), &dashboard)
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			all = append(all, rule{fmt.Sprint("Query", len(all)), strings.ReplaceAll(target.Expr, "$__rate_interval", "1m")})
		}
	}
	if err != nil || len(all) == 0 {
		t.Fatalf("%d queries in the dashboard, %v", len(all), err)
	}
	return all
}

// labelsByName has every name that a query may use.
func labelsByName() map[string][]string {
	known := map[string][]string{}
	for _, f := range families {
		if f.kind == histogram {
			known[f.name+"_bucket"], known[f.name+"_sum"], known[f.name+"_count"] = append([]string{"le"}, f.labels...), f.labels, f.labels
		} else {
			known[f.name] = f.labels
		}
	}
	var m Metrics
	m.WatchProcess("", func() string { return "" })
	var found samples
	m.sources[0].read(&found)
	for _, s := range found {
		if name := metricName.FindString(s.Desc().String()); known[name] == nil {
			known[name] = nil
		}
	}
	return known
}

var (
	metricName = regexp.MustCompile(`\b(galgo|go|process)_\w+`)
	labelNames = regexp.MustCompile(`(\w+)=~?"|\b(?:by|without|on) \(([^)]*)\)`)
)

func TestShippedQueriesNameWhatExists(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("some metrics of the process exist only on Linux")
	}
	known := labelsByName()
	for _, name := range metricName.FindAllString(read(t, shipped+"alerts.yaml")+read(t, shipped+"dashboard.json"), -1) {
		if _, ok := known[name]; !ok {
			t.Errorf("there is no metric %s", name)
		}
	}
	for _, r := range append(alerts(t), panels(t)...) {
		labels := []string{"job", "instance", "namespace", "pod"}
		for _, name := range metricName.FindAllString(r.Expr, -1) {
			labels = append(labels, known[name]...)
		}
		for _, match := range labelNames.FindAllStringSubmatch(r.Expr, -1) {
			for label := range strings.SplitSeq(match[1]+match[2], ", ") {
				if !slices.Contains(labels, label) {
					t.Errorf("%s: its metrics have no label %s", r.Expr, label)
				}
			}
		}
	}
}

func TestEveryAlertIsTested(t *testing.T) {
	for _, r := range alerts(t) {
		if !strings.Contains(read(t, shipped+"alerts_test.yaml"), `"`+r.Alert+`"`) {
			t.Errorf("alerts_test.yaml has no case for %s", r.Alert)
		}
	}
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	testenv.Long(t)
	if _, err := exec.LookPath("promtool"); err != nil && os.Getenv("TEST_PROMTOOL") != "required" {
		t.Skip(err)
	}
	read(t, shipped+"alerts.yaml") // so that go test does not cache the result over a change
	read(t, args[2])
	if out, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %v: %v\n%s", args, err, out)
	}
}

func TestPromtool(t *testing.T) {
	queries := filepath.Join(t.TempDir(), "dashboard.yaml")
	text, _ := yaml.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": panels(t)}}})
	if err := os.WriteFile(queries, text, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "check", "rules", shipped+"alerts.yaml", queries)
	promtool(t, "test", "rules", shipped+"alerts_test.yaml")
}
