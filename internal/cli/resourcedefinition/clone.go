package resourcedefinition

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
)

func clone() *cli.Command {
	return &cli.Command{
		Name: "clone", Aliases: []string{"cln"}, Short: "Clones a resource.",
		Args: func(s *args.Spec) {
			s.Opt("-e,--external-name", "external name, from which a valid resource name is derived")
			s.Flag("--no-wait", "do not wait for the clone to complete")
			s.Opt("--wait-timeout", "stop waiting after this many seconds").Range(0, 1<<31-1)
			s.Flag("--use-zfs-clone", "use a ZFS clone, which depends on the source")
			s.Opt("--volume-passphrase", "new passphrases of the volumes").ZeroOrMore().Secret()
			s.Opt("--volume-size", "larger sizes of the volumes; 0 keeps a size; put it after the names").OneOrMore()
			s.Opt("-l,--layer-list", "layers of the clone, from top to bottom")
			s.Opt("--resource-group,--rsc-grp", "resource group of the clone")
			s.Opt("-s,--storage-pool", "storage pool of the clone; the default is the pool of the source")
			s.Opt("--node", "node whose disk is cloned; required if the source has unreplicated disks on several nodes")
			s.Opt("--target-nodes", "nodes of the clone; the default is the nodes of the source").OneOrMore()
			s.Pos("source_resource", "resource to clone")
			s.Pos("clone_name", "name of the clone").Optional()
		},
		Run: runClone,
	}
}

func runClone(ctx context.Context, c *cli.Call) error {
	if c.Args.Str("clone_name") == "" && c.Args.Str("external-name") == "" {
		return cli.Usagef("%s resource-definition clone: error: the clone's name or --external-name is required",
			c.Prog())
	}
	layers, err := c.ParseLayers("layer-list")
	if err != nil {
		return err
	}
	req := v1.ResourceDefinitionCloneRequest{
		Name:              c.Args.Str("clone_name"),
		ExternalName:      c.Args.Str("external-name"),
		UseZfsClone:       c.Args.Bool("use-zfs-clone"),
		LayerList:         layers,
		StoragePool:       c.Args.Str("storage-pool"),
		VolumePassphrases: c.Args.List("volume-passphrase"),
		ResourceGroup:     c.Args.Str("resource-group"),
		TargetNodes:       c.Args.List("target-nodes"),
		Node:              c.Args.Str("node"),
	}
	if req.VolumeSizes, err = cloneSizes(c.Args.List("volume-size")); err != nil {
		return err
	}
	source := c.Args.Str("source_resource")
	api, err := c.API()
	if err != nil {
		return err
	}
	if c.Globals.DryRun {
		return c.ShowChange(api.ResourceDefinitions.PlanClone(ctx, source, req))
	}
	started, err := api.ResourceDefinitions.Clone(ctx, source, req)
	if err != nil || c.Globals.Curl {
		return err
	}
	if c.Globals.MachineReadable {
		if err := c.PrintJSON([]any{started}); err != nil || c.Args.Bool("no-wait") {
			return err
		}
	} else {
		for _, rc := range started.Messages {
			c.ShowReply(*rc)
		}
	}
	if c.Args.Bool("no-wait") {
		return nil
	}
	var messages []v1.ApiCallRc
	for _, rc := range started.Messages {
		messages = append(messages, *rc)
	}
	if isCopy, err := operation.AwaitCopy(ctx, c, messages); isCopy {
		return err
	}
	return awaitClone(c, func() (string, error) {
		st, err := api.ResourceDefinitions.CloneStatus(ctx, source, started.CloneName)
		return st.Status, err
	})
}

func awaitClone(c *cli.Call, getStatus func() (string, error)) error {
	printStatus := func(text string) {
		if !c.Globals.MachineReadable {
			c.Printf("%s\n", text)
		}
	}
	printStatus("Waiting for cloning to complete...")
	status := ""
	done, err := poll(c, func() (bool, error) {
		var err error
		status, err = getStatus()
		return status == "COMPLETE" || status == "FAILED", err
	})
	switch {
	case err != nil:
		return err
	case !done:
		return cli.Exitf(cli.ExitTimeout, "Error: Timeout while waiting for the clone; cloning continues")
	case status == "FAILED":
		printStatus("Failed.")
		return &cli.Exit{Code: cli.ExitAPI}
	}
	printStatus("Completed.")
	return nil
}

func cloneSizes(sizes []string) (sizesKiB []int64, err error) {
	sizesKiB = make([]int64, len(sizes))
	for i, size := range sizes {
		if size == "0" {
			continue
		}
		if sizesKiB[i], err = cli.ParseSizeArg(size); err != nil {
			return nil, err
		}
	}
	return sizesKiB, nil
}
