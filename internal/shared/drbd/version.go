package drbd

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Version is a version of the DRBD kernel module or of drbd-utils. The zero value means unknown.
type Version struct{ Major, Minor, Patch int }

var versionPattern = regexp.MustCompile(`([0-9]{1,3})\.([0-9]{1,3})(?:\.([0-9]{1,3}))?`)

// ParseVersion parses a version such as 9.2.18 and ignores any suffix, so a pre-release counts as its
// release.
func ParseVersion(s string) (Version, bool) {
	m := versionPattern.FindStringSubmatch(s)
	if m == nil || !strings.HasPrefix(strings.TrimSpace(s), m[0]) {
		return Version{}, false
	}
	var n [3]int
	for i := range n {
		n[i], _ = strconv.Atoi(m[i+1])
	}
	return Version{n[0], n[1], n[2]}, true
}

// Known reports whether the version is known.
func (v Version) Known() bool { return v != Version{} }

// AtLeast reports whether v is o or newer. An unknown version is older than any known version.
func (v Version) AtLeast(o Version) bool {
	if v.Major != o.Major {
		return v.Major > o.Major
	}
	if v.Minor != o.Minor {
		return v.Minor > o.Minor
	}
	return v.Patch >= o.Patch
}

// String formats the version as MAJOR.MINOR.PATCH, or as "unknown".
func (v Version) String() string {
	if !v.Known() {
		return "unknown"
	}
	return fmt.Sprintf("%d.%d.%d", v.Major, v.Minor, v.Patch)
}

// Tools holds the DRBD versions that are installed on a node.
type Tools struct {
	Kernel Version
	Utils  Version
	// HasProxy is set if DRBD Proxy is installed.
	HasProxy bool
}

// Names under which a node reports the versions of the DRBD components.
const (
	ModuleName = "drbd"
	UtilsName  = "drbd-utils"
	// ProxyName has the value "installed", because only the running proxy knows its version.
	ProxyName = "drbd-proxy"
)

// Versions returns the known versions by component name, in the form in which nodes report them.
func (t Tools) Versions() map[string]string {
	out := map[string]string{}
	for name, v := range map[string]Version{ModuleName: t.Kernel, UtilsName: t.Utils} {
		if v.Known() {
			out[name] = v.String()
		}
	}
	if t.HasProxy {
		out[ProxyName] = "installed"
	}
	return out
}

// ToolsOf parses the versions that a node has reported. Missing versions are unknown.
func ToolsOf(versions map[string]string) Tools {
	t := Tools{HasProxy: versions[ProxyName] != ""}
	t.Kernel, _ = ParseVersion(versions[ModuleName])
	t.Utils, _ = ParseVersion(versions[UtilsName])
	return t
}
