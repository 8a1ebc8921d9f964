// Package version provides the build information that all binaries and the API report.
//
// Invariant: values are never invented. A value that the linker did not set is taken from the Go build
// information or reported as unknown.
package version

import (
	"runtime/debug"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// RestAPI is the version of the REST API that the controller implements. Clients use it to enable features.
const RestAPI = "1.29.1"

// Linstor is the version of LINSTOR that Holdfast reports to clients that compare versions.
const Linstor = "1.34.0"

// These variables are set by the linker, for example with -X …/internal/platform/version.number=1.2.3.
var (
	number    = ""
	gitHash   = ""
	buildTime = ""
)

// Info describes a build.
type Info struct {
	Number    string
	GitHash   string
	BuildTime string
}

// Get returns the build information of the running binary.
func Get() Info {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = &debug.BuildInfo{}
	}
	return merge(Info{Number: number, GitHash: gitHash, BuildTime: buildTime}, build)
}

// merge fills in the values that the linker did not set from the Go build information.
func merge(i Info, build *debug.BuildInfo) Info {
	for _, s := range build.Settings {
		switch {
		case s.Key == "vcs.revision" && i.GitHash == "":
			i.GitHash = s.Value
		case s.Key == "vcs.time" && i.BuildTime == "":
			i.BuildTime = s.Value
		}
	}
	if v := build.Main.Version; i.Number == "" && v != "" && v != "(devel)" {
		i.Number = strings.TrimPrefix(v, "v")
	}
	if i.Number == "" {
		i.Number = "0.0.0-dev"
	}
	return i
}

// String returns the text that --version prints after the name of the binary.
func (i Info) String() string {
	s := i.Number
	if i.GitHash != "" {
		s += " (" + i.GitHash[:min(len(i.GitHash), 12)]
		if i.BuildTime != "" {
			s += ", built " + i.BuildTime
		}
		s += ")"
	}
	return s
}

// API returns the build information in the format of the API.
func (i Info) API() v1.ControllerVersion {
	return v1.ControllerVersion{Version: i.Number, GitHash: i.GitHash, BuildTime: i.BuildTime, RestAPIVersion: RestAPI}
}
