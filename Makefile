# Run make check before you push: CI runs the same steps.

GO       ?= go
TOOL     := $(GO) tool -modfile=internal/tools/go.mod
LINT     := $(TOOL) golangci-lint
# The slowest package comes first, so that the others run beside it.
PACKAGES ?= ./internal/interop ./...
FUZZTIME ?= 20000x
ROUNDS   ?= 5
export GOFLAGS := $(filter-out -mod=%,$(GOFLAGS)) -mod=readonly

.PHONY: all build dist deps test race fuzz fmt fmt-check lint vet tidy-check vuln check bench demo clean

all: build

build:
	CGO_ENABLED=0 $(GO) build -trimpath -o bin/klogfs .

# Builds the binaries, archives and packages of a release.
dist:
	rm -rf dist
	internal/dist/dist.sh dist

# Installs the programs that the tests and make check need.
deps:
	@internal/tools/deps.sh

# Skips tests whose requirements are missing on this machine, and lists these at the end.
test:
	@$(GO) run ./internal/gotest -timeout 45m $(PACKAGES)

# By default, each klogfs command of the tests would sleep for a second before it exits.
race:
	GORACE=atexit_sleep_ms=0 $(GO) test -race -timeout 45m $(RACEFLAGS) $(PACKAGES)

# Runs each fuzz target separately, because go test can't run several. FUZZTIME is a number
# of inputs: with a duration, go test may report a failure if the time ends while it
# minimizes an input. The lists are stored in variables, so that the target fails if a
# package doesn't compile.
fuzz:
	@set -eu; pkgs=$$($(GO) list $(PACKAGES)); for pkg in $$pkgs; do \
		list=$$($(GO) test -list '^Fuzz' $$pkg) || { echo "$$list"; exit 1; }; \
		for target in $$(echo "$$list" | grep '^Fuzz' || true); do \
			echo "fuzz $$pkg $$target"; \
			$(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x $$pkg; \
		done; \
	done

fmt:
	$(LINT) fmt

fmt-check:
	$(LINT) fmt --diff

lint:
	$(LINT) run

vet:
	$(GO) vet $(PACKAGES)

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
	for step in fmt-check lint vet tidy-check vuln race fuzz; do $(MAKE) --no-print-directory $$step; done; \
	after=$$(git status --porcelain); \
	if [ "$$before" != "$$after" ]; then echo "make check changed the tree:"; echo "$$after"; exit 1; fi

bench:
	$(GO) test -timeout 60m -run '^$$' -bench . -benchmem $(PACKAGES)
	ROUNDS=$(ROUNDS) internal/bench/peers.sh
	ROUNDS=$(ROUNDS) internal/bench/search.sh
	ROUNDS=$(ROUNDS) internal/bench/schemas.sh
	internal/bench/restore.sh

# Mounts a store in a temporary directory to try things out, until Ctrl-C.
demo: build
	@PATH="$(CURDIR)/bin:$$PATH" examples/quickstart.sh --stay

clean:
	rm -rf bin dist
