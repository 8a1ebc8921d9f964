package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
	"github.com/holdfast-storage/holdfast/internal/cli/volume"
)

func describe() *cli.Command {
	return &cli.Command{
		Name:    "describe",
		Aliases: []string{"dsc"},
		Short:   "Prints nodes with their storage pools, resources and volumes as a tree.",
		Args:    func(s *args.Spec) { s.Pos("name", "name of the node (default: all nodes)").Optional() },
		Run:     runDescribe,
	}
}

func runDescribe(ctx context.Context, c *cli.Call) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	nodes, err := api.Nodes.List(ctx)
	if err != nil {
		return err
	}
	if name := c.Args.Str("name"); name != "" {
		n, err := cli.FindByName(nodes, "Node", name, func(n v1.Node) string { return n.Name })
		if err != nil {
			return err
		}
		nodes = []v1.Node{n}
	}
	pools, err := api.StoragePools.View(ctx)
	if err != nil {
		return err
	}
	resources, err := api.Resources.View(ctx)
	if err != nil {
		return err
	}
	slices.SortFunc(nodes, func(a, b v1.Node) int { return strings.Compare(a.Name, b.Name) })
	trees := []*tree{}
	for _, n := range nodes {
		trees = append(trees, describeNode(n, pools, resources))
	}
	if c.Globals.MachineReadable {
		return c.PrintJSON(trees)
	}
	for i, t := range trees {
		if i > 0 {
			c.Printf("\n")
		}
		t.print(c, treeCharsFor(!c.Globals.NoUTF8), "")
	}
	return nil
}

// describeNode builds the tree of a node with its storage pools, resources and volumes.
func describeNode(n v1.Node, pools []v1.StoragePool, resources []v1.ResourceWithVolumes) *tree {
	root := newTree(n.Name, "node", table.Red)
	byPool := map[string]*tree{}
	for _, p := range pools {
		if cli.SameName(p.NodeName, n.Name) {
			byPool[strings.ToLower(p.StoragePoolName)] = root.add(newTree(p.StoragePoolName, "storage pool",
				table.Pink))
		}
	}
	diskless := newTree("diskless resource", "resources may reside on other nodes", table.Pink)
	for _, r := range resources {
		if cli.SameName(r.NodeName, n.Name) {
			describeResource(r, byPool, diskless)
		}
	}
	if len(diskless.Children) > 0 {
		root.add(diskless)
	}
	return root
}

// defaultDisklessPool is the pool that every node has for diskless replicas.
const defaultDisklessPool = "DfltDisklessStorPool"

func describeResource(r v1.ResourceWithVolumes, byPool map[string]*tree, diskless *tree) {
	resourceTrees := map[*tree]*tree{}
	for _, v := range r.Volumes {
		pool := byPool[strings.ToLower(v.StoragePoolName)]
		if pool == nil || cli.SameName(v.StoragePoolName, defaultDisklessPool) {
			pool = diskless
		}
		if resourceTrees[pool] == nil {
			resourceTrees[pool] = pool.add(newTree(r.Name, "resource", table.Blue))
		}
		text, size := "", int64(0)
		if n := volume.Minor(v); n != "" {
			text = "minor number: " + n
		}
		if v.AllocatedSizeKiB != nil {
			size = *v.AllocatedSizeKiB
		}
		resourceTrees[pool].add(newTree(fmt.Sprintf("volume%d", v.VolumeNumber), text+", size: "+cli.FormatSize(size),
			table.Green))
	}
}
