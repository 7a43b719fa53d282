# make alone lists the targets, and make run the suites of long tests and benchmarks.

# The release's number; a commit that is not tagged as that release adds its time and hash.
VERSION ?= $(shell integration/packaging/version.sh)
export CGO_ENABLED = 0
GO ?= go
# One set of flags for builds, tests and linters, so that each package is compiled once.
export GOFLAGS := $(sort -trimpath $(shell $(GO) env GOFLAGS 2>/dev/null))
LDFLAGS := -s -w -X main.version=$(VERSION)
PREFIX ?= /usr/local

.PHONY: help
help: ## list the targets
	@awk -F':.*## ' '/^[a-z-]+:.*## / { printf "  make %-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: build
build: ## build the static binaries into bin/
	$(GO) build -trimpath -ldflags "$(LDFLAGS)" -o bin/ ./agent/pacelined ./ctl/paceline
	$(GO) build -trimpath -o bin/ ./integration/lab/paceline-lab ./integration/lab/fence_lab

.PHONY: demo
demo: build ## demonstrate a failover on three local nodes (needs root or unprivileged user namespaces)
	@$(GO) build -o bin/ ./integration/demo
	@bin/demo -bin bin

TESTRUN = $(GO) run ./integration/testrun

.PHONY: test
test: ## run the tests that need only Go, git and make; installs nothing, and reports what it skipped
	$(TESTRUN) base $(ARGS)

.PHONY: test-all
test-all: ## install databases, resolvers, Chromium and QEMU (root; Debian), and run make test and the tests that need them
	integration/testrun/install.sh
	$(TESTRUN) base $(ARGS); failed=$$?; $(TESTRUN) remaining $(ARGS) && exit $$failed

.PHONY: nightly
nightly: build ## run the nightly suites (hours; root; after make test-all); continues after a failure
	$(TESTRUN) nightly

.PHONY: run
run: $(if $(SUITE),build) ## run one suite of long tests or benchmarks: SUITE=NAME; without a name, list them
	@$(TESTRUN) suite $(SUITE) $(ARGS)

# make NAME is short for make run SUITE=NAME.
.DEFAULT:
	@$(MAKE) --no-print-directory run SUITE=$@

.PHONY: check
check: ## run the short tests with the race detector and without the lab; for each edit (needs a C compiler)
	GORACE=atexit_sleep_ms=0 CGO_ENABLED=1 $(GO) test -vet=off -race -short -p 4 ./agent/... ./ctl/... ./resources/... ./fencing/... ./integration/simulation

.PHONY: lint
RELEASED := 218265a
lint: ## run gofmt, go vet, and the default linters on changes since RELEASED, including tests
	@test -z "$$(gofmt -l agent ctl resources fencing integration)" || { gofmt -l agent ctl resources fencing integration; exit 1; }
	$(GO) vet ./...
	@git cat-file -e $(RELEASED)^{commit} || { echo "lint: commit $(RELEASED) is missing: fetch the whole history (git fetch --unshallow)" >&2; exit 1; }
	@# Beyond its rename limit, git reports moved files as new.
	GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=diff.renameLimit GIT_CONFIG_VALUE_0=0 \
	$(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0 run --new-from-rev=$(RELEASED) ./...

.PHONY: cross
cross: ## check that the binaries compile for arm64
	GOARCH=arm64 $(GO) build -gcflags='all=-N -l -dwarf=false' ./agent/pacelined ./ctl/paceline

.PHONY: docs
docs: ## regenerate the references in docs/reference: commands, JSON, routes (and the OpenAPI description), agents, options and metrics
	$(GO) run ./ctl/paceline __reference > docs/reference/cli.md
	$(GO) test -count=1 -run '^TestJSONIsDocumented$$' ./ctl/command -update-json
	$(GO) test -count=1 -run '^TestOpenAPIIsCurrent$$' ./agent/server -update-openapi
	$(GO) test -count=1 -run '^TestConfigurationReference$$' ./integration/lint -update-docs
	$(GO) test -count=1 -run '^TestAgentPagesAreCurrent$$' ./integration/lint -update-docs
	$(GO) test -count=1 -run '^TestMetricsAreDocumented$$' ./agent/server/metrics -update-metrics

.PHONY: install
PACKAGING := $(dir $(realpath Makefile))integration/packaging
install: build ## install the binaries, manual, man pages, completions and systemd unit under DESTDIR and PREFIX (/usr/local)
	tree=$$(mktemp -d) && trap 'rm -rf "$$tree"' EXIT && $(PACKAGING)/stage.sh "$$tree/paceline" bin && \
		PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh "$$tree/paceline/install.sh"

.PHONY: uninstall
uninstall: ## remove the installed files; /etc/paceline and /var/lib/paceline are kept
	PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' $(PACKAGING)/install.sh uninstall

.PHONY: dist
DIST ?= dist
ARCHES ?= amd64 arm64
FORMATS ?= deb rpm tar
dist: ## build reproducible packages (FORMATS="deb rpm tar", ARCHES="amd64 arm64"), bills of materials and checksums into dist/
	GO='$(GO)' $(PACKAGING)/dist.sh '$(DIST)' '$(VERSION)' '$(ARCHES)' '$(FORMATS)'

.PHONY: deb
deb: ## build a Debian package for this machine's architecture into dist/
	$(MAKE) --no-print-directory dist FORMATS=deb ARCHES=$$($(GO) env GOHOSTARCH)

.PHONY: clean
clean: ## remove build output
	rm -rf bin dist
