package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

const (
	modulesVariable = "HOLDFAST_LAB_MODULES"
	utilsVariable   = "HOLDFAST_LAB_DRBD_UTILS"
)

// checkModule says why the DRBD module in dir is not the one that a release ships, or returns "".
func checkModule(dir string) string {
	data, _ := os.ReadFile(filepath.Join(dir, "drbd.ko")) // no version is found then
	return checkVersion(string(data), `\x00version=`, drbd.NewestModule, "DRBD", modulesVariable)
}

// checkUtils does the same for drbd-utils.
func checkUtils(dir string) string {
	text := ""
	if dir != "" {
		text, _ = output(filepath.Join(dir, "drbdadm"), "--version") // no version is found then
	}
	return checkVersion(text, `DRBDADM_VERSION=`, drbd.NewestUtils, "drbd-utils", utilsVariable)
}

func checkVersion(text, prefix, minimum, component, variable string) string {
	var found drbd.Version
	if m := regexp.MustCompile(prefix + `([0-9.]+)`).FindStringSubmatch(text); m != nil {
		found, _ = drbd.ParseVersion(m[1])
	}
	if want, _ := drbd.ParseVersion(minimum); found.AtLeast(want) {
		return ""
	}
	return fmt.Sprintf("needs %s %s in %s (found: %s)", component, minimum, variable, found)
}
