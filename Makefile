# make help lists the targets.

GO       ?= go
NFPM     := github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.43.0
SBOM     := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.9.0
LINT     := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
LINTER   := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/holdfast-test/$(notdir $(LINT))/golangci-lint
# The name depends on the pinned versions, so that changing them creates a new environment.
SITE_ENV := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/holdfast-test/mkdocs-$(firstword $(shell cksum packaging/site/requirements.txt))
# All modules that contain code. test/s3/server and k8s/testbed/{sidecars,upstream} only build other projects' tools.
MODULES  := . k8s k8s/image k8s/testbed/dns test/golinstor
PKG      := github.com/holdfast-storage/holdfast
BINARIES := holdfast holdfast-controller holdfast-satellite

# The binaries are stripped, so debug information would only cost time, as would frequent garbage collection.
export CGO_ENABLED := 0
ifeq ($(findstring -dwarf=false,$(GOFLAGS)),)
override GOFLAGS := $(or $(GOFLAGS),$(shell GOTOOLCHAIN=local $(GO) env GOFLAGS 2>/dev/null)) \
                    -trimpath -gcflags=all=-dwarf=false '-toolexec=env GOGC=off GOMEMLIMIT=1GiB'
endif
export GO GOFLAGS
# Inlining takes a third of the compiler's time. The demo, the linter and the quick tests do without it, except in the
# packages where they spend their time, and share one build cache. Releases and the long suites are fully optimized.
INLINED  := std modernc.org/libc/... github.com/klauspost/... golang.org/x/crypto/... $(PKG)/internal/shared/model/...
QUICK    := test demo-binaries check lint test-race test-servers test-browser test-kubernetes test-docs
$(QUICK): override GOFLAGS := $(GOFLAGS) '-gcflags=all=-dwarf=false -l' $(INLINED:%=-gcflags=%=-dwarf=false)
# An ordinary user's PATH, which sudo may pass on, does not have the storage tools.
export PATH := $(PATH):/usr/sbin:/sbin

VERSION  ?= $(or $(patsubst v%,%,$(shell git describe --tags --match 'v[0-9]*' 2>/dev/null)),0.1.0-dev)
GIT_HASH ?= $(shell git rev-parse HEAD 2>/dev/null)
# The commit's time, so that builds of one commit are reproducible.
BUILT_AT ?= $(shell TZ=UTC git log -1 --date=format-local:%Y-%m-%dT%H:%M:%SZ --format=%cd 2>/dev/null)
export SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null)
ARCH     ?= $(shell $(GO) env GOARCH)
ARCHES   ?= $(ARCH)
BINDIR   := bin
OUT      := dist
FORMATS  := deb rpm
COMMA    := ,
IMAGE    := cd k8s/image && GOWORK=off $(GO) run .
LDFLAGS  := -s -w -X main.version=$(VERSION) \
            -X $(PKG)/internal/platform/version.number=$(VERSION) \
            -X $(PKG)/internal/platform/version.gitHash=$(GIT_HASH) \
            -X $(PKG)/internal/platform/version.buildTime=$(BUILT_AT)

PREFIX   ?= /usr
DESTDIR  ?=
RUNS     ?= 300
SEED     ?= 1
CHANCE   ?= 0
REPLICATED ?= true
LOG      ?= false
FUZZTIME ?= 30s
BENCHTIME ?= 1s
DURATION ?= 10m
STORE    ?= etcd
SIM      ?=
FOR      ?= test-full
QUOTED_RUN = '$(subst ','\'',$(value RUN))'

.DEFAULT_GOAL := help
.PHONY: test-tools test-full test-lint test-race test-servers test-browser test-kubernetes test-sim test-docs test-torture
.PHONY: format-check release-check release-report release-save system-packages k8s-testbed k8s-lab-images
.PHONY: help coverage system-test upgrade-test docs site build kubernetes generate images push charts k8s-test k8s-lab test check lint bench microbench sim torture explore fuzz demo demo-binaries demo-down docs-test packages dist release components install clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-17s%s\n", $$1, $$2}' $(MAKEFILE_LIST)

# require-TARGET reports what TARGET is missing before anything is compiled.
require-%:
	@test/prerequisites.sh $*

build: require-go ## build the static binaries into bin/
	@mkdir -p $(BINDIR)
	GOARCH=$(ARCH) $(GO) build -ldflags '$(LDFLAGS)' -o $(BINDIR)/ $(BINARIES:%=./cmd/%)
	@ln -sf holdfast $(BINDIR)/linstor

kubernetes: require-go ## build the static binaries for Kubernetes into bin/
	@mkdir -p $(BINDIR)
	cd k8s && GOARCH=$(ARCH) $(GO) build -ldflags '-s -w -X main.version=$(VERSION)' -o ../$(BINDIR)/ ./cmd/...

generate: ## regenerate the Kubernetes CRDs after a change in k8s/api
	cd k8s && GOWORK=off $(GO) run sigs.k8s.io/controller-tools/cmd/controller-gen@v0.22.0 object paths=./api/... crd paths=./api/... output:crd:dir=deploy/crds
	cd k8s && $(GO) test ./deploy -run TestClusterChartSchema -update

coverage: ## report test coverage per top-level directory
	@test/coverage.sh

test: require-test ## run the tests that need only Go: no root, no installation
	@test/run.sh short

test-tools: ## install the tools for test-full, or for another target (root; FOR=lab, FOR=release-check)
	@test/install.sh $(FOR)

test-full: require-test-full ## run the following eight stages (root; needs test-tools)
	@test/run.sh full

test-lint: lint ##   stage: formatting and golangci-lint
test-race: ##   stage: the main module, with real storage tools and the race detector (root)
test-servers: ##   stage: real databases, S3 servers and notification receivers; controller failover (root)
test-browser: ##   stage: the web UI in Chromium (root)
test-kubernetes: ##   stage: the Kubernetes modules and golinstor (root)
test-sim: ##   stage: the first seeds of the deterministic simulation
test-docs: demo-binaries ##   stage: the commands of the README and the tutorials
test-torture: build ##   stage: two minutes of the torture test (root)
test-race test-servers test-browser test-kubernetes test-sim test-docs test-torture: test-%: require-test-%
	@test/run.sh $*

release-check: require-go ## run or resume all long suites on this commit, and print their results (root; RUN=REGEXP)
	@test/prerequisites.sh release-check || echo 'The scenarios that need these will be listed as not run.'
	@$(GO) build -o .cache/releasecheck ./test/releasecheck
	@exec .cache/releasecheck -run $(QUOTED_RUN)

release-report: require-go ## print the results that release-check has recorded for this commit
	@$(GO) run ./test/releasecheck -report -run $(QUOTED_RUN)

release-save: require-go ## write those results to docs/design/release-results.md, from which any host can resume
	@$(GO) run ./test/releasecheck -save

format-check: require-go
	@test -z "$$(gofmt -l $$(git ls-files -co --exclude-standard '*.go'))" || { echo 'run gofmt -w on:'; gofmt -l $$(git ls-files -co --exclude-standard '*.go'); exit 1; }

check: format-check ## check formatting, go vet and the architecture rules (fast)
	$(GO) vet ./...
	$(GO) test ./test/arch

lint: format-check $(LINTER) ## run golangci-lint on every module (built on first use)
	@for m in $(MODULES); do echo "lint: $$m"; \
	  (cd $$m && { [ $$m = k8s ] || export GOWORK=off; } && $(LINTER) run --config $(CURDIR)/.golangci.yml ./...) || exit 1; done

$(LINTER):
	GOBIN=$(dir $@) $(GO) install $(LINT)

bench: require-bench build ## measure the speed and size targets (root)
	test/bench/run.sh
	@if [ -n "$$HOLDFAST_LAB_MODULES" ]; then $(MAKE) lab RUN='^bench/|twenty-at-once'; \
	  else echo 'Not measured: a spawn compared with a plain script on three VMs; set HOLDFAST_LAB_MODULES (see make lab).'; fi

microbench: ## run the benchmarks of individual packages
	$(GO) test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) ./...

sim: require-sim ## inject faults into simulated clusters (RUNS, SEED, REPLICATED=false, LOG=true)
	$(GO) test ./test/sim/replay -run TestSeeds -v -count=1 -timeout 0 -args -runs=$(RUNS) -seed=$(SEED) -chance=$(CHANCE) -replicated=$(REPLICATED) -log=$(LOG)
	$(GO) test -C test/sim -count=1 -timeout 0 -args -runs=$(RUNS) -seed=$(SEED) -predictions=10000 -days=30
	$(GO) test -C internal/controller/feature/backup -run TestBackupsUnderRandomFaults -count=1 -timeout 0 -args -backup-runs=$(RUNS)
	$(GO) test -C internal/controller/operation/runtime -run TestFaults -count=1 -timeout 0 -args -every-write

torture: require-torture build ## inject faults on real file pools and verify the data (root; DURATION, SEED, STORE=sqlite)
	$(GO) test ./test/torture -run 'TestFilePools|TestIOStatistics' -v -count=1 -timeout 0 -args -duration=$(DURATION) -seed=$(SEED) -store=$(STORE)

explore: ## run the property tests with new random cases instead of fixed seeds
	HOLDFAST_EXPLORE=1 $(GO) test -count=1 $$(grep -rl --include=main_test.go 'fixedseed.Main' internal | xargs -n1 dirname | sed 's,^,./,')

fuzz: ## run every fuzz test for FUZZTIME
	@for dir in $$(grep -rl --include='*_test.go' '^func Fuzz' . | xargs -n1 dirname | sort -u); do \
	  for f in $$(grep -ho '^func Fuzz[A-Za-z0-9_]*' $$dir/*_test.go | cut -d' ' -f2); do \
	    echo "== $$dir $$f"; $(GO) test "$$dir" -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1x || exit 1; \
	  done; done

demo-binaries: build
	$(GO) build -ldflags '-s -w' -o bin/ ./test/demo/holdfast-demo

demo: demo-binaries ## start four simulated nodes and, as root, mount a real volume (SIM=100 for more nodes)
	@test/demo/demo.sh up $(SIM)

demo-down: ## stop the demo cluster and remove its files
	@test/demo/demo.sh down

docs-test: demo-binaries ## run the commands of the documentation on demo clusters (PAGES=howto-snapshots)
	$(GO) test -C test/docs -vet=off -count=1 -run 'TestPages/($(or $(PAGES),.))' -parallel 4 -args -bin $(CURDIR)/bin

upgrade-test: require-upgrade-test ## test compatibility with an older version (FROM=revision; default: the last tag)
	test/upgrade/run.sh $(FROM)

system-test: require-system-test system-packages ## test the packages in containers with systemd and sshd (root)
	test/system/run.sh .cache/system/old .cache/system/new

system-packages:
	rm -rf .cache/system
	$(MAKE) --no-print-directory packages FORMATS=deb OUT=.cache/system/old VERSION=0.0.1
	$(MAKE) --no-print-directory packages FORMATS=deb OUT=.cache/system/new

images: ## build container images into dist/images, from Debian packages (ARCHES=amd64,arm64; TAG; APT_REPOSITORY and APT_KEY, or PACKAGES_DIR)
	@for a in $(subst $(COMMA), ,$(ARCHES)); do $(MAKE) --no-print-directory build kubernetes ARCH=$$a BINDIR=.cache/bin/$$a || exit 1; done
	$(IMAGE) build -bin ../../.cache/bin -cache ../../.cache/images -out $(abspath $(OUT))/images -arch $(ARCHES) -tag $(or $(TAG),dev) \
	  -apt-repository '$(APT_REPOSITORY)' -apt-key '$(abspath $(APT_KEY))' -packages '$(abspath $(PACKAGES_DIR))' -extra-arch '$(EXTRA_ARCHES)' \
	  -drbd-utils "$$(sed -n 's/^\tNewestUtils = "\(.*\)"$$/\1/p' $(CURDIR)/internal/shared/drbd/releases.go | grep . || echo 999)"

push: ## push the images in dist/images to a registry (REGISTRY=registry.example/storage)
	$(IMAGE) push -to '$(REGISTRY)' $(abspath $(wildcard $(OUT)/images/*.tar))

charts: ## build the Helm charts and the operator's manifest into dist/charts (REGISTRY and TAG: where the images are)
	k8s/deploy/package.sh $(OUT)/charts '$(VERSION)' '$(or $(TAG),dev)' '$(REGISTRY)'

k8s-test: require-k8s-test k8s-testbed ## test on a real Kubernetes cluster on this host (root; builds it on first use)
	k8s/testbed/test.sh $(or $(RUN),$(shell k8s/testbed/test.sh --list $@))

k8s-lab: require-k8s-lab k8s-lab-images ## test the images on Kubernetes with real DRBD and LVM, in virtual machines (root; HOLDFAST_LAB_MODULES)
	k8s/testbed/test.sh $(or $(RUN),$(shell k8s/testbed/test.sh --list $@))

k8s-testbed: images kubernetes
	k8s/testbed/build.sh

k8s-lab-images: k8s-testbed lab-image
	k8s/testbed/lab/build.sh

packages: build ## build deb and rpm packages into dist/
	@mkdir -p $(OUT)
	@for p in controller satellite client; do for f in $(FORMATS); do \
	  VERSION=$(VERSION) ARCH=$(ARCH) $(GO) run $(NFPM) package -f packaging/nfpm/$$p.yaml -p $$f -t $(OUT)/ || exit 1; done; done

dist: build ## build an archive of the binaries, units and examples into dist/
	@mkdir -p dist
	tar -C . --owner=0 --group=0 --sort=name --mtime='$(BUILT_AT)' --mode=go-w --transform 'flags=rSH;s,^,holdfast-$(VERSION)/,' -cf - \
	  LICENSE CHANGELOG.md $(BINARIES:%=bin/%) bin/linstor packaging/systemd/*.service packaging/examples packaging/monitoring docs | gzip -n >dist/holdfast-$(VERSION)-linux-$(ARCH).tar.gz

docs: ## regenerate the client's methods, the reference, the man pages, the OpenAPI document and docs/compatibility.md
	$(GO) test ./test/reference -run TestReference -update
	$(GO) test ./internal/cli/all -run TestReference -update
	$(GO) test ./test/guide -run TestGuide -update

site: $(SITE_ENV)/installed ## build the documentation as HTML into dist/docs, and check its links (needs Python 3)
	SOURCE_DATE_EPOCH=$(or $(SOURCE_DATE_EPOCH),0) NO_MKDOCS_2_WARNING=1 \
	  $(SITE_ENV)/bin/python -B -m mkdocs build -f packaging/site/mkdocs.yml -d $(abspath $(OUT))/docs

$(SITE_ENV)/installed:
	python3 -m venv --clear $(SITE_ENV)
	$(SITE_ENV)/bin/pip install --quiet --disable-pip-version-check --no-deps -r packaging/site/requirements.txt
	touch $@

# Releases always use the toolchain that go.mod pins, which has the current security fixes.
release: export GOTOOLCHAIN := $(shell awk '$$1 == "toolchain" {print $$2}' go.mod)
release: ## build packages, archives, images, charts, documentation, SBOMs and checksums for amd64 and arm64 into dist/ (root)
	@case '$(VERSION)' in *-*) ;; *) grep -qxF '## $(VERSION)' CHANGELOG.md || \
	  { echo 'CHANGELOG.md has no section "## $(VERSION)"; rename "## Unreleased" before you tag a release.' >&2; exit 1; } ;; esac
	@# The images and charts are built last; without these checks, a missing tool would show only after all the compiling.
	@for t in helm kubectl; do command -v $$t >/dev/null || { echo "A release needs $$t." >&2; exit 1; }; done
	@command -v mmdebstrap >/dev/null && arch-test amd64 >/dev/null 2>&1 && arch-test arm64 >/dev/null 2>&1 || \
	  { echo 'A release needs the packages mmdebstrap, arch-test and qemu-user-static, with binfmt_misc mounted.' >&2; exit 1; }
	rm -rf dist .cache/images
	@# The host's architecture is built last, so that bin/ ends up with binaries that run here.
	@for a in $(filter-out $(ARCH),amd64 arm64) $(filter $(ARCH),amd64 arm64); do $(MAKE) packages dist components ARCH=$$a || exit 1; done
	$(MAKE) site images charts ARCHES=amd64,arm64 TAG='$(or $(TAG),$(VERSION))'
	tar -C dist --owner=0 --group=0 --sort=name --mtime='$(BUILT_AT)' --mode=go-w -cf - docs | gzip -n >dist/holdfast-$(VERSION)-docs.tar.gz
	rm -r dist/docs
	cp CHANGELOG.md dist/
	cd dist && sha256sum *.* images/* charts/* >SHA256SUMS

components: build # software bills of materials (SBOMs) in CycloneDX format
	@for p in $(BINARIES); do GOFLAGS= $(GO) run $(SBOM) bin -json -noserial -version $(VERSION) -output dist/$$p-$(VERSION)-linux-$(ARCH).cdx.json bin/$$p && \
	  sed -i 's/"timestamp": "[^"]*"/"timestamp": "$(BUILT_AT)"/' dist/$$p-$(VERSION)-linux-$(ARCH).cdx.json || exit 1; done

install: build ## install the files of all three packages into DESTDIR
	packaging/install.sh '$(BINDIR)' '$(DESTDIR)' '$(PREFIX)'

clean: ## remove build results
	rm -rf bin dist

# The virtual machine lab.
-include test/lab/lab.mk
