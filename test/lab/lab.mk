# The VM lab: up to four virtual machines on this host (see package test/lab/vm).
# Variables: HOLDFAST_LAB_CACHE, HOLDFAST_LAB_MODULES (directory of .ko files),
# HOLDFAST_LAB_ACCEL (kvm or tcg), HOLDFAST_LAB_MIRROR, HOLDFAST_LAB_UPSTREAM (a tar file with
# linstor-gateway and drbd-reactor as installed), RUN (a regular expression of
# scenario names).

.PHONY: lab lab-shell lab-clean

HOLDFAST_LAB_BIN ?= $(CURDIR)/bin

lab: packages dist
	HOLDFAST_LAB_BIN='$(HOLDFAST_LAB_BIN)' HOLDFAST_LAB_RUN='$(RUN)' go test -tags lab -count=1 -timeout 0 -v ./test/lab

lab-shell: build
	go run ./test/lab/labctl shell '$(N)' '$(HOLDFAST_LAB_BIN)'

lab-clean:
	go run ./test/lab/labctl clean
