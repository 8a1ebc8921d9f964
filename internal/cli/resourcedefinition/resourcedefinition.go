// Package resourcedefinition implements the commands that manage resource definitions.
package resourcedefinition

import (
	"context"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/resource"
)

// Command returns the resource-definition command.
func Command() *cli.Command {
	return &cli.Command{
		Name:    "resource-definition",
		Aliases: []string{"rd"},
		Short:   "Manages resource definitions.",
		Sub: []*cli.Command{create(), autoPlace(), modify(), remove(), truncate(), clone(), waitSync(), list(),
			listProperties(), setProperty(), drbdOptions()},
	}
}

func create() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Creates a resource definition.",
		Args: func(s *args.Spec) {
			s.Opt("-p,--port", "preferred DRBD port").Range(1, 65535)
			s.Opt("-e,--external-name", "external name, from which a valid resource name is derived")
			s.Opt("-l,--layer-list", "layers from top to bottom, such as drbd,luks,storage")
			s.Opt("--peer-slots", "number of peer slots in the DRBD metadata").Range(1, 31)
			s.Opt("--resource-group", "resource group of the definition")
			s.Pos("name", "name of the new definition").Optional()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			if c.Args.Str("name") == "" && c.Args.Str("external-name") == "" {
				return cli.Usagef("%s resource-definition create: error: the name or --external-name is required",
					c.Prog())
			}
			layers, err := c.ParseLayers("layer-list")
			if err != nil {
				return err
			}
			d := &v1.ResourceDefinition{
				Name:              c.Args.Str("name"),
				ExternalName:      c.Args.Str("external-name"),
				ResourceGroupName: c.Args.Str("resource-group"),
			}
			for _, l := range layers {
				d.LayerData = append(d.LayerData, v1.ResourceDefinitionLayer{Type: l})
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceDefinitions.Create(ctx, v1.ResourceDefinitionCreate{
				ResourceDefinition: d, DRBDPort: c.Args.Int32("port"), DRBDPeerSlots: cli.FlexInt(c, "peer-slots"),
			}, c.Opts()...))
		},
	}
}

func autoPlace() *cli.Command {
	return &cli.Command{
		Name: "auto-place", Aliases: []string{"ap"}, Short: "Places replicas on the most suitable nodes.",
		Args: func(s *args.Spec) {
			cli.DeclareSelectOptions(s, "--place-count", "-l,--layer-list", "--providers,-p")
			s.Flag("--nvme-initiator", "place NVMe initiators")
			s.Flag("--drbd-diskless", "place diskless DRBD replicas")
			s.Pos("resource_definition_name", "name of the definition")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			filter, err := c.SelectFilter("place-count")
			if err != nil {
				return err
			}
			return resource.AutoPlace(ctx, c, c.Args.Str("resource_definition_name"), filter)
		},
	}
}

func modify() *cli.Command {
	return &cli.Command{
		Name: "modify", Aliases: []string{"m"}, Short: "Changes a resource definition.",
		Args: func(s *args.Spec) {
			s.Opt("--peer-slots", "number of peer slots in the DRBD metadata of new replicas").Range(1, 31)
			s.Opt("-p,--port", "preferred DRBD port").Range(1, 65535)
			s.Opt("--resource-group", "resource group to move to")
			s.Opt("--replica-count", "number of diskful replicas; 0 follows the resource group").Range(0, 32)
			s.Pos("name", "name of the definition")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceDefinitions.Modify(ctx, c.Args.Str("name"), v1.ResourceDefinitionModify{
				DRBDPort:      c.Args.Int32("port"),
				DRBDPeerSlots: cli.FlexInt(c, "peer-slots"),
				ReplicaCount:  c.Args.Int32("replica-count"),
				ResourceGroup: c.Args.Str("resource-group"),
			}, c.Opts()...))
		},
	}
}

func remove() *cli.Command {
	return &cli.Command{
		Name:    "delete",
		Aliases: []string{"d"},
		Short:   "Removes resource definitions with all their resources and data.",
		Args: func(s *args.Spec) {
			s.Flag("--async", "accepted for compatibility; has no effect").Hide()
			s.Pos("name", "names of the definitions").OneOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ChangeEach(c.Args.List("name"), func(name string) (*client.Reply, error) {
				return api.ResourceDefinitions.Delete(ctx, name, c.Opts()...)
			})
		},
	}
}

func truncate() *cli.Command {
	return &cli.Command{
		Name:  "truncate",
		Short: "Removes all replicas of a resource with their data, but keeps its snapshots.",
		Args: func(s *args.Spec) {
			s.Flag("--delete-empty-resource-definition", "also remove the definition if nothing of it is left")
			s.Pos("name", "name of the definition")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceDefinitions.Truncate(ctx, c.Args.Str("name"),
				c.Opts(client.DeleteEmptyDefinition(c.Args.Bool("delete-empty-resource-definition")))...))
		},
	}
}

func waitSync() *cli.Command {
	return &cli.Command{
		Name: "wait-sync", Aliases: []string{"ws"}, Short: "Waits until all replicas are up to date.",
		Args: func(s *args.Spec) {
			s.Opt("--wait-timeout", "stop waiting after this many seconds").Range(0, 1<<31-1)
			s.Pos("resource_name", "name of the definition")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			name := c.Args.Str("resource_name")
			done, err := poll(c, func() (bool, error) {
				st, err := api.ResourceDefinitions.SyncStatus(ctx, name)
				if err != nil || st.SyncedOnAll {
					return st.SyncedOnAll, err
				}
				return false, checkNoDifferences(ctx, api, name)
			})
			if err != nil {
				return err
			}
			if !done {
				return cli.Exitf(cli.ExitTimeout, "Error: Timeout while waiting for resource '%s' to be in sync", name)
			}
			// The API reports a resource without active replicas as synced.
			replicas, err := api.Resources.List(ctx, name)
			if err == nil && len(replicas) == 0 {
				return cli.Exitf(cli.ExitIllegalState, "Error: Resource '%s' has no replicas. Create them with "+
					"'holdfast resource-definition auto-place %[1]s'.", name)
			}
			if err == nil && !slices.ContainsFunc(replicas, hasActiveDisk) {
				return cli.Exitf(cli.ExitIllegalState, "Error: Resource '%s' has no active diskful replica. Activate "+
					"one with 'holdfast resource activate NODE %[1]s'.", name)
			}
			return err
		},
	}
}

// checkNoDifferences returns an error if waiting is pointless because the replicas need a repair.
func checkNoDifferences(ctx context.Context, api *client.Client, name string) error {
	// A controller that knows no scrubs responds with an error, and the next poll reports any other.
	if s, err := api.Scrubs.Get(ctx, name); err == nil && s.ReplicasDiffer && s.Running == nil {
		return cli.Exitf(cli.ExitIllegalState, "Error: The replicas of resource '%s' differ, and no resync will "+
			"change that. See 'holdfast scrub status %[1]s'.", name)
	}
	return nil
}

func hasActiveDisk(r v1.Resource) bool {
	return !slices.Contains(r.Flags, "INACTIVE") && !slices.Contains(r.Flags, "DISKLESS")
}

const pollInterval = time.Second

// poll calls check until it reports completion or fails, or until --wait-timeout expires.
func poll(c *cli.Call, check func() (bool, error)) (bool, error) {
	var limit time.Duration
	if c.Args.Given("wait-timeout") {
		limit = time.Duration(c.Args.Int("wait-timeout")) * time.Second
	}
	start := c.Env.Now()
	for {
		done, err := check()
		if done || err != nil {
			return done, err
		}
		if limit > 0 && c.Env.Now().Sub(start) >= limit {
			return false, nil
		}
		c.Env.Sleep(pollInterval)
	}
}

func setProperty() *cli.Command {
	return cli.SetProperty([]cli.Positional{cli.Pos("name", "name of the definition")},
		func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return modifyProps(ctx, c, api, p, "name")
		})
}

func drbdOptions() *cli.Command {
	return cli.DRBDOptions("drbd-options", "opt", []cli.Positional{cli.Pos("resource_name", "name of the definition")},
		cli.AllSections,
		func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return modifyProps(ctx, c, api, p, "resource_name")
		})
}

func modifyProps(
	ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch, nameArg string,
) (*client.Reply, error) {
	return api.ResourceDefinitions.Modify(ctx, c.Args.Str(nameArg), v1.ResourceDefinitionModify{
		OverrideProps: p.Override,
		DeleteProps:   p.Delete,
	}, c.Opts()...)
}

func listProperties() *cli.Command {
	return cli.ListProperties([]cli.Positional{cli.Pos("resource_name", "name of the definition")}, true,
		func(ctx context.Context, c *cli.Call) (map[string]string, error) {
			name := c.Args.Str("resource_name")
			list, _, err := cli.Read(c, func(api *client.Client, o ...client.Option) ([]v1.ResourceDefinition, error) {
				return api.ResourceDefinitions.List(ctx, append(o, client.Filter("resource_definitions", name))...)
			})
			if err != nil {
				return nil, err
			}
			d, err := cli.FindByName(list, "Resource definition", name, func(d v1.ResourceDefinition) string {
				return d.Name
			})
			return d.Props, err
		})
}
