# shellcheck shell=bash
# What .ci/run checks. The check NAME is the function check_NAME. Those that are cheap or often fail come first.

expensive=(long race bench openapi console chart upgrade kafka-clients iggy-clients packages mutations)
gate_checks=(format build lint tests "${expensive[@]}")
all_checks=("${gate_checks[@]}" chaos ports)
# --key runs a part of each of these.
sampled=(kafka-clients iggy-clients mutations)

# The inputs of the expensive checks, as pathspecs of git: their own files, and the code that only they test from outside.
# A change further down could fail them too. The tests cover that code in each run, and --all runs everything.
declare -A inputs=(
	[long]='*.go client cmd dist/monitoring internal test/clients test/gate test/packages test/runner'
	[race]='*.go client internal'
	[bench]='bench client/*.go'
	[openapi]='test/openapi internal/api/adminapi internal/protocol/httpapi/*.go internal/protocol/httpapi/v1'
	[console]='test/console internal/api/adminapi internal/protocol/httpapi/*.go internal/protocol/httpapi/console internal/protocol/httpapi/v1'
	[chart]='dist/helm dist/kubernetes dist/image docs/operate/kubernetes.md test/kubernetes_* test/process_test.go test/network_test.go
		internal/config internal/node internal/testutil/subprocess'
	[upgrade]='test/upgrade_* test/growth_test.go test/go_client_test.go test/kubernetes_* test/process_test.go test/cluster_test.go
		dist/helm client/*.go internal/message/batch internal/cluster
		internal/message/codec internal/engine internal/metadata internal/node internal/partition internal/replica
		internal/shard internal/storage internal/vsr internal/testutil/subprocess'
	[kafka-clients]='test/clients internal/testutil/subprocess internal/protocol/kafka'
	[iggy-clients]='test/clients internal/testutil/subprocess internal/protocol/iggy internal/protocol/transport internal/protocol/httpapi/iggyapi'
	[packages]='test/packages tools/pack cmd dist/galgo.* dist/cluster dist/image dist/package internal/cli/manual internal/config
		client/example* README.md docs/start/install.md docs/guides/go-client.md'
	[mutations]='internal test/*.go'
)
common_inputs='.ci Makefile go.mod go.sum'

# These checks need no other programs than Go, make and those listed, so they also run where the others are missing.
declare -A needs_only=([format]='shellcheck actionlint' [build]='' [lint]=npm [ports]='')

check_format() {
	make fmt
	shellcheck --external-sources --check-sourced .ci/run
	actionlint .github/workflows/*.yml
}

check_build() {
	make build
	bin/galgo --version
}

check_lint() { make vet staticcheck api console-lint console-types; }

# These tests start Kubernetes' API server, or pods.
chart_tests='^Test(Chart|Pods)'

# A change anywhere can fail the tests of these, so each run has them in full. The first mostly waits, and the second computes.
whole_system=(./test ./internal/sim)

# The README's command, and the short tests of the packages that it leaves out. With --all, check_long has those tests.
check_tests() {
	if ! $all; then
		local left_out
		left_out=$(make -s long-packages | tr ' ' '\n' | without_whole_system)
		# With -short, rapid runs a fifth of its 100 checks and half of its 30 steps, and does not say so.
		RAPID_CHECKS=500 RAPID_STEPS=60 make test
		RAPID_CHECKS=500 RAPID_STEPS=60 make test TESTS="${left_out//$'\n'/ }"
	fi
	run_go_tests -skip "$chart_tests" "${whole_system[@]}"
}

without_whole_system() { grep -Fvx "$(go list -find "${whole_system[@]}")" || [ $? = 1 ]; }

# Prints patterns for the areas, such as internal/broker, in which the inputs of a check have changed. Fails if all must run.
changed_areas() {
	local changed area
	! $all && [ ${#named[@]} = 0 ] && changed=$(changed_own_inputs "$1") || return
	sed -E 's#^[^/]*$#.#; s#^(internal/[^/]+|test/[^/]+|[^/]+)/.*#./\1/...#' <<<"$changed" | sort -u | while read -r area; do
		if [ -d "${area%/...}" ]; then echo "$area"; fi
	done
}

# Adds to the areas on its input the packages elsewhere whose long tests guard them.
with_guards() {
	local area
	while read -r area; do
		echo "$area"
		case ${area%/...} in
		./internal/backend | ./internal/partition | ./internal/replica | ./internal/shard | ./internal/storage | ./internal/verify | ./internal/vsr)
			echo ./internal/engine # a fault at each call of the disk
			;;
		./internal/broker | ./internal/metadata) echo ./internal/protocol/kafka/integration ;; # who may do what
		./internal/testutil) echo ./... ;;
		./dist) echo ./internal/observe/... ;;
		esac
	done
}

check_long() {
	local areas packages
	areas=$(changed_areas long | with_guards) || areas=./...
	mapfile -t areas <<<"${areas:-.}"
	packages=$(go list -find -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' "${areas[@]}" | without_whole_system)
	if [ -n "$packages" ]; then make test-all TESTS="${packages//$'\n'/ }"; fi
}

run_go_tests() {
	local quoted="${*@Q}"
	make test-all TESTS="${quoted//\$/\$\$}"
}

# Most races show only in a whole node, so the tests of Kafka's protocol run after a change in any area.
check_race() {
	local areas
	if $all; then
		make race
	elif areas=$(changed_areas race); then
		make race RACE_FLAGS=-short RACE_PACKAGES="./internal/protocol/kafka/integration ${areas//$'\n'/ }"
	else
		make race RACE_FLAGS=-short
	fi
}

check_bench() { make staticcheck-bench test-bench; }

check_openapi() { OPENAPI_SEED=$seed OPENAPI_TOOLS=$cache/openapi make openapi; }

check_console() { make console; }

check_chart() { run_go_tests -run "$chart_tests" ./test; }

check_upgrade() { make upgrade; }

# A client that is named fails the run if it cannot be installed.
check_kafka_clients() {
	if $all; then
		make clients CLIENTS=all-kafka
		make kafka-compare
	else
		make clients CLIENTS=confluent-kafka,kafka-clients-4 CLIENT_FLAGS='-transports sasl -nodes 3'
	fi
}

check_iggy_clients() {
	if ! $all; then
		make clients CLIENTS=python-0.9,java-0.8 CLIENT_FLAGS='-transports tcp,http -nodes 3'
	elif [[ $(npm view apache-iggy version 2>&1) != *E404* ]]; then
		make clients CLIENTS=all-iggy
	else
		notes+=("Skipped: Iggy's client for Node, which the registry of npm does not offer here. docs/guides/iggy.md lists it as not tried.")
		make clients CLIENTS=all-iggy,-node
	fi
}

# Another architecture, the CPU profile and a fork under another module path each compile everything again.
check_packages() {
	if $all; then
		make test-packages
	else
		make test-packages ARCHES="$(go env GOHOSTARCH)" PGO=off SKIP=TestClientFromAFork
	fi
}

# Whether a test finds a bug must not depend on luck, so the seed is always the fixed one.
check_mutations() {
	if ! $all && [ ${#named[@]} = 0 ] && changed_own_inputs mutations >"$work/changed"; then
		TEST_SEED=1 make mutations MUTATE="-changed $work/changed"
	else
		TEST_SEED=1 make mutations
	fi
}

# The trial of an aged cluster takes each step once, however short its time.
check_chaos() {
	make chaos CHAOSMODE=grow CHAOSTIME=1m
	make chaos CHAOSMODE=aged CHAOSTIME=0s
}

check_ports() { make ports; }

check_sample() { KEY=$key make sample-mutations sample-clients; }
