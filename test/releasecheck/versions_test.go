package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	lab "github.com/holdfast-storage/holdfast/test/lab/scenario"
)

func TestLabRunsBothVersionsOfTheTools(t *testing.T) {
	for _, utils := range []string{drbd.OldestUtils, drbd.NewestUtils} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"drbd.ko":               "\x00version=" + drbd.NewestModule + "\x00",
			"drbd_transport_tcp.ko": "",
			"drbdadm":               "#!/bin/sh\necho DRBDADM_VERSION=" + utils + "\n",
		} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		t.Setenv(modulesVariable, dir)
		t.Setenv(utilsVariable, dir)
		smoke := 0
		for _, s := range labScenarios() {
			if s.name == "lab/replicated/failover" && (s.blocker == "") != (utils == drbd.NewestUtils) {
				t.Errorf("%s with drbd-utils %s: blocker = %q", s.name, utils, s.blocker)
			}
			usesDebian := slices.Contains(s.command, utilsVariable+"=")
			if strings.HasPrefix(s.name, "lab-smoke/") && s.blocker == "" && usesDebian {
				smoke++
			}
		}
		if smoke != len(lab.Smoke()) {
			t.Errorf("%d scenarios run with Debian's tools, want %d", smoke, len(lab.Smoke()))
		}
	}
}
