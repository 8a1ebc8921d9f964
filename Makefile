# make help lists the targets.

GO       ?= go
NFPM     := github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.43.0
SBOM     := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.9.0
LINT     := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
PKG      := github.com/holdfast-storage/holdfast
PROGRAMS := holdfast holdfast-controller holdfast-satellite

VERSION  ?= $(or $(patsubst v%,%,$(shell git describe --tags --match 'v[0-9]*' 2>/dev/null)),0.1.0-dev)
GIT_HASH ?= $(shell git rev-parse HEAD 2>/dev/null)
# The commit's time, so that the same commit gives the same programs.
BUILT_AT ?= $(shell TZ=UTC git log -1 --date=format-local:%Y-%m-%dT%H:%M:%SZ --format=%cd 2>/dev/null)
export SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null)
ARCH     ?= $(shell $(GO) env GOARCH)
ARCHES   ?= $(ARCH)
BINDIR   := bin
OUT      := dist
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

.DEFAULT_GOAL := help
.PHONY: help upgrade-test site build kubernetes generate images push charts k8s-test k8s-lab test check lint bench microbench sim torture explore fuzz demo demo-down packages dist release components install clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-13s%s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## build the static programs into bin/
	@mkdir -p $(BINDIR)
	CGO_ENABLED=0 GOARCH=$(ARCH) $(GO) build -trimpath -ldflags '$(LDFLAGS)' -o $(BINDIR)/ $(PROGRAMS:%=./cmd/%)
	@ln -sf holdfast $(BINDIR)/linstor

kubernetes: ## build the static programs for Kubernetes into bin/
	@mkdir -p $(BINDIR)
	cd k8s && CGO_ENABLED=0 GOARCH=$(ARCH) $(GO) build -trimpath -ldflags '-s -w -X main.version=$(VERSION)' -o ../$(BINDIR)/ ./cmd/...

generate: ## the definitions of Kubernetes objects, after a change of k8s/api
	cd k8s && GOWORK=off $(GO) run sigs.k8s.io/controller-tools/cmd/controller-gen@v0.22.0 object paths=./api/... crd paths=./api/... output:crd:dir=deploy/crds

test: ## everything that continuous integration checks
	@GO='$(GO)' test/run.sh

check: ## formatting, vet, architecture (fast)
	@test -z "$$(gofmt -l $$(git ls-files -co --exclude-standard '*.go'))" || { echo 'run gofmt -w on:'; gofmt -l $$(git ls-files -co --exclude-standard '*.go'); exit 1; }
	$(GO) vet ./...
	$(GO) test ./test/arch

lint: ## golangci-lint with .golangci.yml (built on first use)
	$(GO) run $(LINT) run ./...

bench: build ## what the project promises about speed and size, measured
	$(GO) run ./test/bench -bin bin
	$(GO) test ./test/bench -run '^$$' -bench Stores -benchtime 1x
	$(GO) test ./test/s3 -run '^$$' -bench Upload -benchtime 3x
	$(GO) test ./internal/controller/api/webui -run '^$$' -bench Pages -benchtime 10x
	@if [ -n "$$HOLDFAST_LAB_MODULES" ]; then $(MAKE) lab RUN='^bench/|twenty-at-once'; \
	  else echo 'Not measured: a spawn against a bare script on three machines; give HOLDFAST_LAB_MODULES (see make lab).'; fi

microbench: ## the benchmarks of single packages
	$(GO) test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) ./...

sim: ## simulated clusters with faults: make sim RUNS=1000 (SEED=n: the first one; REPLICATED=false: without DRBD; LOG=true)
	$(GO) test ./test/sim/replay -run TestSeeds -v -count=1 -timeout 0 -args -runs=$(RUNS) -seed=$(SEED) -chance=$(CHANCE) -replicated=$(REPLICATED) -log=$(LOG)
	$(GO) test ./test/cluster -run TestBackupsEndWhateverHappens -count=1 -timeout 0 -args -backup-runs=$(RUNS)

torture: build ## operations under faults on real file pools, checked against a model (root; DURATION, SEED, STORE=sqlite)
	$(GO) test ./test/torture -run TestFilePools -v -count=1 -timeout 0 -args -duration=$(DURATION) -seed=$(SEED) -store=$(STORE)

explore: ## property tests with new random cases (the test suite repeats known ones)
	HOLDFAST_EXPLORE=1 $(GO) test -count=1 $$(grep -rl --include=main_test.go 'fixed.Cases' internal | xargs -n1 dirname | sed 's,^,./,')

fuzz: ## every fuzz test for FUZZTIME
	@for dir in $$(grep -rl --include='*_test.go' '^func Fuzz' . | xargs -n1 dirname | sort -u); do \
	  for f in $$(grep -ho '^func Fuzz[A-Za-z0-9_]*' $$dir/*_test.go | cut -d' ' -f2); do \
	    echo "== $$dir $$f"; $(GO) test "$$dir" -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1x || exit 1; \
	  done; done

demo: build ## a small cluster on this machine; SIM=100 takes simulated nodes
	$(if $(SIM),CGO_ENABLED=0 $(GO) build -trimpath -o bin/holdfast-simnodes ./test/demo/simnodes)
	test/demo/demo.sh up $(SIM)

demo-down: ## stop the demo cluster and remove what it made
	test/demo/demo.sh down

upgrade-test: ## programs of an older version (FROM=revision; the last tag) work together with these
	GO='$(GO)' test/upgrade/run.sh $(FROM)

images: ## container images into dist/images, from Debian packages (ARCHES=amd64,arm64; TAG)
	@for a in $(subst $(COMMA), ,$(ARCHES)); do $(MAKE) --no-print-directory build kubernetes ARCH=$$a BINDIR=.cache/bin/$$a || exit 1; done
	$(IMAGE) build -bin ../../.cache/bin -cache ../../.cache/images -out $(abspath $(OUT))/images -arch $(ARCHES) -tag $(or $(TAG),dev)

push: ## the images of dist/images to a registry (REGISTRY=registry.example/storage)
	$(IMAGE) push -to '$(REGISTRY)' $(abspath $(wildcard $(OUT)/images/*.tar))

charts: ## Helm charts and the operator's manifest into dist/charts (REGISTRY and TAG: where the images are)
	k8s/deploy/package.sh $(OUT)/charts '$(VERSION)' '$(or $(TAG),dev)' '$(REGISTRY)'

k8s-test: images ## pods with volumes on a real Kubernetes on this machine (root; builds it the first time)
	GO='$(GO)' k8s/testbed/build.sh
	GO='$(GO)' k8s/testbed/test.sh $(RUN)

k8s-lab: images ## the images on Kubernetes with real DRBD and LVM, in virtual machines (root; HOLDFAST_LAB_MODULES)
	GO='$(GO)' k8s/testbed/build.sh
	k8s/testbed/lab/build.sh
	GO='$(GO)' k8s/testbed/test.sh lab

packages: build ## deb and rpm packages into dist/
	@mkdir -p dist
	@for p in controller satellite client; do for f in deb rpm; do \
	  VERSION=$(VERSION) ARCH=$(ARCH) $(GO) run $(NFPM) package -f packaging/nfpm/$$p.yaml -p $$f -t dist/ || exit 1; done; done

dist: build ## an archive of the programs, units and examples into dist/
	@mkdir -p dist
	tar -C . --owner=0 --group=0 --sort=name --mtime='$(BUILT_AT)' --mode=go-w --transform 'flags=rSH;s,^,holdfast-$(VERSION)/,' -cf - \
	  LICENSE $(PROGRAMS:%=bin/%) bin/linstor packaging/systemd/*.service packaging/examples docs | gzip -n >dist/holdfast-$(VERSION)-linux-$(ARCH).tar.gz

site: ## the documents as pages for a browser into dist/docs
	cd packaging/site && $(GO) run . ../../README.md ../../docs ../../dist/docs

release: ## packages, archives, images, charts, documents, lists of components and checksums for amd64 and arm64 into dist/
	rm -rf dist .cache/images
	@# this machine's programs are built last, so that bin/ has them in the end
	@for a in $(filter-out $(ARCH),amd64 arm64) $(filter $(ARCH),amd64 arm64); do $(MAKE) packages dist components ARCH=$$a || exit 1; done
	$(MAKE) site images charts ARCHES=amd64,arm64 TAG='$(or $(TAG),$(VERSION))'
	tar -C dist --owner=0 --group=0 --sort=name --mtime='$(BUILT_AT)' --mode=go-w -cf - docs | gzip -n >dist/holdfast-$(VERSION)-docs.tar.gz
	rm -r dist/docs
	cd dist && sha256sum *.* images/* charts/* >SHA256SUMS

components: build # what the programs are made of, in the format of CycloneDX
	@for p in $(PROGRAMS); do GOFLAGS= $(GO) run $(SBOM) bin -json -noserial -version $(VERSION) -output dist/$$p-$(VERSION)-linux-$(ARCH).cdx.json bin/$$p && \
	  sed -i 's/"timestamp": "[^"]*"/"timestamp": "$(BUILT_AT)"/' dist/$$p-$(VERSION)-linux-$(ARCH).cdx.json || exit 1; done

install: build ## install into DESTDIR
	install -D -m 755 bin/holdfast $(DESTDIR)$(PREFIX)/bin/holdfast
	ln -sf holdfast $(DESTDIR)$(PREFIX)/bin/linstor
	install -D -m 755 -t $(DESTDIR)$(PREFIX)/sbin bin/holdfast-controller bin/holdfast-satellite
	install -d $(DESTDIR)$(PREFIX)/share/linstor-server/bin
	ln -sf $(PREFIX)/sbin/holdfast-controller $(DESTDIR)$(PREFIX)/share/linstor-server/bin/linstor-database
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/lib/systemd/system packaging/systemd/*.service
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/doc/holdfast/examples packaging/examples/*.toml

clean: ## remove what was built
	rm -rf bin dist

# The virtual machine lab: lab, lab-shell, lab-clean.
-include test/lab/lab.mk
