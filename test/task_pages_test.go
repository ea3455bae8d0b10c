//go:build linux

package test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"galgo/internal/testutil/markdown"
	"galgo/internal/testutil/testenv"
)

// taskPage is a page below docs/, whose commands must succeed and print what it shows.
type taskPage struct {
	name    string
	before  string // commands that bring about the situation which the page assumes
	without []string
	prints  []string // what the commands must print, although the page does not show it
}

const ordersOfThePages = `galgo topic create shop.orders --partitions 3
seq 3 | galgo produce shop.orders --partition 0
galgo consume shop.orders --group billing --from start -n 1`

func TestTaskPagesOfOneNode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	needOnPath(t, "TEST_PAGES", "kcat")
	const start = `mkdir store; export GALGO_STORE_URL="file://$PWD/store"
export GALGO_{ROOT_,}USERNAME=admin GALGO_{ROOT_,}PASSWORD=secret-1 GALGO_ADMIN_ADDRESS=127.0.0.1:9600
galgo server 2> server.log & until galgo ping; do sleep 0.1; done
`
	runTaskPages(t, strings.NewReplacer(
		"galgo cluster status", "true", // It depends on how full the disk of this machine is.
		"s3://offsite/galgo", `"file://$PWD/offsite"`, "--backup 17", "", "/etc/galgo/", "", "tail -f access.log", "echo ada /",
		"90d --user billing", "90d --user billing | tee token", "$TOKEN", "$(tail -1 token)", "kcat -F", `kcat -c 1 -f "kcat reads %s" -F`,
		" --to end", "", " | jq .id", "", "galgo consume ", "galgo consume --to end "),
		taskPage{name: "operate/topics", before: start + ordersOfThePages},
		taskPage{name: "operate/consumer-groups"},
		taskPage{name: "operate/run-a-node", without: []string{"Start and stop"}},
		taskPage{name: "operate/users", prints: []string{"kcat reads 1"}},
		taskPage{name: "operate/acls"},
		taskPage{name: "operate/audit"},
		taskPage{name: "operate/back-up", before: "mkdir offsite"},
		taskPage{name: "operate/restore", before: "galgo topic update shop.orders --retention 7d; galgo backup create"},
		taskPage{name: "operate/cold-tier"},
		taskPage{name: "operate/disk-full"},
		taskPage{name: "guides/compaction", before: "galgo stream delete shop; galgo() { [ $1 = tail ] || command galgo \"$@\"; }"}, // tail never ends
		taskPage{name: "guides/retention"},
		taskPage{name: "guides/commands", without: []string{"Connecting"}, before: `printf 'id;customer\n2;ada\n3;bob\n' > orders.csv
for topic in shop.orders shop.returns shop.copy orders.events; do galgo topic create $topic; done`},
	)
}

// The commands that need another registry or Kafka's scripts are left to the tests of those features.
func TestGuidesOfOtherTools(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	needOnPath(t, "TEST_PAGES", "kcat")
	const schemas = `galgo dev --data data 2> server.log & until galgo ping; do sleep 0.1; done
galgo topic create shop.orders; galgo topic create shop.protobuf
echo '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}' > order.avsc
mkdir shop; echo 'syntax = "proto3"; message Order { int64 id = 1; }' > shop/order.proto
galgo produce shop.orders '{"id": 41}' --schema-file order.avsc
galgo produce shop.protobuf '{"id": 42}' --schema-file shop/order.proto
printf 'id\n2\n' > orders.csv`
	runTaskPages(t, strings.NewReplacer(
		"galgo consume shop.orders --schema-registry", "true", `galgo produce shop.orders '{"id": 1}'`, "true", "galgo transaction abort", "true",
		"shop.orders --schema-file shop/", "shop.protobuf --schema-file shop/", "shop.orders --decode", "shop.protobuf --decode",
		"schema copy https://registry.example.com", "schema copy http://localhost:8081 --into-context old",
		"galgo dev ", "true ", "-C -e", `-C -e -f "kcat reads %s\n"`, " --from start --to end", "",
		"galgo consume ", "galgo consume --from start --to end "),
		taskPage{name: "guides/schemas", before: schemas, prints: []string{`{"id":41}`, `{"id":42}`, `{"1":42}`}},
		taskPage{name: "guides/mcp"},
		taskPage{name: "guides/transactions"},
		taskPage{name: "guides/kafka", before: "galgo consume shop.orders --group billing --from start -n 1", without: []string{"SCRAM"}, prints: []string{"kcat reads hello"}},
		taskPage{name: "guides/schema-validation"},
	)
}

// Each machine of the pages becomes a loopback address and a directory.
const machinesOfThePages = `export GALGO_WAL_FILE_SIZE=4MiB GALGO_CLUSTER_REBALANCE_DISK_PERCENT_MAX=100
machine() { echo --host 127.0.0.$1 --set system.path=n$1 --set cluster.node_name=n$1 --set admin.address=127.0.0.$1:9600; }
start() { galgo server $(machine $1) "${@:2}" 2>> n$1.log & pid[$1]=$!; }
serve() { start "$@"; until galgo ping --address 127.0.0.$1:8090; do sleep 0.5; done; }
stop() { for n; do kill ${pid[n]}; done; for n; do wait ${pid[n]}; done; }
settle() { until galgo cluster status && [ $(galgo cluster moves | wc -l) = 1 ]; do sleep 1; done; }`

func TestTaskPagesOfACluster(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const nodeDown = `stop 3; until [[ $(galgo cluster status 2>&1) = *"Under-replicated"*"These nodes are down"* ]]; do sleep 1; done
galgo() { ! command galgo "$@"; }` // The status must fail.
	runTaskPages(t, strings.NewReplacer(
		"galgo server --host 10.0.0.", "serve ", "--host 10.0.0.1", "$(machine 1)", "10.0.0.", "127.0.0.",
		"systemctl restart galgo", "stop 2; serve 2", "sleep 5", "sleep 1"),
		taskPage{name: "operate/create-a-cluster", before: machinesOfThePages, without: []string{"From one file"}},
		taskPage{name: "operate/replicas", before: "settle\n" + ordersOfThePages},
		taskPage{name: "operate/rebalance", without: []string{"Moving a partition"}},
		taskPage{name: "operate/add-a-node", without: []string{"From a single node"}},
		taskPage{name: "operate/remove-a-node"},
		taskPage{name: "operate/restart", before: "settle"},
		taskPage{name: "operate/upgrade"},
		taskPage{name: "operate/catch-up", without: []string{"Watch a node catch up"}},
		taskPage{name: "operate/corruption", before: `settle; until [[ $(galgo cluster status 2>&1) = *"scrub last completed"* ]]; do sleep 1; done`},
		taskPage{name: "operate/monitor", before: nodeDown, without: []string{"Traces"}},
		taskPage{name: "operate/replace-a-disk", before: "unset -f galgo; rm -r n3"},
		taskPage{name: "operate/verify", before: "settle; stop 1 2 3"},
		taskPage{name: "operate/lost-majority", before: "start 1 --await-recovery; until galgo cluster recover $(machine 1) --lost n2,n3; do sleep 0.5; done"},
	)
}

// A second galgo stands in for Kafka. Its login has only the rights that the guide names.
func TestTaskPagesOfMirrors(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const start = machinesOfThePages + `
export GALGO_{ROOT_,}USERNAME=admin GALGO_{ROOT_,}PASSWORD=secret-1 GALGO_CLUSTER_AUTH_SHARED_SECRET=$(openssl rand -hex 32)
serve 1 --new-cluster; serve 2 --new-cluster
` + ordersOfThePages + `
galgo user create mirror secret-2; galgo acl add app write --subject shop.orders-value --deny
galgo acl add mirror read --topic '*'; galgo acl add mirror DescribeConfigs --topic '*'
galgo acl add mirror describe --group '*'; galgo acl add mirror describe --cluster
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.{mechanism=PLAIN,username=mirror,password=secret-2} > client.properties
export GALGO_ADDRESS=127.0.0.2:8090
watch() { until [[ $(galgo mirror status $1 2>&1) = *100%*"Records and commits are complete as of"* ]]; do sleep 0.2; done; galgo mirror status $1; }
go_on() { galgo produce shop.orders 4 --partition 0; echo billing reads $(galgo consume shop.orders --group billing --to end).; }`
	goesOn := []string{"billing reads 2 3 4."}
	runTaskPages(t, strings.NewReplacer(
		"kafka-0:9092", "127.0.0.1:9092 --acls", "main-0:", "127.0.0.1:", "galgo mirror status", "watch", "mirror delete old", "mirror delete old; galgo acl list app; go_on",
		"galgo mirror promote main --lost", "stop 1; galgo mirror promote main --lost --yes; go_on"),
		taskPage{name: "guides/moving-from-kafka", before: start, prints: append(goesOn, "shop.orders-value", "access tokens are not copied")},
		taskPage{name: "operate/standby", before: "galgo stream delete shop --yes", prints: goesOn},
	)
}

// runTaskPages runs the pages in one shell, with their commands adapted to it.
func runTaskPages(t *testing.T, adapt *strings.Replacer, pages ...taskPage) {
	needOnPath(t, "TEST_PAGES", "bash", "openssl")
	var all page
	for _, p := range pages {
		all = append(all, markdown.Block{Heading: "before " + p.name, Text: p.before + "\n"})
		for _, b := range readPage(t, "docs/"+p.name+".md").without(p.without...) {
			b.Heading, b.Text = fmt.Sprintf("docs/%s.md:%d", p.name, b.Line), adapt.Replace(b.Text)
			all = append(all, b)
		}
	}
	line := 2
	for i := range all {
		all[i].Line = line
		line += strings.Count(all[i].Text, "\n") + 1
	}
	printed, err := all.run(t, shellWithGalgo(t))
	if err != nil {
		t.Fatal(err)
	}
	all.checkOutput(t, printed)
	byPage := map[string]string{}
	for _, b := range all {
		name, _, _ := strings.Cut(b.Heading, ":")
		byPage[name] += printed[b.Heading]
	}
	for _, p := range pages {
		for _, text := range p.prints {
			if got := byPage["docs/"+p.name+".md"]; !strings.Contains(got, text) {
				t.Errorf("the commands of %s do not print %s, but\n%s", p.name, text, got)
			}
		}
	}
}

// checkOutput compares the output that the page shows with what was printed under each heading.
func (p page) checkOutput(t *testing.T, printed map[string]string) {
	t.Helper()
	for _, b := range p {
		for shown := range strings.Lines(b.Output) {
			if !patternOfOutput(shown).MatchString(printed[b.Heading]) {
				t.Errorf("%s shows %q, but the commands print\n%s", b.Heading, shown, printed[b.Heading])
			}
		}
	}
}

var variesInOutput = regexp.MustCompile(`\S*\d\S*( (ms|ago|[kMG]?B)\b\S*)?|…`)

// patternOfOutput matches a line that has the words of the shown one, except for numbers and their units.
func patternOfOutput(shown string) *regexp.Regexp {
	words := strings.Fields(regexp.QuoteMeta(variesInOutput.ReplaceAllString(shown, "")))
	return regexp.MustCompile(strings.Join(words, ".*"))
}
