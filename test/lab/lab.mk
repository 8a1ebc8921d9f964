# The VM lab: up to four virtual machines on this host. docs/design/testing.md describes its variables.

.PHONY: lab lab-smoke lab-run lab-image lab-shell lab-clean

HOLDFAST_LAB_BIN ?= $(CURDIR)/bin
# The tests run in other directories, where a relative path would be wrong.
override HOLDFAST_LAB_MODULES := $(if $(HOLDFAST_LAB_MODULES),$(shell realpath -ms -- '$(HOLDFAST_LAB_MODULES)'))
override HOLDFAST_LAB_DRBD_UTILS := $(if $(HOLDFAST_LAB_DRBD_UTILS),$(shell realpath -ms -- '$(HOLDFAST_LAB_DRBD_UTILS)'))
export HOLDFAST_LAB_MODULES HOLDFAST_LAB_DRBD_UTILS
LAB_TEST = HOLDFAST_LAB_BIN='$(HOLDFAST_LAB_BIN)' HOLDFAST_LAB_RUN=$(QUOTED_RUN) $(GO) test -tags lab -vet=off -count=1 -timeout 0 -v ./test/lab

lab: require-lab packages dist ## run the scenarios on virtual machines with real DRBD (root; HOLDFAST_LAB_MODULES; RUN=REGEXP)
	$(LAB_TEST)

lab-smoke: require-lab-smoke build ## run the 20-minute subset of the lab (root; HOLDFAST_LAB_MODULES)
	$(LAB_TEST) -args -smoke

# release-check builds and runs in separate steps.
lab-image:
	$(GO) run ./test/lab/labctl prepare

lab-run:
	$(LAB_TEST)

lab-shell: require-lab-shell build ## open a shell in a virtual machine (root; N=1)
	$(GO) run ./test/lab/labctl shell '$(N)' '$(HOLDFAST_LAB_BIN)'

lab-clean: ## remove the lab's image and saved state (root)
	$(GO) run ./test/lab/labctl clean
