# What everyone runs. `make` or `make help` lists the targets.

STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@latest
FUZZTIME ?= 10s
DURATION ?= 30m
COUNT ?= 10000
PYTHON_FILES = examples/*/*.py harness/paxos/main.py sdk/python/paxos_client sdk/python/example*.py sdk/python/consumer.py sdk/compare/clients.py
PYTHON_TESTS = sdk/python/test_*.py sdk/testdata/*.py
SCRIPTS = harness/*.sh harness/paxos/*.sh .ci/run .ci/race .ci/new-user .ci/soak .ci/fuzz .ci/model .ci/portable .ci/release .ci/release-check .ci/package-check \
	packaging/deb packaging/kubernetes-restart packaging/postinst packaging/prerm packaging/postrm sdk/check jepsen/check

.PHONY: help build fmt fmt-check vet staticcheck shellcheck python-check javascript-check portable test integration race check fuzz model soak bench compare compare-single compare-writes compare-readers compare-bulk compare-long compare-wal compare-clients compare-check harness cli-page metrics-table govulncheck release release-check clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## build bin/paxos, which the scripts of the harness find
	go build -o bin/paxos ./cmd/paxos

fmt: ## format all Go files
	gofmt -w .

fmt-check: ## fail where a Go file is not formatted
	@files=$$(gofmt -l .); test -z "$$files" || { echo "not formatted (make fmt):"; echo "$$files"; exit 1; }

vet: ## go vet
	go vet -tags integration ./...

# The run without the tag finds helpers that only the second tier uses, but the first one compiles.
staticcheck: ## staticcheck, at the version that the project has agreed on
	go run $(STATICCHECK) -tags integration ./...
	go run $(STATICCHECK) ./...

shellcheck: ## check the bash scripts
	shellcheck -x -P SCRIPTDIR $(SCRIPTS)

python-check: ## lint the Python files and check their types; needs pyflakes3 and mypy
	pyflakes3 $(PYTHON_FILES) $(PYTHON_TESTS)
	mypy --strict --cache-dir /dev/null $(PYTHON_FILES)

javascript-check: build ## lint all JavaScript, check its types, and run a client generated from openapi.yaml; needs Node 26 and npm
	sdk/check bin/paxos

portable: ## check the builds for macOS, the BSDs, Windows and js/wasm
	bash .ci/portable

test: ## the first tier of tests, which needs only Go; sweeps take a sample of their cases (TEST_SIZE=medium: more; full: all)
	go test ./...

integration: ## both tiers of tests; those that need root or another program are skipped without it
	go test -tags integration -timeout 1h ./...

# A simulation runs in one goroutine. The tests of enginetest run several at a time.
race: ## all tests but those of the simulator with the race detector, some of them with fewer cases
	go test -race -tags integration -count=1 -timeout 90m $$(go list -tags integration ./... | grep -vx paxos/internal/lab/sim)

check: ## what must pass before a change lands: .ci/run; needs root
	bash .ci/run

fuzz: ## run every fuzz target for FUZZTIME (10s)
	FUZZTIME=$(FUZZTIME) bash .ci/fuzz

model: ## check the model of recovery, store bindings and trim points; needs spin and gcc
	bash .ci/model

soak: ## search for new bugs: simulator and torture for DURATION (30m), then the other STAGES of .ci/soak; needs root
	FUZZTIME=$(FUZZTIME) bash .ci/soak $(DURATION) $(STAGES)

bench: ## run all benchmarks
	go test -run '^$$' -bench . -benchmem ./...

# COMPARE_OUTPUT writes the plots and the page. Each comparison rewrites only its own sections.
# COMPARE_FLAGS adds flags, as in `make compare-bulk COMPARE_FLAGS="--rounds 5"`.
COMPARE_OUTPUT = --plots ../../../docs/comparison --page ../../../docs/reference/performance.md

compare: ## run the next seven targets in turn, even if one fails; needs root and about 85 minutes
	$(MAKE) -k -j1 compare-single compare-writes compare-readers compare-bulk compare-long compare-wal compare-clients

compare-single: ## measure one write at a time, and the CPU time at rest, beside NATS, etcd, hashicorp/raft and dragonboat, and rewrite the page
	cd internal/lab/compare && go run . single --congestion reno --out ../../../docs/comparison/single.json $(COMPARE_OUTPUT) $(COMPARE_FLAGS)

compare-writes: ## measure many writes at once and fail-over beside the same systems, and rewrite the page
	cd internal/lab/compare && go run . --congestion reno --out ../../../docs/comparison/result.json $(COMPARE_OUTPUT) $(COMPARE_FLAGS)

compare-readers: ## measure readers and crowds beside NATS and etcd, and rewrite the page
	cd internal/lab/compare && go run . readers --congestion reno --out ../../../docs/comparison/readers.json $(COMPARE_OUTPUT) $(COMPARE_FLAGS)

compare-bulk: ## measure catching up beside NATS and etcd, and backup, restore and import, and rewrite the page; needs 20 GB of disk space
	cd internal/lab/compare && go run . bulk --congestion reno --out ../../../docs/comparison/bulk.json $(COMPARE_OUTPUT) $(COMPARE_FLAGS)

compare-long: ## measure the list servers at full load over minutes, and rewrite the page; needs up to 120 GB of disk space
	cd internal/lab/compare && go run . long --congestion reno --out ../../../docs/comparison/long.json $(COMPARE_OUTPUT) $(COMPARE_FLAGS)

compare-wal: ## measure package wal beside raft-wal, tidwall/wal, etcd's WAL and a plain file, and rewrite the page
	cd internal/lab/compare && go run . wal --out ../../../docs/comparison/wal.json $(COMPARE_OUTPUT) $(COMPARE_FLAGS)

compare-clients: ## measure the clients for Node and Python beside JetStream's and plain HTTP, and rewrite the page; needs Node 26, npm and Python
	cd internal/lab/compare && go run . clients --congestion reno --out ../../../docs/comparison/clients.json $(COMPARE_OUTPUT) $(COMPARE_FLAGS)

compare-check: ## vet and test that module (without NATS) and examples/raftfsm, and have a short look at ours and some peers; needs Python
	cd examples/raftfsm && go vet ./... && go test -vet=off ./...
	cd internal/lab/compare && go vet -tags integration ./... && go test -tags integration -vet=off ./... && \
	go run . --quick --phase 200ms --limit 2m --systems paxos-roles,raft-wal --inflight 64 --rates 1000 >/dev/null && \
	go run . readers --quick --phase 100ms --warmup 50ms --limit 2m --systems paxos-servers --list-mb 1 --watchers 20 --connections 64 >/dev/null && \
	go run . single --conditions host --rounds 1 --phase 100ms --idle 100ms --limit 2m --systems paxos-servers >/dev/null && \
	go run . clients --rounds 1 --phase 100ms --values 1000 --limit 2m --systems paxos-python,http.client >/dev/null && \
	go run . bulk --list-mb 1 --rounds 1 --phase 200ms --limit 5m --systems paxos-servers,etcd >/dev/null && \
	go run . wal --rounds 1 --batches 1 --limit 2m >/dev/null && \
	go run . long --duration 1s --retain-mb 10 --limit 2m >/dev/null

harness: build ## a harness run with real processes, 2 x COUNT (10000) values, and its three checks
	harness/run.sh paxos $(COUNT)
	harness/check_all.sh

cli-page: ## write docs/reference/cli.md from the texts of --help
	go test ./cmd/paxos -run TestCommandLinePageIsUpToDate -update

metrics-table: ## write the table in docs/reference/metrics.md from the metrics of running processes
	go test ./cmd/paxos -run TestMetricsOfEveryRoleAreThoseOfTheManual -update

govulncheck: ## look for known vulnerabilities; needs the vulnerability database on the net
	go run $(GOVULNCHECK) ./...

release: ## write a release for others into dist/: MODULE=example.org/x/paxos VERSION=v0.1.0
	bash .ci/release "$(MODULE)" "$(VERSION)"

release-check: ## make a release of the last commit, and install it in all the ways that users do
	bash .ci/release-check

clean: ## remove what was built, and the data of runs that have ended
	rm -rf bin dist harness/paxos/paxos
	bash harness/clean.sh
