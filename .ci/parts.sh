# shellcheck shell=bash
# What .ci/run checks. The part NAME/ARGUMENT calls the function part_NAME with that argument. Those that are cheap or
# often fail come first. A part should take at most ten minutes on two CPUs, so that little is lost when a run is interrupted.

gate_parts=(format build lint test short seeds)

# Prints a part for each word of a variable of the Makefile.
for_each() { make -s "print/$2" | sed "s#[^ ][^ ]*#$1/&#g"; }

compilations=$(for_each compile PLATFORMS)
ports=$(for_each ports PORTS)
race_shares=4 mutation_shares=6

# The long tests include the short ones and more seeds, so --all leaves out the gate's tests.
read -rd '' -a all_parts <<-END || true
	format build lint tests/packages tests/processes tests/memory tests/simulator tests/chart bench openapi console
	$(seq -f race/%g $race_shares)
	upgrade/previous upgrade/older
	$(echo kafka/{java,others,compare,programs} iggy/{python-new,python-old,rust-edge,rust-new,rust-old,others})
	$(seq -f mutations/%g $mutation_shares)
	$compilations count packages fixtures chaos/grow chaos/aged $ports
END

# What a part needs besides Go, make and git: programs, and the features of the machine that machine.sh lists.
for_short_tests='curl jq kcat helm rclone ip network mkfs.ext4 mkfs.xfs mkfs.btrfs filesystems cgroup'
declare -A needs=(
	[format]='shellcheck actionlint'
	[lint]='node26 ruff mypy'
	[test]=$for_short_tests
	[tests]="$for_short_tests openssl promtool weed kubectl kube-apiserver etcd"
	[openapi]=python3.15
	[console]='node26 chromium curl'
	[race]='gcc rclone weed promtool'
	[upgrade]='helm ip network'
	[kafka]='python3.15 python3.13 java25 mvn node26 promtool'
	[iggy]='python3.13 java25 mvn node26 gcc cargo'
	[count]=valgrind
	[packages]='runc mmdebstrap skopeo umoci qemu-aarch64-static packages'
	[fixtures]='python3.15 node26'
	[chaos]='python3.13 ip network'
)

part_format() {
	make fmt
	shellcheck --external-sources --check-sourced .ci/run test/openapi/run tools/api/check tools/module-path
	actionlint .github/workflows/*.yml
}

part_build() {
	make build
	bin/galgo --version
}

part_lint() {
	go mod verify
	make vet staticcheck api console-lint console-types npm-lint
	PATH=$cache/python-linters-1/bin:$PATH make python-lint
}

# The README's command.
part_test() { make test; }

# The short tests of the packages that it leaves out.
part_short() { make test TESTS="$(make -s print/LONG_PACKAGES)"; }

part_seeds() {
	make build
	bin/galgo sim --seeds 1..25
}

part_tests() {
	local chart='Chart|Pods' packages # These start Kubernetes' API server, or pods.
	local memory='.*InLittleMemory|.*OfALargerNode'
	case $1 in
	processes) make test-all TESTS="-skip '^Test($chart|$memory)' ./test" ;;
	memory) make test-all TESTS="-run '^Test($memory)' ./test" ;;
	chart) make test-all TESTS="-run '^Test($chart)' ./test" ;;
	simulator) make test-all TESTS=./internal/sim ;;
	packages)
		packages=$(make -s print/TESTED | tr ' ' '\n' | grep -Fvx "$(go list -find ./test ./internal/sim)")
		make test-all TESTS="${packages//$'\n'/ }"
		;;
	esac
}

part_bench() { make test-bench; }

part_openapi() { OPENAPI_SEED=$seed OPENAPI_TOOLS=$cache/openapi make openapi; }

part_console() { make console; }

part_race() { make race SHARE="$1/$race_shares"; }

part_upgrade() {
	local previous earlier
	previous=$(make -s print/PREVIOUS) earlier=$(make -s print/EARLIER)
	case $1 in
	previous) make upgrade EARLIER="$previous" ;;
	older) make upgrade EARLIER="${earlier/$previous/}" ;;
	esac
}

# A client that is named fails the run if it cannot be installed. The last lists take what the others leave, so a new client
# belongs to some part.
part_kafka() {
	case $1 in
	java) make clients CLIENTS=kafka-clients ;;
	others) make clients CLIENTS=all-kafka,-kafka-clients ;;
	compare) make kafka-compare ;;
	programs) make kafka-programs PROGRAMS=roles,ordered-1,ordered ;;
	esac
}

part_iggy() {
	local clients
	case $1 in
	python-new) clients=python-0.9,python-0.8 ;;
	python-old) clients=python,-python-0.9,-python-0.8 ;;
	rust-edge) clients=rust-0.11.1-edge ;;
	rust-new) clients=rust-0.11.0 ;;
	rust-old) clients=rust,-rust-0.11.1-edge,-rust-0.11.0 ;;
	others)
		clients='all-iggy,-python,-rust'
		if [[ $(npm view apache-iggy version 2>&1) == *E404* ]]; then
			notes+=("Skipped: Iggy's client for Node, which the registry of npm does not offer here. docs/guides/iggy.md lists it as not tried.")
			clients+=,-node
		fi
		;;
	esac
	make clients CLIENTS=$clients
}

# Whether a test finds a bug must not depend on luck, so the seed is always the fixed one.
part_mutations() { TEST_SEED=1 make mutations MUTATE="-share $1/$mutation_shares"; }

# With the CPU profile, each platform compiles everything again. The count and the packages then find that in Go's cache.
part_compile() { make "compile/$1"; }

part_count() { make count BENCH='-check bench/counts.txt'; }

part_packages() { make test-packages; }

part_fixtures() { make test-fixtures TEST_PACKAGES=required; }

# The trial of an aged cluster takes each step once, however short its time.
part_chaos() {
	case $1 in
	grow) make chaos CHAOSMODE=grow CHAOSTIME=1m ;;
	aged) make chaos CHAOSMODE=aged CHAOSTIME=0s ;;
	esac
}

part_ports() { make ports PORTS="$1"; }
