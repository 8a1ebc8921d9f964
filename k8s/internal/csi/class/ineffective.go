package class

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Ineffective describes the parameters that have no effect on volumes with the file system fs, each with its cause
// and correction. They are reported rather than rejected, because the parameters of an existing class cannot be
// changed, and its claims must keep working.
func (c Class) Ineffective(fs string) []string {
	out := slices.Clone(c.ineffective)
	if c.policy == "balanced" {
		out = append(out, noEffect("placementPolicy", "Balanced acts as AutoPlaceTopology; "+
			"to spread replicas over failure domains, set replicasOnDifferent"))
	}
	if c.policy == "manual" && !c.HasManualPlacement() {
		out = append(out, noEffect("placementPolicy", "Manual has no nodes, so replicas are placed automatically; "+
			"set nodeList"))
	}
	if c.XFSCommands != "" && fs != "xfs" {
		out = append(out, noEffect("postMountXfsOpts", "the file system is not XFS; set "+FileSystemKey+" to xfs"))
	}
	if slices.Contains(c.Layers, v1.LayerTypeDrbd) {
		return out
	}
	for _, key := range slices.Sorted(maps.Keys(c.Props)) {
		if strings.HasPrefix(key, drbdPrefix) {
			out = append(out, noEffect(key, "the volumes do not use DRBD; add drbd to layerList, or remove it"))
		}
	}
	return out
}

func noEffect(parameter, reason string) string {
	return "parameter " + parameter + " has no effect: " + reason
}

func withoutEffect(parameter, reason string) setter {
	return stringParam(func(c *Class, _ string) { c.ineffective = append(c.ineffective, noEffect(parameter, reason)) })
}

// checkForeign handles a parameter with a prefix that the driver does not know. It belongs to another component, unless
// it looks like a mistyped parameter of the driver.
func (c *Class) checkForeign(known map[string]setter, key string) error {
	prefix, name, _ := strings.Cut(strings.ToLower(key), "/")
	isMistyped := known[name] != nil || slices.ContainsFunc([]string{"linstor", "linbit", "drbd"},
		func(word string) bool { return strings.Contains(prefix, word) })
	switch {
	case name == "encryption" || (isMistyped && strings.Contains(name, "crypt")):
		return fmt.Errorf("unknown prefix, so the volumes would not be encrypted; use %sencryption", driverPrefix)
	case isMistyped:
		c.ineffective = append(c.ineffective, noEffect(key, "its prefix is unknown; use "+
			strings.Join([]string{driverPrefix, propertyPrefix, qosPrefix}, ", ")+" or "+drbdPrefix))
	}
	return nil
}
