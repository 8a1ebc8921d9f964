package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// DRBD's disk states.
const (
	upToDate = "UpToDate"
	diskless = "Diskless"
)

// await polls the controller until shown reports true or fails.
func await(ctx context.Context, shown func() (bool, error)) error {
	tick := time.NewTicker(25 * time.Millisecond)
	defer tick.Stop()
	for {
		if ok, err := shown(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return errors.New("the simulated nodes have changed, but the controller does not show the effect")
		case <-tick.C:
		}
	}
}

// awaitNode waits until a node is online and has reported its replicas, or until it is offline and its peers have
// noticed that. It does not wait for a node that has been evicted or removed from the cluster.
func (d *demo) awaitNode(ctx context.Context, name string, online bool) error {
	return await(ctx, func() (bool, error) {
		nodes, err := d.api.Nodes.List(ctx)
		i := slices.IndexFunc(nodes, func(n v1.Node) bool { return n.Name == name })
		if i < 0 || slices.Contains(nodes[i].Flags, "EVICTED") {
			return true, err
		}
		if (nodes[i].ConnectionStatus == "ONLINE") != online {
			return false, nil
		}
		replicas, err := d.api.Resources.View(ctx)
		return !slices.ContainsFunc(replicas, func(r v1.ResourceWithVolumes) bool {
			if diskState(r) == "Unknown" {
				return online && r.NodeName == name
			}
			return !online && isConnectedTo(r, name)
		}), err
	})
}

func isConnectedTo(r v1.ResourceWithVolumes, peer string) bool {
	return r.LayerObject != nil && r.LayerObject.DRBD != nil && r.LayerObject.DRBD.Connections[peer].Connected
}

func (d *demo) awaitPool(ctx context.Context, node string, full bool) error {
	return await(ctx, func() (bool, error) {
		status, err := d.api.Status(ctx)
		return full == slices.ContainsFunc(status.Alerts, func(a v1.Alert) bool {
			isAboutPool := a.Kind == v1.AlertPool || a.Kind == v1.AlertSpace
			return isAboutPool && a.Node == node && a.StoragePool == dataPool
		}), err
	})
}

func (d *demo) awaitSplitBrain(ctx context.Context, resource string) error {
	return await(ctx, func() (bool, error) {
		status, err := d.api.Status(ctx)
		return slices.ContainsFunc(status.Alerts, func(a v1.Alert) bool {
			return a.Kind == v1.AlertStandAlone && (a.Resource == resource || slices.Contains(a.Resources, resource))
		}), err
	})
}

// awaitUse waits until the controller shows whether a replica is in use. Only DRBD reports that promptly.
func (d *demo) awaitUse(ctx context.Context, t target, inUse bool) error {
	if t.node.drbd.Inspect(t.resource, 0).Path == "" {
		return nil
	}
	return d.awaitReplica(ctx, t, func(r v1.ResourceWithVolumes) bool {
		return r.State != nil && r.State.InUse != nil && *r.State.InUse == inUse
	})
}

func (d *demo) awaitReplica(ctx context.Context, t target, shown func(v1.ResourceWithVolumes) bool) error {
	return await(ctx, func() (bool, error) {
		r, err := d.replica(ctx, t)
		return shown(r), err
	})
}

func (d *demo) replica(ctx context.Context, t target) (v1.ResourceWithVolumes, error) {
	found, err := d.api.Resources.View(ctx, client.Filter("nodes", t.node.name), client.Filter("resources", t.resource))
	if err != nil {
		return v1.ResourceWithVolumes{}, err
	}
	if len(found) == 0 {
		return v1.ResourceWithVolumes{}, fmt.Errorf("%s has no replica on %s", t.resource, t.node.name)
	}
	return found[0], nil
}

// device returns the path of the first volume of a replica.
func (d *demo) device(ctx context.Context, t target) (string, error) {
	r, err := d.replica(ctx, t)
	if err != nil {
		return "", err
	}
	if len(r.Volumes) == 0 || r.Volumes[0].DevicePath == "" {
		return "", fmt.Errorf("%s has no device on %s", t.resource, t.node.name)
	}
	return r.Volumes[0].DevicePath, nil
}

func diskState(r v1.ResourceWithVolumes) string {
	if len(r.Volumes) == 0 || r.Volumes[0].State == nil {
		return ""
	}
	return r.Volumes[0].State.DiskState
}
