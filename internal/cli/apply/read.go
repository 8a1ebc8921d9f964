package apply

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// read is the cluster as it is.
func read(ctx context.Context, api *client.Client) (Cluster, error) {
	var c Cluster
	var err error
	if c.Props, err = api.Controller.Properties(ctx); err != nil {
		return c, err
	}
	for _, part := range []func(context.Context, *client.Client, *Cluster) error{readNodes, readRemotes, readGroups, readResources} {
		if err := part(ctx, api, &c); err != nil {
			return c, err
		}
	}
	return c, nil
}

func readNodes(ctx context.Context, api *client.Client, c *Cluster) error {
	nodes, err := api.Nodes.List(ctx)
	if err != nil {
		return err
	}
	pools, err := api.StoragePools.View(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		out := Node{Name: n.Name, Type: strings.ToUpper(n.Type), Props: n.Props}
		for _, i := range n.NetInterfaces {
			i.UUID = ""
			out.NetInterfaces = append(out.NetInterfaces, i)
		}
		for _, p := range pools {
			if p.NodeName == n.Name && p.ProviderKind != v1.ProviderKindDiskless {
				out.StoragePools = append(out.StoragePools, Pool{Name: p.StoragePoolName, ProviderKind: p.ProviderKind, Props: p.Props,
					SharedSpace: p.SharedSpace, ExternalLocking: p.ExternalLocking})
			}
		}
		c.Nodes = append(c.Nodes, out)
	}
	return nil
}

func readRemotes(ctx context.Context, api *client.Client, c *Cluster) error {
	remotes, err := api.Remotes.List(ctx)
	if err != nil {
		return err
	}
	for _, r := range remotes.S3Remotes {
		c.S3Remotes = append(c.S3Remotes, S3Remote{Name: r.RemoteName, Endpoint: r.Endpoint, Bucket: r.Bucket, Region: r.Region, UsePathStyle: r.UsePathStyle,
			CACertificate: *cmp.Or(r.CACertificate, new(string)), MaxRateKiB: *cmp.Or(r.MaxRateKiB, new(int32)), MaxConcurrent: *cmp.Or(r.MaxConcurrent, new(int32))})
	}
	schedules, err := api.Schedules.List(ctx)
	c.Schedules = schedules.Data
	return err
}

func readGroups(ctx context.Context, api *client.Client, c *Cluster) error {
	groups, err := api.ResourceGroups.List(ctx)
	if err != nil {
		return err
	}
	for _, g := range groups {
		volumes, err := api.ResourceGroups.VolumeGroups(ctx, g.Name)
		if err != nil {
			return err
		}
		out := Group{Name: g.Name, Description: g.Description, SelectFilter: g.SelectFilter, Props: g.Props}
		for _, v := range volumes {
			out.VolumeGroups = append(out.VolumeGroups, VolumeGroup{Props: v.Props})
		}
		c.ResourceGroups = append(c.ResourceGroups, out)
	}
	return nil
}

func readResources(ctx context.Context, api *client.Client, c *Cluster) error {
	definitions, err := api.ResourceDefinitions.List(ctx, client.Query("with_volume_definitions", "true"))
	if err != nil {
		return err
	}
	for _, d := range definitions {
		out := Resource{Name: d.Name, ResourceGroup: d.ResourceGroupName, Props: d.Props}
		slices.SortFunc(d.VolumeDefinitions, func(a, b v1.VolumeDefinition) int { return int(number(a) - number(b)) })
		for _, v := range d.VolumeDefinitions {
			out.Volumes = append(out.Volumes, Volume{Size: Size(v.SizeKiB), Props: v.Props})
		}
		c.Resources = append(c.Resources, out)
	}
	return nil
}

func number(v v1.VolumeDefinition) int32 {
	if v.VolumeNumber == nil {
		return 0
	}
	return *v.VolumeNumber
}
