package apply

import (
	"context"
	"fmt"
	"os"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// step is one request that brings the cluster closer to the document.
type step struct {
	summary string
	details []string
	run     action
}

type action func(ctx context.Context, api *client.Client) (*client.Reply, error)

// defaultGroup is the group of resources that specify no group.
const defaultGroup = "DfltRscGrp"

func setController(props map[string]string) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Controller.Modify(ctx, v1.ControllerPropsModify{OverrideProps: props})
	}
}

func createNode(n Node) action {
	out := v1.Node{Name: n.Name, Type: n.Type, Props: n.Props, NetInterfaces: n.NetInterfaces}
	if out.Type == "" {
		out.Type = "SATELLITE"
	}
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Nodes.Create(ctx, out)
	}
}

func setNode(name string, props map[string]string) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Nodes.Modify(ctx, name, v1.NodeModify{OverrideProps: props})
	}
}

func createInterface(node string, i v1.NetInterface) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Nodes.CreateInterface(ctx, node, i)
	}
}

func setInterface(node string, i v1.NetInterface) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Nodes.ModifyInterface(ctx, node, i.Name, i)
	}
}

func createPool(node string, p Pool) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.StoragePools.Create(ctx, node, v1.StoragePool{
			StoragePoolName: p.Name,
			ProviderKind:    p.ProviderKind,
			Props:           p.Props,
			SharedSpace:     p.SharedSpace,
			ExternalLocking: p.ExternalLocking,
		})
	}
}

func setPool(node, name string, props map[string]string) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.StoragePools.Modify(ctx, node, name, v1.StoragePoolDefinitionModify{OverrideProps: props})
	}
}

func (r S3Remote) toAPI() v1.S3Remote {
	key := ""
	if r.Encrypted || r.EncryptionKeyEnv != "" {
		key = os.Getenv(r.EncryptionKeyEnv) + "\n" // the controller rejects a missing key
	}
	return v1.S3Remote{
		EncryptionKey: key,
		S3Options:     r.S3Options,
		RemoteName:    r.Name,
		Endpoint:      r.Endpoint,
		Bucket:        r.Bucket,
		Region:        r.Region,
		UsePathStyle:  r.UsePathStyle,
		CACertificate: &r.CACertificate,
		RemoteLimits:  v1.RemoteLimits{MaxRateKiB: &r.MaxRateKiB, MaxConcurrent: &r.MaxConcurrent},
	}
}

func createRemote(r S3Remote) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		out := r.toAPI()
		out.AccessKey, out.SecretKey = os.Getenv(r.AccessKeyEnv), os.Getenv(r.SecretKeyEnv)
		if hasKeys := out.AccessKey != "" && out.SecretKey != ""; !hasKeys && r.CredentialChain == nil {
			return nil, fmt.Errorf("remote '%s' has no keys; name the environment variables that hold them in "+
				"'access_key_env' and 'secret_key_env', and set both", r.Name)
		}
		return api.Remotes.CreateS3(ctx, out)
	}
}

func setRemote(r S3Remote) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Remotes.ModifyS3(ctx, r.Name, r.toAPI())
	}
}

func createSchedule(s v1.Schedule) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Schedules.Create(ctx, s)
	}
}

func setSchedule(name string, s v1.Schedule) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Schedules.Modify(ctx, name, v1.ScheduleModify{
			FullCron:        s.FullCron,
			IncCron:         s.IncCron,
			KeepLocal:       s.KeepLocal,
			KeepRemote:      s.KeepRemote,
			OnFailure:       s.OnFailure,
			MaxRetries:      s.MaxRetries,
			RestoreTestCron: s.RestoreTestCron,
			RetentionByAge:  s.RetentionByAge,
		})
	}
}

func createGroup(g Group) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.ResourceGroups.Create(ctx, v1.ResourceGroup{Name: g.Name, Description: g.Description,
			SelectFilter: g.SelectFilter, Props: g.Props, PeerSlots: g.PeerSlots})
	}
}

func setGroup(name string, g Group) action {
	change := v1.ResourceGroupModify{OverrideProps: g.Props, SelectFilter: g.SelectFilter, PeerSlots: g.PeerSlots}
	if g.Description != "" {
		change.Description = &g.Description
	}
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.ResourceGroups.Modify(ctx, name, change)
	}
}

func createVolumeGroup(group string, v VolumeSettings) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.ResourceGroups.CreateVolumeGroup(ctx, group,
			v1.VolumeGroup{VolumeNumber: v.Number, Flags: v.Flags, Props: v.Props})
	}
}

func setVolumeGroup(group string, number int32, props map[string]string) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.ResourceGroups.ModifyVolumeGroup(ctx, group, number, v1.VolumeGroupModify{OverrideProps: props})
	}
}

// createResource spawns a resource from its group, which determines the placement of its replicas.
func createResource(r Resource) action {
	group := r.ResourceGroup
	if group == "" {
		group = defaultGroup
	}
	out := v1.ResourceGroupSpawn{ResourceDefinitionName: r.Name, ResourceDefinitionProps: r.Props, Partial: true,
		ResourceDefinitionExternalName: r.ExternalName, PeerSlots: r.PeerSlots}
	if r.LayerStack != nil {
		out.SelectFilter = &v1.AutoSelectFilter{LayerStack: r.LayerStack}
	}
	for _, v := range r.Volumes {
		out.VolumeSizes = append(out.VolumeSizes, int64(v.Size))
	}
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.ResourceGroups.Spawn(ctx, group, out)
	}
}

func createDefinition(r Resource) action {
	d := v1.ResourceDefinition{Name: r.Name, ExternalName: r.ExternalName, ResourceGroupName: r.ResourceGroup,
		Props: r.Props}
	for _, l := range r.LayerStack {
		d.LayerData = append(d.LayerData, v1.ResourceDefinitionLayer{Type: v1.LayerType(strings.ToUpper(l))})
	}
	out := v1.ResourceDefinitionCreate{ResourceDefinition: &d, DRBDPeerSlots: r.PeerSlots}
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.ResourceDefinitions.Create(ctx, out)
	}
}

// placeResource creates the replicas that the resource's own count, or else its group, requires.
func placeResource(r Resource) action {
	filter := &v1.AutoSelectFilter{}
	if r.ReplicaCount > 0 {
		filter.PlaceCount = new(v1.FlexInt(r.ReplicaCount))
	}
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.Resources.Autoplace(ctx, r.Name, v1.AutoPlaceRequest{SelectFilter: filter})
	}
}

func setResource(name string, props map[string]string) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.ResourceDefinitions.Modify(ctx, name, v1.ResourceDefinitionModify{OverrideProps: props})
	}
}

func setReplicaCount(r Resource) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.ResourceDefinitions.Modify(ctx, r.Name, v1.ResourceDefinitionModify{ReplicaCount: &r.ReplicaCount})
	}
}

func createVolume(resource string, v Volume) action {
	out := v1.VolumeDefinition{VolumeNumber: v.Number, SizeKiB: int64(v.Size), Flags: v.Flags, Props: v.Props}
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.VolumeDefinitions.Create(ctx, resource, v1.VolumeDefinitionCreate{VolumeDefinition: &out})
	}
}

func growVolume(resource string, number int32, size Size) action {
	kib := int64(size)
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.VolumeDefinitions.Modify(ctx, resource, number, v1.VolumeDefinitionModify{SizeKiB: &kib})
	}
}

func setVolume(resource string, number int32, props map[string]string) action {
	return func(ctx context.Context, api *client.Client) (*client.Reply, error) {
		return api.VolumeDefinitions.Modify(ctx, resource, number, v1.VolumeDefinitionModify{OverrideProps: props})
	}
}
