package integration

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

const verdictsHeader = `# The verdicts of Apache Kafka %s with StandardAuthorizer, as TestACLVerdictsAreKafkas has recorded them.
#
# Below each request, "base | verdict" is the verdict for a user who has only the base: nothing, or All on topic, group,
# txn (transactional id) and cluster, or on all but one of them. The base of "patterns" is nothing.
# "base | verdict | additions" lists each addition to the base that changes the verdict.
#
# topic:read allows the user to Read topics with the prefix "probe" from any host, unless name=, user= or host= follows.
# ! denies, and + joins bindings. A verdict such as TOPIC is short for TOPIC_AUTHORIZATION_FAILED.
# "allowed" means not refused for lack of rights: the topic may still be missing, or the feature turned off.
`

// verdictKey names a request and the bindings with which it was sent. The addition is empty for the base alone.
type verdictKey struct{ probe, series, addition string }

type verdictTable map[verdictKey]string

func (v verdictTable) ofBase(k verdictKey) string { return v[verdictKey{k.probe, k.series, ""}] }

// format leaves out the additions that do not change the verdict.
func (v verdictTable) format(version string) string {
	changes := maps.Clone(v)
	maps.DeleteFunc(changes, func(k verdictKey, verdict string) bool { return k.addition != "" && verdict == v.ofBase(k) })
	return fmt.Sprintf(verdictsHeader, version) + changes.String()
}

// diff leaves out the additions that differ in the same way as their base.
func (v verdictTable) diff(recorded verdictTable) string {
	differences := verdictTable{}
	for k, got := range v {
		want := cmp.Or(recorded[k], recorded.ofBase(k), "a recorded verdict")
		if got != want && (k.addition == "" || got != v.ofBase(k) || recorded[k] != "") {
			differences[k] = "got " + got + ", want " + want
		}
	}
	return differences.String()
}

// String puts the additions with the same verdict on one line.
func (v verdictTable) String() string {
	keys := slices.SortedFunc(maps.Keys(v), func(a, b verdictKey) int {
		baseFirst := min(len(a.addition), 1) - min(len(b.addition), 1)
		return cmp.Or(cmp.Compare(a.probe, b.probe), cmp.Compare(a.series, b.series), baseFirst, cmp.Compare(v[a], v[b]), cmp.Compare(a.addition, b.addition))
	})
	var lines []string
	var last verdictKey
	for _, k := range keys {
		if k.probe != last.probe {
			lines = append(lines, "", k.probe)
		}
		switch {
		case k.addition == "":
			lines = append(lines, "\t"+k.series+" | "+v[k])
		case k.probe == last.probe && k.series == last.series && last.addition != "" && v[k] == v[last]:
			lines[len(lines)-1] += " " + k.addition
		default:
			lines = append(lines, "\t"+k.series+" | "+v[k]+" | "+k.addition)
		}
		last = k
	}
	return strings.Join(append(lines, ""), "\n")
}

func recordedVerdicts(t *testing.T) verdictTable {
	text, err := os.ReadFile(verdictsFile)
	if err != nil {
		t.Fatal(err)
	}
	v, probe := verdictTable{}, ""
	for line := range strings.Lines(string(text)) {
		switch fields := strings.Split(strings.TrimSpace(line), " | "); {
		case line[0] == '#':
		case len(fields) == 1:
			probe = fields[0]
		case len(fields) == 2:
			v[verdictKey{probe, fields[0], ""}] = fields[1]
		default:
			for addition := range strings.FieldsSeq(fields[2]) {
				v[verdictKey{probe, fields[0], addition}] = fields[1]
			}
		}
	}
	return v
}
