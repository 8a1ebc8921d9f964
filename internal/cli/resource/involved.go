package resource

import (
	"context"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/volume"
)

func involved() *cli.Command {
	return &cli.Command{
		Name: "involved", Aliases: []string{"inv"}, Short: "Prints all resources that have a replica on a node.",
		Args: func(s *args.Spec) {
			s.Flag("-i,--inuse", "only resources that are in use on any node")
			s.Flag("-d,--diskless-inuse", "only resources that are in use on a diskless node")
			s.Opt("-m,--min-diskful", "only resources with fewer diskful replicas than this").Range(0, 1<<15)
			cli.DeclareShowProps(s, "-s,--show-props")
			cli.DeclarePastable(s)
			s.Pos("node", "name of the node")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			all, err := api.Resources.View(ctx)
			if err != nil {
				return err
			}
			list := replicasOfResourcesOn(all, c.Args.Str("node"), func(replicas []v1.ResourceWithVolumes) bool {
				return matchesFilters(c, replicas)
			})
			if c.Globals.MachineReadable && c.Globals.OutputV0 {
				return c.PrintJSON([]any{volume.ToLegacy(list)})
			}
			if c.Globals.MachineReadable {
				return c.PrintJSON([]any{list})
			}
			return show(c, list)
		},
	}
}

// replicasOfResourcesOn returns all replicas of the resources that have a replica on node and for which match returns
// true.
func replicasOfResourcesOn(
	all []v1.ResourceWithVolumes, node string, match func([]v1.ResourceWithVolumes) bool,
) []v1.ResourceWithVolumes {
	byName := map[string][]v1.ResourceWithVolumes{}
	onNode := map[string]bool{}
	for _, r := range all {
		key := strings.ToLower(r.Name)
		byName[key] = append(byName[key], r)
		onNode[key] = onNode[key] || cli.SameName(r.NodeName, node)
	}
	out := []v1.ResourceWithVolumes{}
	for _, r := range all {
		if key := strings.ToLower(r.Name); onNode[key] && match(byName[key]) {
			out = append(out, r)
		}
	}
	return out
}

func matchesFilters(c *cli.Call, replicas []v1.ResourceWithVolumes) bool {
	used, disklessUsed, diskful := false, false, int64(0)
	for _, r := range replicas {
		diskless := cli.HasFlag(r.Flags, "DISKLESS")
		used = used || inUse(r)
		disklessUsed = disklessUsed || (inUse(r) && diskless)
		if !diskless {
			diskful++
		}
	}
	switch {
	case c.Args.Bool("inuse") && !used, c.Args.Bool("diskless-inuse") && !disklessUsed:
		return false
	case c.Args.Given("min-diskful") && diskful >= c.Args.Int("min-diskful"):
		return false
	}
	return true
}

func inUse(r v1.ResourceWithVolumes) bool {
	return r.State != nil && r.State.InUse != nil && *r.State.InUse
}
