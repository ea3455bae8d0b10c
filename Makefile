# CI and developers run the same targets. `make help` lists them.

FUZZTIME ?= 10s
CHAOSTIME ?= 5m
CHAOSCLIENTS ?= $(if $(filter aged,$(CHAOSMODE)),2,8)
CHAOSMODE ?= fixed
# A cluster of the previous release is upgraded node by node. One of an earlier release is upgraded all at once.
PREVIOUS = e92ea618
EARLIER ?= 500fa63 752f789 6c9edd1 918296be $(PREVIOUS)
GO ?= go
PORTS ?= darwin/arm64 windows/amd64
ARCHES ?= amd64 arm64
SYSTEMS ?= linux darwin
PLATFORMS = $(foreach system,$(SYSTEMS),$(ARCHES:%=$(system)/%))
MAINTAINER ?= The galgo maintainers
TEST_PACKAGES ?= optional
# Packages are optimised with this CPU profile, or not with PGO=off. As default.pgo it would make every test compile all code twice.
PGO ?= cmd/galgo/release.pgo
PROFILE_ROWS ?= fleet,commits-100,produce,read,latency,iggy
# Arguments of go test. Packages start in this order, so the slowest come first.
TESTS ?= ./test $(filter-out $(LEFT_OUT),$(MODULE)/internal/sim $(TESTED))
TESTED = $(shell $(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles .Error}}{{.ImportPath}}{{end}}' ./... || echo ./...)
# Half of a first make test is compiling, so it leaves out the tools of developers, and the largest of the packages whose
# features it tests through whole nodes.
LONG_PACKAGES = $(addprefix $(MODULE)/,$(addprefix internal/,sim engine metadata shard/data shard/meta backup/restore broker/admin \
	broker/groups cli protocol/kafka protocol/httpapi/v1 protocol/httpapi/iggyapi sim/mutate tidy) \
	test/clients test/gate test/packages test/runner)
test: LEFT_OUT = $(if $(filter file,$(origin TESTS)),$(LONG_PACKAGES))
TEST_SEED ?= 1

# Every target compiles with the same flags, because Go's cache shares a package only then. Debug information takes time
# to write, and stack traces and profiles do not need it.
export CGO_ENABLED := 0
BUILD_FLAGS := -trimpath -gcflags=all=-dwarf=false
export GOFLAGS := $(filter-out $(BUILD_FLAGS),$(shell GOTOOLCHAIN=local $(GO) env GOFLAGS)) $(BUILD_FLAGS)
export TEST_SEED
export RAPID_SEED ?= $(TEST_SEED)

# Compilers, linters and tests need less CPU when they collect garbage less often.
LESS_GC = GOGC=400
# Many tests mostly wait, so more packages run at a time than there are CPUs. `make vet` covers what go test would vet.
# Cached results are not used, because the go command does not see the sources of the servers that tests build.
# The go command strips only the binaries that it does not keep, and symbols double the time of a link.
GO_TEST = $(GO) test -json -p $(shell expr $$(getconf _NPROCESSORS_ONLN) + 2) -ldflags=-s -vet=off -count 1 -timeout 30m
# Go links a test again for each run, unless its binary is kept. For that the packages need distinct names, which a pattern may lack.
keeping_binaries = $(if $(findstring ...,$(1))$(findstring cmd/,$(1)),,-o bin/tests/) $(1)
SUMMARIZE = $(LESS_GC) $(GO) run ./test/runner -skips '$(TEST_SKIPS)' -left-out '$(LEFT_OUT)' --

# Prints nothing in a copy without history, even if the copy is inside another repository.
git = $(if $(wildcard .git),$(shell TZ=UTC git -c log.showSignature=false $(1) 2>/dev/null))

# A commit with a tag such as v1.2.3 has that version. Others have the version in the source and
# the time of the commit, so that package managers take a later commit for an upgrade.
DIRTY := $(if $(call git,status --porcelain --untracked-files=no),-dirty)
COMMIT := $(call git,rev-parse HEAD)$(DIRTY)
TAG := $(if $(DIRTY),,$(call git,describe --tags --exact-match --match 'v[0-9]*'))
SOURCE_VERSION = $(shell sed -n 's/^var Version = "\(.*\)"/\1/p' internal/cli/*.go)
VERSION = $(or $(TAG:v%=%),$(SOURCE_VERSION)$(call git,log -1 --format=.%cd --date=format-local:%Y%m%d%H%M%S))
SOURCE_DATE_EPOCH ?= $(or $(call git,log -1 --format=%ct),$(shell date +%s))
MODULE := $(shell awk '$$1 == "module" { print $$2 }' go.mod)
STAMP = -X $(MODULE)/internal/cli.Version=$(VERSION) -X $(MODULE)/internal/cli.Commit=$(COMMIT)

# Packages are built with exactly the Go that go.mod names; the go command fetches it.
TOOLCHAIN := $(shell awk '$$1 == "go" { v = "go" $$2 } $$1 == "toolchain" { v = $$2 } END { print v }' go.mod)
RELEASE_GO = GOTOOLCHAIN=$(TOOLCHAIN) $(GO)
RELEASE_BUILD = $(LESS_GC) $(RELEASE_GO) build -buildvcs=false -pgo=$(PGO) -ldflags '-s -w $(STAMP)'
TEST_BUILT = TEST_PACKAGES=$(TEST_PACKAGES) TEST_VERSION=$(VERSION) TEST_COMMIT=$(COMMIT) TEST_ARCHES='$(ARCHES)' \
	GOTOOLCHAIN=$(TOOLCHAIN) $(SUMMARIZE) $(GO_TEST)

RACE_PACKAGES ?= ./client/... ./internal/...
# With SHARE=2/4, make race takes every fourth of them, from the second on.
SHARE ?= 1/1
# The race detector runs on all of them but these. They are single-threaded, or start whole clusters and would be too slow.
NO_RACE := sim engine vsr metadata partition$$ verify batch codec config tidy wire classic records coordinator \
	wal segment snapshot superblock layout cipher

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# Prints a variable, for scripts.
print/%:
	@echo $(or $($*),$(error the Makefile has no variable $*))

.PHONY: build
build: ## one static binary: bin/galgo
	$(LESS_GC) $(GO) build -ldflags '-w $(STAMP)' -o bin/galgo ./cmd/galgo

.PHONY: packages
packages: ## binaries, archives, deb, rpm, images, wheels, npm packages, SBOMs and checksums for SYSTEMS (linux darwin) and ARCHES (amd64 arm64): bin/packages
	@echo '$(VERSION)' | grep -Eqx '[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z]+(\.[0-9A-Za-z]+)*)?' || \
		{ echo 'packages cannot have the version "$(VERSION)": give one like VERSION=1.2.3 or VERSION=1.2.3-rc.1' >&2; exit 1; }
	rm -rf bin/packages bin/manual
	set -e; for system in $(SYSTEMS); do for arch in $(ARCHES); do \
		GOOS=$$system GOARCH=$$arch $(RELEASE_BUILD) -o bin/packages/galgo_$(VERSION)_$${system}_$$arch ./cmd/galgo; \
	done; done
	$(RELEASE_GO) run ./internal/cli/manual -dir bin/manual -time $(SOURCE_DATE_EPOCH)
	$(RELEASE_GO) -C tools/pack run . -root ../.. -dir bin/packages -manual bin/manual \
		-version $(VERSION) -commit '$(COMMIT)' -time $(SOURCE_DATE_EPOCH) -maintainer "$(MAINTAINER)" $(PLATFORMS)
	@ls bin/packages/*

.PHONY: host-packages
host-packages: ## the packages for this machine only, without the slow optimisation
	$(MAKE) packages SYSTEMS=$$($(GO) env GOHOSTOS) ARCHES=$$($(GO) env GOHOSTARCH) PGO=off

# Leaves in Go's cache what make packages compiles for a platform such as linux/amd64, which is most of its time.
compile/%:
	GOOS=$(*D) GOARCH=$(*F) $(RELEASE_BUILD) -o /dev/null ./cmd/galgo

# A profile has the path of its binary, so that is built outside the clone.
.PHONY: profile
profile: ## renew the CPU profile with which packages are optimised
	set -e; dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; \
	$(RELEASE_GO) build -o $$dir/galgo ./test/profiled; \
	PROFILE_DIR=$$dir $(RELEASE_GO) -C bench run . -pairs 2 -warm 0s -rows $(PROFILE_ROWS) -galgo $$dir/galgo -dir ../bin/profile-data; \
	$(RELEASE_GO) tool pprof -proto -output $(PGO) $$dir/*.pprof

.PHONY: test-packages
test-packages: packages ## install and run the packages in containers (needs root), and use the client from another module
	$(TEST_BUILT) -skip '^TestFixture' ./test/packages

.PHONY: test-fixtures
test-fixtures: host-packages ## install the wheel and the npm package without Go, and run tests of pytest, Vitest and Jest with them
	$(TEST_BUILT) -run '^TestFixture' ./test/packages

.PHONY: test
test: ## tests of every feature, without the long ones; TESTS=./internal/vsr selects some
	@$(SUMMARIZE) $(GO_TEST) -short $(call keeping_binaries,$(TESTS))

.PHONY: test-all
test-all: ## all tests; TEST_SEED (1) chooses what is random
	@$(SUMMARIZE) $(GO_TEST) -short=false $(call keeping_binaries,$(TESTS))

.PHONY: test-bench
test-bench: ## tests of the module bench
	@$(SUMMARIZE) env -C bench $(GO_TEST) ./...

# The race detector needs cgo; the binary does not.
.PHONY: race
race: ## tests of the concurrent packages and the commands under the race detector
	set -e; packages=$$($(GO) list $(RACE_PACKAGES)); \
		$(SUMMARIZE) env CGO_ENABLED=1 $(GO_TEST) -race $$(echo "$$packages" | grep -Ev $(NO_RACE:%=-e '/%(/|$$)') | \
			awk '(NR - 1) % $(notdir $(SHARE)) + 1 == $(subst /,,$(dir $(SHARE)))')
	$(if $(filter 1/%,$(SHARE)),$(SUMMARIZE) env CGO_ENABLED=1 $(GO_TEST) -race -run BesideWrites ./internal/storage/wal)

.PHONY: lint
lint: fmt vet staticcheck ## all static checks

.PHONY: fmt
fmt: ## fail if gofmt would change a file
	@unformatted="$$(gofmt -l .)" || exit; \
	if [ -n "$$unformatted" ]; then echo "run gofmt -w on:" $$unformatted >&2; exit 1; fi

# bench and tools/pack are separate modules, so ./... does not include them. bench builds only for Linux.
.PHONY: vet
vet: ## go vet
	$(LESS_GC) $(GO) vet ./...
	GOOS=linux $(LESS_GC) $(GO) -C bench vet ./...
	$(LESS_GC) $(GO) -C tools/pack vet ./...

.PHONY: staticcheck
staticcheck: ## staticcheck, at the version of tools/go.mod
	$(LESS_GC) $(GO) tool -modfile=tools/go.mod staticcheck ./...
	set -e; staticcheck="$$($(GO) tool -modfile=tools/go.mod -n staticcheck)"; \
		for module in bench tools/pack; do (cd $$module && GOOS=linux $(LESS_GC) "$$staticcheck" ./...); done

.PHONY: api
api: ## fail if the exported API is incompatible with a release
	GO=$(GO) tools/api/check

# vet type-checks each package with its tests, so it finds Linux-only code that lacks a build constraint. Nothing runs
# what it compiles for that, so optimisation is off.
.PHONY: ports
ports: ## vet galgo for the other systems of PORTS (darwin/arm64 windows/amd64)
	@set -e; for port in $(PORTS); do \
		echo "GOOS=$${port%/*} GOARCH=$${port#*/} $(GO) vet ./..."; \
		GOOS=$${port%/*} GOARCH=$${port#*/} $(LESS_GC) $(GO) vet -gcflags='all=-N -l -dwarf=false' ./...; \
	done

.PHONY: outdated
outdated: ## list a newer patch of Go and newer releases of direct dependencies, and fail if there are any
	@set -e; \
	patch=go$$($(GO) list -m -f '{{.Version}}' go@$(basename $(TOOLCHAIN:go%=%))); \
	newer=$$($(GO) list -m -u -f '{{if and .Update (not .Indirect) (not .Main)}}{{.Path}} {{.Version}}, newest {{.Update.Version}}{{end}}' all); \
	if [ -n "$$newer" ]; then echo "$$newer"; fi; \
	if [ $$patch != $(TOOLCHAIN) ]; then echo "toolchain $(TOOLCHAIN), newest patch $$patch: run go get toolchain@$$patch"; exit 1; fi; \
	[ -z "$$newer" ]

# go test fuzzes one target at a time, so this lists the targets and runs them in turn.
.PHONY: fuzz
fuzz: ## every fuzz target for FUZZTIME (10s)
	@set -e; for package in $$($(GO) list ./...); do \
		for target in $$($(GO) test -list '^Fuzz' $$package | grep '^Fuzz' || true); do \
			echo "$$package $$target"; \
			$(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) $$package; \
		done; \
	done

.PHONY: chaos
chaos: ## three real nodes for CHAOSTIME (5m) and CHAOSCLIENTS (8) producers and consumers, with random faults; CHAOSSEED chooses them; with CHAOSMODE=grow up to seven nodes join and leave; CHAOSMODE=aged tries all features together, in all steps or CHAOSSTEPS
	$(if $(filter fixed grow aged,$(CHAOSMODE)),,$(error CHAOSMODE is "$(CHAOSMODE)"; want fixed, grow or aged))
	GALGO_CHAOS_MODE=$(CHAOSMODE) GALGO_CHAOS_STEPS=$(CHAOSSTEPS) GALGO_CHAOS_DURATION=$(CHAOSTIME) GALGO_CHAOS_CLIENTS=$(CHAOSCLIENTS) GALGO_CHAOS_SEED=$(CHAOSSEED) \
		$(GO) test ./test -count 1 -run 'TestChaos$(if $(filter grow,$(CHAOSMODE)),WithGrowth)$$' -v -timeout 3h

.PHONY: replace
replace: ## replace one of three nodes under load, with REPLACESIZE (10GB) in REPLACEPARTITIONS (1); needs three times that space
	TEST_REPLACE_SIZE=$(REPLACESIZE) TEST_REPLACE_PARTITIONS=$(REPLACEPARTITIONS) $(GO) test ./test -run '^$$' -bench 'BenchmarkReplace$$' -benchtime 1x -timeout 2h

# This needs the git history. Without it `go test ./test` runs the rolling upgrade between the two levels of this release.
.PHONY: upgrade
upgrade: $(EARLIER:%=upgrade-from/%) ## a node that is upgraded too early from each commit of EARLIER; from the previous release also a rolling upgrade under load, the way back, growing, and checkpoint transfers
	$(if $(strip $(EARLIER)),,$(error EARLIER is empty; name a commit to upgrade from))

upgrade-from/%:
	@git cat-file -e $* || { echo 'the upgrade builds commit $*: use a clone with history, or run git fetch --unshallow' >&2; exit 1; }
	rm -rf bin/earlier/$* && mkdir -p bin/earlier/$*
	set -e; source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; git archive $* | tar -x -C "$$source"; \
		$(LESS_GC) $(GO) -C "$$source" build -o "$$PWD/bin/earlier/$*/galgo" ./cmd/galgo
	TEST_EARLIER_RELEASE="$$PWD/bin/earlier/$*/galgo" \
		$(SUMMARIZE) $(GO_TEST) ./test -run '^Test(NodeUpgradedTooEarly$(if $(filter $(PREVIOUS),$*),|$(BESIDE_PREVIOUS)))$$'
BESIDE_PREVIOUS = RollingUpgrade|StartWithQueuesOfALargerNode|TransferBetweenReleases|GoClientAtTheEarlierRelease|EarlierReleaseGrows|DowngradeAfterAChangeOfShards|PodsAreUpgradedAndScaled

.PHONY: failover
failover: ## how long clients stand still when a node is killed, silent or cut off, and how primaries even out
	$(GO) test ./test -count 1 -run '^$$' -bench 'FailoverGaps$$|Rebalance$$' -benchtime 1x -timeout 20m

.PHONY: openapi
openapi: build ## a client that is generated from the OpenAPI document, and schemathesis, against a real server
	test/openapi/run bin/galgo

.PHONY: clients
clients: ## published clients, installed from their registries, against one node and three: CLIENTS=python,java-0.8 selects some
	@$(GO) run ./test/clients -clients "$(CLIENTS)" $(CLIENT_FLAGS)

.PHONY: kafka-programs
kafka-programs: ## Kafka's compaction tester, Streams, Connect, MirrorMaker and Flink; needs Maven and PostgreSQL: PROGRAMS=streams,count,... FAULTS=1h
	@$(GO) run ./test/clients -programs "$(or $(PROGRAMS),all)" -faults "$(or $(FAULTS),0s)"

.PHONY: kafka-compare
kafka-compare: ## the same calls on galgo and on Apache Kafka 4.4; needs Maven. RECORD=1 records the answers
	@TEST_KAFKA_RECORD=$(RECORD) $(GO) run ./test/clients -programs compare

test/console/node_modules/.package-lock.json: test/console/package-lock.json
	cd test/console && npm ci --ignore-scripts --no-audit --no-fund

.PHONY: console-types
console-types: test/console/node_modules/.package-lock.json ## check the JSDoc types of the web console; needs Node
	cd test/console && npm run types

.PHONY: console-lint
console-lint: test/console/node_modules/.package-lock.json ## lint the web console and its tests; needs Node
	cd test/console && npm run lint

.PHONY: npm-lint
npm-lint: test/console/node_modules/.package-lock.json ## lint the npm package and check its types, with the tools of the console; needs Node
	cd test/console && npm run package

.PHONY: python-lint
python-lint: ## lint the Python package and check its types; needs ruff, mypy and pytest
	cd dist/python && ruff check --no-cache && ruff format --no-cache --check && mypy --cache-dir ../../.cache/mypy

.PHONY: console
console: build test/console/node_modules/.package-lock.json ## test the web console in Chromium; needs Node
	cd test/console && npm test

.PHONY: bench
bench: ## all benchmarks of the packages
	$(GO) test -run '^$$' -bench . -benchmem ./...

BENCH_KAFKA ?= 4.4.0
BENCH_MIRRORMAKER ?= 4.3.2

.PHONY: bench-kafka
bench-kafka: build bin/kafka-$(BENCH_KAFKA) ## the loads of bench/README.md on galgo and on Apache Kafka; needs Maven. BENCH takes flags
	$(GO) -C bench build -o ../bin/galgobench .
	bin/galgobench -galgo bin/galgo -kafka bin/kafka-$(BENCH_KAFKA) -dir bin/bench-data $(BENCH)

.PHONY: bench-mirror
bench-mirror: bin/mirrormaker-$(BENCH_MIRRORMAKER) ## a mirror of Apache Kafka beside MirrorMaker 2; needs Maven. BENCH takes flags
	$(MAKE) bench-kafka BENCH="-mirrormaker $< -rows mirror -nodes 1 -pairs 3 $(BENCH)"

# The later -ldflags keeps the symbols, which name the functions. The code is that of a release.
.PHONY: count
count: ## the instructions for a batch or a commit, in a binary built as a release is; needs valgrind. BENCH takes flags
	$(RELEASE_BUILD) -ldflags '-w $(STAMP)' -o bin/galgo-counted ./cmd/galgo
	$(GO) -C bench build -o ../bin/galgobench .
	bin/galgobench -count -galgo bin/galgo-counted -dir bin -nodes 1 $(BENCH)

bin/mirrormaker-%:
	CLIENT_VERSION=$* mvn --quiet --batch-mode --file bench/mirrormaker/pom.xml dependency:copy-dependencies -DoutputDirectory='$(CURDIR)/$@.partial'
	mv $@.partial $@

# The broker of kafka-compare, and the jar of kafka-producer-perf-test.
bin/kafka-%:
	CLIENT_VERSION=$* mvn --quiet --batch-mode --file test/clients/kafka/broker/pom.xml dependency:copy-dependencies dependency:copy \
		-Dartifact=org.apache.kafka:kafka-tools:$* -DoutputDirectory='$(CURDIR)/$@.partial'
	mv $@.partial $@

# With MUTATE=-record, commit the hints that it writes: they speed up later runs.
.PHONY: mutations
mutations: ## remove one rule at a time from galgo; the simulator or a test must detect each
	$(GO) run ./internal/sim/mutate $(MUTATE)
