package apply

import (
	"cmp"
	"context"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// defaultDisklessPool is created with every node.
const defaultDisklessPool = "DfltDisklessStorPool"

// readCluster returns the current configuration of the cluster.
func readCluster(ctx context.Context, api *client.Client) (Cluster, error) {
	var c Cluster
	var err error
	if c.Props, err = api.Controller.Properties(ctx); err != nil {
		return c, err
	}
	for _, part := range []func(context.Context, *client.Client, *Cluster) error{readNodes, readRemotes, readGroups,
		readResources} {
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
			if p.NodeName == n.Name && !cli.SameName(p.StoragePoolName, defaultDisklessPool) {
				out.StoragePools = append(out.StoragePools, Pool{
					Name:            p.StoragePoolName,
					ProviderKind:    p.ProviderKind,
					Props:           p.Props,
					SharedSpace:     p.SharedSpace,
					ExternalLocking: p.ExternalLocking,
				})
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
		c.S3Remotes = append(c.S3Remotes, S3Remote{
			Name:          r.RemoteName,
			Endpoint:      r.Endpoint,
			Bucket:        r.Bucket,
			Region:        r.Region,
			S3Options:     r.S3Options,
			Encrypted:     len(r.KeyIDs) > 0,
			UsePathStyle:  r.UsePathStyle,
			CACertificate: *cmp.Or(r.CACertificate, new(string)),
			MaxRateKiB:    *cmp.Or(r.MaxRateKiB, new(int32)),
			MaxConcurrent: *cmp.Or(r.MaxConcurrent, new(int32)),
		})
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
		out := Group{Name: g.Name, Description: g.Description, SelectFilter: g.SelectFilter, Props: g.Props,
			PeerSlots: g.PeerSlots}
		for _, v := range volumes {
			out.VolumeGroups = append(out.VolumeGroups,
				VolumeGroup{newVolumeSettings(v.VolumeNumber, v.Flags, v.Props)})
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
	replicas, err := api.Resources.View(ctx)
	if err != nil {
		return err
	}
	placed := map[string]bool{}
	for _, r := range replicas {
		placed[strings.ToUpper(r.Name)] = true
	}
	for _, d := range definitions {
		out := resourceOf(d)
		out.DefinitionsOnly = !placed[strings.ToUpper(d.Name)]
		c.Resources = append(c.Resources, out)
	}
	return nil
}

func resourceOf(d v1.ResourceDefinition) Resource {
	out := Resource{Name: d.Name, ExternalName: d.ExternalName, ResourceGroup: d.ResourceGroupName, Props: d.Props,
		ReplicaCount: d.ReplicaCount}
	for _, l := range d.LayerData {
		out.LayerStack = append(out.LayerStack, string(l.Type))
		if slots, ok := jsonFields(l.Data)["peer_slots"].(float64); ok {
			out.PeerSlots = new(v1.FlexInt(slots))
		}
	}
	for _, v := range d.VolumeDefinitions {
		out.Volumes = append(out.Volumes, Volume{newVolumeSettings(v.VolumeNumber, v.Flags, v.Props), Size(v.SizeKiB)})
	}
	slices.SortFunc(out.Volumes, func(a, b Volume) int { return cmp.Compare(*a.Number, *b.Number) })
	return out
}

func newVolumeSettings(number *int32, flags []string, props map[string]string) VolumeSettings {
	return VolumeSettings{Number: cmp.Or(number, new(int32)), Flags: settableFlags(flags), Props: props}
}
