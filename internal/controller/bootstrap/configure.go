package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const satellitePort = 3366

var joinToken = regexp.MustCompile(`hfjoin1-[a-z2-7]+`)

func (in *Installer) joinNodes(ctx context.Context) error {
	return in.onHosts(ctx, func(ctx context.Context, h *host) error {
		if err := in.registerNode(ctx, h); err != nil {
			return err
		}
		if h.report.Cluster == "" {
			if err := in.deliverToken(ctx, h); err != nil {
				return err
			}
		}
		if err := in.mountImage(ctx, h); err != nil {
			return err
		}
		if err := in.startDaemon(ctx, h, "holdfast-satellite"); err != nil {
			return err
		}
		return in.awaitOnline(ctx, h)
	})
}

func (in *Installer) registerNode(ctx context.Context, h *host) error {
	node, err := in.api.Nodes.Get(ctx, h.name)
	if i := slices.IndexFunc(node.NetInterfaces, isLocalInterface); i >= 0 && !in.Local {
		// The cluster grows from one host, which the others must be able to reach.
		reachable := node.NetInterfaces[i]
		reachable.Address = h.address
		_, err = in.api.Nodes.ModifyInterface(ctx, h.name, reachable.Name, reachable)
		return err
	}
	if !client.IsNotFound(err) {
		return err
	}
	_, err = in.api.Nodes.Create(ctx, v1.Node{
		Name: h.name, Type: "SATELLITE",
		NetInterfaces: []v1.NetInterface{{
			Name: "default", Address: h.address, IsActive: new(true),
			SatellitePort: new(v1.FlexInt(satellitePort)), SatelliteEncryptionType: "PLAIN",
		}},
	})
	return err
}

// isLocalInterface reports whether an interface is the one that a local installation has created.
func isLocalInterface(i v1.NetInterface) bool {
	return i.Name == "default" && i.Address == localAddress
}

// deliverToken gives the satellite its join token before it starts, so that no other cluster can claim it.
func (in *Installer) deliverToken(ctx context.Context, h *host) error {
	reply, err := in.api.Nodes.JoinToken(ctx, h.name)
	if err != nil {
		return err
	}
	token := joinToken.Find(reply.Raw)
	if token == nil {
		return errors.New("the controller's response contains no join token")
	}
	_, err = in.run(ctx, h, "install -d -m 700 /var/lib/holdfast-satellite; holdfast-satellite join", token)
	return err
}

// awaitOnline waits until the node is online. Unless it is alone, it must support DRBD.
func (in *Installer) awaitOnline(ctx context.Context, h *host) error {
	var node v1.Node
	err := await(ctx, func() (err error) {
		if node, err = in.api.Nodes.Get(ctx, h.name); err != nil || node.ConnectionStatus == string(model.ConnOnline) {
			return err
		}
		// Reconnecting skips the controller's backoff.
		_, err = in.api.Nodes.Reconnect(ctx, h.name)
		return errors.Join(fmt.Errorf("the node is %s; check that %s can reach %s on port %d, "+
			"and look for errors there with %s",
			node.ConnectionStatus, in.first().name, h.address, satellitePort, in.first().logCommand()), err)
	})
	reasons := node.UnsupportedLayers[string(v1.LayerTypeDrbd)]
	h.hasDRBD = len(reasons) == 0
	if err == nil && !h.hasDRBD && !in.Local {
		return fmt.Errorf("DRBD does not work: %s", strings.Join(reasons, " "))
	}
	return err
}

func (in *Installer) createStorage(ctx context.Context) error {
	if err := in.onHosts(ctx, in.createPool); err != nil {
		return err
	}
	if in.Local {
		return in.configureDefaultGroup(ctx)
	}
	_, err := in.api.ResourceGroups.Get(ctx, resourceGroup)
	if client.IsNotFound(err) {
		_, err = in.api.ResourceGroups.Create(ctx, v1.ResourceGroup{
			Name: resourceGroup,
			SelectFilter: &v1.AutoSelectFilter{
				PlaceCount: new(v1.FlexInt(in.groupReplicas())), StoragePool: hostcheck.StoragePool,
			},
		})
	}
	if err != nil {
		return err
	}
	volumeGroups, err := in.api.ResourceGroups.VolumeGroups(ctx, resourceGroup)
	if err == nil && len(volumeGroups) == 0 {
		_, err = in.api.ResourceGroups.CreateVolumeGroup(ctx, resourceGroup, v1.VolumeGroup{})
	}
	return err
}

func (in *Installer) createPool(ctx context.Context, h *host) error {
	if _, err := in.api.StoragePools.Get(ctx, h.name, hostcheck.StoragePool); !client.IsNotFound(err) {
		return err
	}
	if len(h.devices) > 0 {
		_, err := in.api.PhysicalStorage.Create(ctx, h.name, v1.PhysicalStorageCreate{
			ProviderKind: h.poolKind(), PoolName: hostcheck.DevicePool, DevicePaths: h.devices,
			WithStoragePool: &v1.PhysicalStorageStoragePoolCreate{Name: hostcheck.StoragePool},
		})
		return err
	}
	if err := in.prepareFilePool(ctx, h); err != nil {
		return err
	}
	_, err := in.api.StoragePools.Create(ctx, h.name, v1.StoragePool{
		StoragePoolName: hostcheck.StoragePool, ProviderKind: h.poolKind(),
		Props: map[string]string{"StorDriver/StorPoolName": filePoolDir},
	})
	return err
}
