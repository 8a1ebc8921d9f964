package lvm

import (
	"regexp"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

func requiredTools() []provider.Tool {
	argv := []string{"lvm", "version"}
	return []provider.Tool{
		{
			Name:    "lvm",
			Argv:    argv,
			Version: regexp.MustCompile(`(?m)^\s*LVM version:\s+(\d+\.\d+\.\d+)`),
			Package: "lvm2",
		},
		{
			Name:    "device-mapper",
			Argv:    argv,
			Version: regexp.MustCompile(`(?m)^\s*Driver version:\s+(\d+\.\d+\.\d+)`),
			Package: "lvm2",
			Module:  "dm_mod",
		},
	}
}

// thinCheckTool returns the tool that LVM runs before it activates a thin pool.
func thinCheckTool() provider.Tool {
	return provider.Tool{
		Name:    "thin_check",
		Argv:    []string{"thin_check", "--version"},
		Version: regexp.MustCompile(`(?m)(\d+\.\d+\.\d+)`),
		Package: "thin-provisioning-tools",
	}
}
