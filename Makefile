# make test is for every change, make check for before you push, and make soak for before a release. Tests take these variables:
#
#   KLOGFS_REQUIRE=all          fails tests whose tools are missing
#   KLOGFS_CRASHES=100          sets the number of kills and power failures
#   KLOGFS_SEED=7               chooses the random input, for example to repeat make soak
#   KLOGFS_KAFKA_VERSION=4.3.2  uses another release of Kafka
#   SLOWEST_TESTS=50            lists that many slow tests

GO       ?= go
TOOL     := $(GO) tool -modfile=internal/tools/go.mod
LINT     := $(TOOL) golangci-lint
# Without -count, go test would reuse a result after a program that the test runs has changed. make lint runs vet.
GOTEST   := $(GO) run ./internal/test/gotest -count=1 -vet=off -toolexec '"$(CURDIR)/internal/tools/toolexec.sh"'
# The slowest packages come first, so that the others run beside them.
PACKAGES ?= ./internal/test/interop ./internal/test/e2e ./internal/test/referee ./...
# The packages that have other files with the tag portable, which selects on Linux what macOS runs.
PORTABLE  = $(sort $(dir $(shell grep -rl --include='*.go' '^//go:build.*portable' .)))
FUZZTIME ?= 20000x
# soak.sh sets PROGRESS to the directory with the lists of what has passed. Without it, all tests run.
PROGRESS :=
resume    = $(if $(PROGRESS),-progress="$(CURDIR)/$(PROGRESS)/$1")
ROUNDS   ?= 5
PREFIX   ?= /usr/local
# Tests, linters and releases are compiled alike, so they share Go's build cache.
export GOFLAGS := $(filter-out -mod=% -trimpath,$(GOFLAGS)) -mod=readonly -trimpath
export CGO_ENABLED := 0

.PHONY: all build install uninstall dist deps test test-all test-portable soak soak-tests race fuzz fmt fmt-check lint vet vet-darwin tidy-check vuln check bench demo clean

all: build

# The tag leaves out a Markdown library that klogfs never calls, but that would slow each start.
BUILD = version=$$(internal/dist/version.sh) && \
	$(GO) build -tags urfave_cli_no_docs -ldflags "-X klogfs/internal/cli.release=$$version" -o bin/klogfs .
build:
	$(BUILD)

# After make build, sudo make install has nothing to compile. root may have no Go in its PATH.
bin/klogfs: main.go go.mod go.sum $(shell find batch fs index internal logstore -name testdata -prune -o -type f -print)
	$(BUILD)

# Only some shells expand the tilde in PREFIX=~/.local.
install uninstall: export INSTALL_DIR = $(DESTDIR)$(patsubst ~/%,$(HOME)/%,$(PREFIX))

# Installs the command, its man pages, the manual, and completion for bash, zsh and fish.
install: bin/klogfs
	@internal/dist/install.sh bin/klogfs "$$INSTALL_DIR"

uninstall:
	@internal/dist/install.sh --remove "$$INSTALL_DIR"

# Builds the binaries, archives and packages of a release.
dist:
	rm -rf dist
	internal/dist/dist.sh dist

# Installs the programs that the tests and make check need.
deps:
	@internal/tools/deps.sh

# The three tiers of tests; see docs/internals/testing.md. The first two skip tests whose requirements are missing, and
# list these at the end. Many short tests wait, so make test runs more of them at once than there are cores.
test: export TMPDIR ?= $(shell internal/tools/tmpdir.sh)
test:
	@echo "Compiling and running the short tests. The first results take a minute or two."
	@$(GOTEST) -short -p $$(($$(nproc) + 1)) -parallel $$(($$(nproc) + 2)) -timeout 20m $(PACKAGES)

test-all:
	@$(GOTEST) -timeout 90m $(PACKAGES)

# Most tests of logstore write to a lasting store, which this tag refuses. make test-all tests the commands, in TestPortable.
test-portable:
	@code=0; \
	$(GOTEST) -tags portable $(filter-out ./logstore/,$(PORTABLE)) || code=1; \
	$(GOTEST) -tags portable -run 'TestCase|TestPortable' ./logstore || code=1; \
	exit $$code

# Some tests run only here, so a missing tool is a failure. The same command resumes a soak.
soak: export KLOGFS_REQUIRE ?= all
soak:
	@GO='$(GO)' FUZZTIME='$(FUZZTIME)' internal/tools/soak.sh

# The referee's brokers and clients take all cores, and the containers of internal/dist have a copy of each mount. So these two don't
# run beside other tests. The timeout is for a whole package, and must suffice on a slow machine.
soak-tests:
	@set -eu; trap 'exit 130' INT; code=0; pkgs=$$($(GO) list $(PACKAGES)); \
	referee=klogfs/internal/test/referee; dist=klogfs/internal/dist; \
	for some in "$$(echo "$$pkgs" | grep -vx -e $$referee -e $$dist)" $$(echo "$$pkgs" | grep -x -e $$referee -e $$dist); do \
		[ -z "$$some" ] || KLOGFS_SOAK=1 $(GOTEST) $(call resume,tests) -p $$(($$(nproc) + 1)) -timeout 12h $$some || code=1; \
	done; exit $$code

# By default, each klogfs command of the tests would sleep for a second before it exits. RACEFLAGS=-short=false
# runs the long tests, too.
race: export TMPDIR ?= $(shell internal/tools/tmpdir.sh)
race:
	@CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(GOTEST) $(call resume,race) -race -short -timeout 2h $(RACEFLAGS) $(PACKAGES)

# Runs each fuzz target separately, because go test can't run several. FUZZTIME is a number of inputs: with a duration, go test
# may report a failure if the time ends while it minimizes an input. After Ctrl-C, it reports a success, so the trap must end the loop.
fuzz: PASSED = $(if $(PROGRESS),$(PROGRESS)/fuzz,/dev/null)
fuzz:
	@set -eu; trap 'exit 130' INT; code=0; pkgs=$$($(GO) list $(PACKAGES)); for pkg in $$pkgs; do \
		for target in $$(grep -shoP '^func \KFuzz\w*' .$${pkg#klogfs}/*_test.go); do \
			if grep -qxF "$$pkg $$target" $(PASSED); then continue; fi; \
			echo "fuzz $$pkg $$target"; \
			GOGC=400 $(GO) test -vet=off -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x $$pkg && \
				echo "$$pkg $$target" >> $(PASSED) || code=1; \
		done; \
	done; exit $$code

fmt:
	$(LINT) fmt

fmt-check:
	$(LINT) fmt --diff

lint:
	code=0; \
	$(LINT) run || code=1; \
	$(LINT) run --build-tags portable $(PORTABLE) || code=1; \
	internal/tools/lint-scripts.sh || code=1; \
	exit $$code

vet:
	$(GO) vet $(PACKAGES)

vet-darwin:
	GO=$(GO) internal/tools/vet-darwin.sh

tidy-check:
	$(GO) mod tidy -diff

# Looks for known vulnerabilities in the code that is called. If their database can't be
# reached, it prints a message and succeeds.
vuln:
	@out=$$($(TOOL) govulncheck $(PACKAGES) 2>&1) && echo "$$out" || case "$$out" in \
	*"fetching vulnerabilities"*) echo "vulnerabilities NOT CHECKED: $$out";; \
	*) echo "$$out"; exit 1;; esac

# Also checks that these steps don't change the working tree.
check:
	@set -eu; before=$$(git status --porcelain); \
	for step in fmt-check lint vet vet-darwin tidy-check vuln test-all test-portable race; do $(MAKE) --no-print-directory $$step; done; \
	after=$$(git status --porcelain); \
	if [ "$$before" != "$$after" ]; then echo "make check changed the tree:"; echo "$$after"; exit 1; fi

# Tests raise the time limits of klogfs, but benchmarks must measure it as users get it.
bench: export KLOGFS_MIN_TIME_LIMIT = 0
bench:
	$(GO) test -timeout 60m -run '^$$' -bench . -benchmem $(PACKAGES)
	ROUNDS=$(ROUNDS) internal/test/bench/wide.sh
	for shape in BROKERS=3 HOT_PERCENT=95; do \
		env ROUNDS=$(ROUNDS) TRIPS=20ms ROWS='cat topic mirror produce restore' $$shape internal/test/bench/wide.sh || exit; \
	done
	for shape in CODEC=zstd PARTITIONS=1000 PARTITIONS=10000; do \
		env ROUNDS=$(ROUNDS) TRIPS=20ms ROWS='cat topic mirror files' $$shape internal/test/bench/wide.sh || exit; \
	done
	ROUNDS=$(ROUNDS) internal/test/bench/peers.sh
	ROUNDS=$(ROUNDS) internal/test/bench/cluster.sh
	NETWORK=packets internal/test/bench/cluster.sh
	ROUNDS=$(ROUNDS) internal/test/bench/search.sh
	ROUNDS=$(ROUNDS) internal/test/bench/sql.sh
	ROUNDS=$(ROUNDS) internal/test/bench/table.sh
	ROUNDS=$(ROUNDS) internal/test/bench/schemas.sh
	ROUNDS=$(ROUNDS) internal/test/bench/serve.sh
	ROUNDS=$(ROUNDS) internal/test/bench/produce.sh
	ROUNDS=$(ROUNDS) internal/test/bench/groups.sh
	ROUNDS=$(ROUNDS) internal/test/bench/restore_running.sh
	ROUNDS=$(ROUNDS) internal/test/bench/catch_up.sh
	ROUNDS=$(ROUNDS) internal/test/bench/check.sh
	ROUNDS=$(ROUNDS) internal/test/bench/bucket.sh
	internal/test/bench/restore.sh

# Mounts a store in a temporary directory to try things out, until Ctrl-C.
demo:
	@echo "Building klogfs. The first build takes a few minutes, and later ones take seconds."
	@$(MAKE) --no-print-directory build
	@PATH="$(CURDIR)/bin:$$PATH" examples/quickstart.sh --stay

# Also removes the progress of make soak, the test programs that toolexec.sh keeps, and the stores that failed tests have saved.
# Downloads stay.
clean: KEPT = $${XDG_CACHE_HOME:-$$HOME/.cache}/klogfs-test
clean:
	rm -rf bin dist .soak "$(KEPT)/linked" "$(KEPT)/failed"
