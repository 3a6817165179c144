GO        ?= go
BIN       := bin/kzfast
CONFIG    ?= conf/examples/member.xml
FUZZ      ?= Fuzz
FUZZTIME  ?= 30s
TOOL      := tool -modfile=$(CURDIR)/.ci/tools.mod
BASE      ?= main
BENCHFLAGS ?=
COUNTFLAGS ?=
ROW       ?=
ROWFLAGS   = $(if $(ROW),-workloads $(ROW) -rounds 6)
DRILL     ?= all
SOAKFLAGS ?=
STORM     ?=
STORMFLAGS ?=
SCALEFLAGS ?=
KZFAST_BIN ?= $(BIN)
MODULES   := . bench e2e release
GOFILES    = $$(git ls-files '*.go' 2>/dev/null || find . -name '*.go')

# One set of build flags, that of a release: programs, tests, linters and other clones then share Go's cache.
export CGO_ENABLED := 0
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath

.PHONY: help build demo preview film run test slow foreign deps short e2e check lint fmt tidy cover golden record docs cross libraries fuzz simulate autobahn predecessor bench benchpublish benchall benchquick benchcmp count soak storm scale dist release clean FORCE

help: ## list the targets
	@awk -F':.*## ' '/^[a-z0-9]+:.*## /{printf "  %-12s %s\n",$$1,$$2}' $(MAKEFILE_LIST)

build: $(BIN) ## build bin/kzfast

$(BIN): FORCE # without libraries of this machine, as in a release: a copy runs in any container
	$(GO) build -o $@ ./cmd/kzfast

demo: build ## run two members on this machine (Ctrl-C ends it)
	$(BIN) demo

preview: ## show the Command Center of a made-up cluster on port 8137, with its files as they are now
	$(GO) -C e2e/browser test -timeout 0 -args -preview 127.0.0.1:8137

film: ## film the demo for README.md: a member is killed, and its clients come back (the machine must be quiet)
	$(GO) -C e2e test -count=1 -run '^TestFilm$$' ./browser -args -film $(CURDIR)/docs/demo.webp

run: build ## run one member, from conf/examples/member.xml or CONFIG
	$(BIN) -config $(CONFIG)

test: ## the quick tests of every package, and an end-to-end test of each main job; offline after make deps
	@.ci/test

slow: ## what make test leaves out: slow unit tests, kzfast.js, the other end-to-end tests, the cost of inputs, a sample of the simulation, the race detector, the latest release and the benchmark tools
	@.ci/test quick race unit-slow js e2e cost sample slow paths compatibility bench

foreign: ## the end-to-end tests with programs of others: browsers, brokers, Kubernetes, clients in Java and Python
	@.ci/test foreign

deps: ## fetch all that make test, slow and foreign need, also for clients in other languages (Go modules, npm, pip, Maven)
	@set -e; for m in $(MODULES); do $(GO) -C $$m mod download; done; $(GO) mod download -modfile=.ci/tools.mod
	@if command -v npm >/dev/null; then cd client/js && npm ci --silent --no-audit --no-fund; else echo "npm is not installed: apt install npm"; fi
	@$(GO) -C e2e test -vet=off -count=1 -timeout 30m -install

short: ## what to run after each change: the quick tests of the packages that it affects
	@.ci/test quick

e2e: ## real processes and real clients only
	@.ci/test smoke e2e

check: lint test slow cross ## before a pull request, on a machine that cannot run .ci/run

lint: ## vet, staticcheck, formatting and actionlint, and for new files more rules in every language (pinned)
	@set -e; for m in $(MODULES); do echo "vet, staticcheck: $$m"; $(GO) -C $$m vet ./...; $(GO) -C $$m $(TOOL) staticcheck ./...; done
	@test -z "$$(gofmt -l $(GOFILES))" || { gofmt -l $(GOFILES); echo "run make fmt"; exit 1; }
	@! git grep -n 'testing\.Short()' -- '*_test.go' ':!e2e' || { echo "call testkit.Slow: CI notices a skipped test, but not one that does less"; exit 1; }
	$(GO) $(TOOL) actionlint .github/workflows/*.yml
	@.ci/lint/new

fmt: ## format the code
	gofmt -w $(GOFILES)

tidy: ## tidy the modules
	@set -e; for m in $(MODULES); do $(GO) -C $$m mod tidy; done

cover: ## coverage of the unit tests, as bin/cover.html
	@mkdir -p bin
	$(GO) test -coverprofile=bin/cover.out ./...
	$(GO) tool cover -html=bin/cover.out -o bin/cover.html

golden: ## rewrite the golden files of the configuration and migration tests, what names the release, docs/reference/metrics.md, the files shown in docs/recipes and the pictures
	$(GO) test ./conf ./internal/command/migrate -update
	$(GO) test ./internal/admin/metrics -run TestDocument -update
	$(GO) test ./internal/util/build -run TestReleaseIsNamed -update
	tests=$$(.ci/marked golden) && $(GO) -C e2e test -run "$$tests" -p 1 ./browser ./docs -args -update

bin/sphinx: docs/site/requirements.txt
	rm -rf $@ && python3 -m venv $@ && $@/bin/pip install --quiet --disable-pip-version-check -r $<

docs: bin/sphinx ## make a site of the documents, with search: bin/docs/index.html (needs Python)
	bin/sphinx/bin/sphinx-build -q -W --keep-going -j auto -d bin/sphinx/doctrees -c docs/site . bin/docs
	@echo "open bin/docs/index.html, or put bin/docs on any web server"

# Nobody runs these programs. That for linux/arm64 shares its packages with make dist.
UNOPTIMIZED := -gcflags='all=-N -l -dwarf=false'
cross: ## build and vet for the other systems
	GOOS=darwin GOARCH=arm64 $(GO) vet $(UNOPTIMIZED) ./engine ./internal/command/run ./cmd/kzfast
	GOOS=darwin GOARCH=arm64 $(GO) build $(UNOPTIMIZED) -o /dev/null ./cmd/kzfast
	GOOS=freebsd GOARCH=amd64 $(GO) vet $(UNOPTIMIZED) ./engine ./internal/command/run ./cmd/kzfast
	GOOS=freebsd GOARCH=amd64 $(GO) build $(UNOPTIMIZED) -o /dev/null ./cmd/kzfast
	GOOS=linux GOARCH=arm64 $(GO) build -o /dev/null ./cmd/kzfast
	GOOS=windows GOARCH=amd64 $(GO) vet $(UNOPTIMIZED) ./cmd/kzfast
	GOOS=windows GOARCH=amd64 $(GO) build $(UNOPTIMIZED) -o /dev/null ./cmd/kzfast

libraries: ## fetch the libraries of the Command Center's page again (npm)
	internal/admin/page/libraries.sh

fuzz: ## each fuzz target whose name begins with FUZZ for FUZZTIME: make fuzz FUZZ=FuzzCost FUZZTIME=5m (docs/dev/fuzzing.md)
	$(GO) run ./internal/testutil/cost/overlay bin/cost
	@grep -rE --include='*_test.go' '^func $(FUZZ)[A-Za-z0-9]*\(f ' $$($(GO) list -f '{{.Dir}}' ./...) | sed -E 's|/[^/]*:func ([A-Za-z0-9]+).*| \1|' | sort -u | \
	  while read -r dir name; do \
	    echo "== $$dir $$name"; \
	    $(GO) test -overlay bin/cost/overlay.json -run '^$$' -fuzz "^$$name$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x $$dir </dev/null || exit 1; \
	  done

# SIMFLAGS=-h lists the other flags.
simulate: ## generated scenarios against whole gateways in virtual time: make simulate FAMILY=sessions SEED=1 DURATION=20s; also COUNT, ONLY, SCENARIO, SIMFLAGS
	@internal/testutil/sim/go build -o bin/simulate ./internal/testutil/sim/simulate
	@bin/simulate $(if $(FAMILY),-family '$(FAMILY)') $(if $(SEED),-seed '$(SEED)') $(if $(DURATION),-duration '$(DURATION)') $(if $(COUNT),-count '$(COUNT)') \
	  $(if $(ONLY),-only '$(ONLY)') $(if $(SCENARIO),-scenario '$(SCENARIO)') $(SIMFLAGS)

autobahn: ## the Autobahn test suite against the echo service (ten minutes, half a one with SHORT=1; needs Python 2.7)
	@.ci/test autobahn

predecessor: ## the test suites of KAAZING Gateway against kzfast (two minutes; needs Java and Maven; e2e/predecessor/README.md)
	@.ci/test predecessor

record: ## write what this release writes, for the tests of later ones: make record RELEASE=1.0.0
	@test -n "$(RELEASE)" || { echo "record: say RELEASE=1.0.0"; exit 1; }
	RECORD=$(RELEASE) $(GO) test ./... -run '^TestRecorded' -count=1

bench: ## a load test that needs only Go, beside nginx and HAProxy if installed (three minutes after the build; less with SHORT=1); with ROW or BENCHFLAGS, the same as benchpublish
ifeq ($(ROW)$(BENCHFLAGS),)
	@$(GO) -C bench run ./cmd/loadtest $(if $(SHORT),-short)
else
bench: benchpublish
endif

WITHBASE = $(filter-out file,$(origin BASE))
FAILOVER = $(GO) -C bench run ./cmd/bench -failover
benchpublish: ## rewrite the tables of BENCHMARKS.md (35 minutes; the machine must be quiet), with any BASE beside the peers; ROW=browser-page or ROW=failover only prints that row
ifeq ($(ROW),failover)
	$(FAILOVER) $(BENCHFLAGS)
else
	$(if $(ROW)$(filter -workloads% -only% -quick -update -tunnels -list -headline=false,$(BENCHFLAGS)),,$(FAILOVER) -update)
	$(if $(WITHBASE),$(CLONEBASE))
	$(GO) -C bench run ./cmd/bench -headline $(if $(WITHBASE),-base ../bin/base) $(if $(ROW)$(filter -workloads% -only% -quick,$(BENCHFLAGS)),,-out ../BENCHMARKS.md) $(ROWFLAGS) $(BENCHFLAGS)
endif

benchall: ## every workload against floors and all peers, into bench/out/benchall.md (an hour; the machine must be quiet)
	$(GO) -C bench run ./cmd/bench -out out/benchall.md $(BENCHFLAGS)

benchquick: ## does every benchmark work? (minutes)
	$(GO) -C bench run ./cmd/bench -quick $(BENCHFLAGS)
	$(GO) -C bench run ./cmd/bench -quick -headline $(BENCHFLAGS)

CLONEBASE = rm -rf bin/base && git clone -q . bin/base && git -C bin/base checkout -q $$(git rev-parse $(BASE))
benchcmp: ## this commit against BASE (main): the rows of make benchpublish, or ROW within a minute, in paired turns; refuses a dirty tree
	@test -z "$$(git status --porcelain)" || { echo "benchcmp: commit or remove your changes first"; exit 1; }
	$(CLONEBASE)
	$(GO) -C bench run ./cmd/bench -headline -base ../bin/base -only base,kzfast -json ../bin/benchcmp.json $(if $(ROW),-workloads $(ROW) -unaged -rounds 40 -limit 45s,-rounds 6) $(BENCHFLAGS)
	$(GO) $(TOOL) benchstat -col '/server@(base kzfast-plain kzfast)' bin/benchcmp.txt

count: ## instructions, system calls and allocations of one operation, beside nginx and any BASE: make count ROW=redirect COUNTFLAGS='-functions 30' (needs valgrind)
	$(if $(WITHBASE),$(CLONEBASE))
	$(GO) -C bench run ./cmd/count $(if $(WITHBASE),-base ../bin/base) $(if $(ROW),-operations $(ROW)) $(COUNTFLAGS)

soak: build ## the slow drills, with a table of figures and goals: make soak DRILL=kill SOAKFLAGS='-scale 0.1' (docs/dev/drills.md)
	$(GO) -C e2e test -c -o ../bin/soak.test ./soak
	cd e2e && KZFAST_BIN=$(abspath $(KZFAST_BIN)) ../bin/soak.test -test.run '^TestSoak$$' -test.timeout 0 -drill $(DRILL) $(SOAKFLAGS)

storm: build ## failover storms on Node and Python backends, beside nginx and HAProxy: make storm STORM=serial/^proxy/queue=128 (docs/dev/drills.md)
	$(GO) -C e2e test -c -o ../bin/storm.test ./storm
	cd e2e && KZFAST_BIN=$(abspath $(KZFAST_BIN)) ../bin/storm.test -test.run '^TestDrill$$/$(STORM)' -test.parallel 3 -drill $(STORMFLAGS)

scale: build ## one cluster of 50 members and 50,000 clients, into docs/dev/benchmarks.md: make scale SCALEFLAGS='-members 5 -clients 10000' (docs/dev/drills.md)
	$(GO) -C e2e test -c -o ../bin/scale.test ./soak
	cd e2e && KZFAST_BIN=$(abspath $(KZFAST_BIN)) ../bin/scale.test -test.run '^TestScale$$' -test.timeout 0 -members 50 -out ../docs/dev/benchmarks.md $(SCALEFLAGS)

dist: ## make archives, packages and the container image: make dist SYSTEMS=linux/amd64 (docs/install.md)
	$(GO) -C release run . -out ../dist -version '$(VERSION)' -systems '$(SYSTEMS)'

release: dist ## the same, then install and start each of them in clean Debian systems (needs root)
	@.ci/test release

clean: ## remove what was built
	rm -rf bin dist
