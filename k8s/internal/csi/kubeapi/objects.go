package kubeapi

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

type metadata struct {
	Name            string
	Labels          map[string]string
	OwnerReferences []struct{ Kind, Name string }
}

// ConsistencyGroup gives the group that a claim names by its label; empty for none.
func (c *Client) ConsistencyGroup(ctx context.Context, namespace, claim string) (string, error) {
	var pvc struct{ Metadata metadata }
	err := c.get(ctx, &pvc, "api", "v1", "namespaces", namespace, "persistentvolumeclaims", claim)
	return pvc.Metadata.Labels[handle.Driver+"/consistency-group"], err
}

type podVolume struct {
	PersistentVolumeClaim struct {
		ClaimName string
		ReadOnly  bool
	}
}

// Users lists, sorted, who may write to a claim. All pods of one KubeVirt machine, with the pods that
// they own for hot-plugged disks, are one user; any other pod is a user of its own.
func (c *Client) Users(ctx context.Context, namespace, claim string) ([]string, error) {
	var pods struct {
		Items []struct {
			Metadata metadata
			Spec     struct{ Volumes []podVolume }
			Status   struct{ Phase string }
		}
	}
	if err := c.get(ctx, &pods, "api", "v1", "namespaces", namespace, "pods"); err != nil {
		return nil, err
	}
	machines, users := map[string]string{}, map[string]bool{}
	for _, p := range pods.Items {
		if name := p.Metadata.Labels["vm.kubevirt.io/name"]; name != "" {
			machines["Pod/"+p.Metadata.Name] = "virtual machine " + name
		}
	}
	for _, p := range pods.Items {
		uses := slices.ContainsFunc(p.Spec.Volumes, func(v podVolume) bool {
			return v.PersistentVolumeClaim.ClaimName == claim && !v.PersistentVolumeClaim.ReadOnly
		})
		if !uses || p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed" {
			continue
		}
		user := machines["Pod/"+p.Metadata.Name]
		for _, owner := range p.Metadata.OwnerReferences {
			user = cmp.Or(user, machines[owner.Kind+"/"+owner.Name])
		}
		users[cmp.Or(user, "pod "+p.Metadata.Name)] = true
	}
	return slices.Sorted(maps.Keys(users)), nil
}

// Volume is a persistent volume with its reclaim policy, and its claim if it has one.
type Volume struct{ Name, Policy, Namespace, Claim string }

// Volumes lists the persistent volumes that have a handle.
func (c *Client) Volumes(ctx context.Context, volume string) ([]Volume, error) {
	var all struct {
		Items []struct {
			Metadata metadata
			Spec     struct {
				CSI                           struct{ Driver, VolumeHandle string }
				ClaimRef                      struct{ Namespace, Name string }
				PersistentVolumeReclaimPolicy string
			}
		}
	}
	err := c.get(ctx, &all, "api", "v1", "persistentvolumes")
	var out []Volume
	for _, pv := range all.Items {
		if s := pv.Spec; s.CSI.Driver == handle.Driver && s.CSI.VolumeHandle == volume {
			out = append(out, Volume{Name: pv.Metadata.Name, Policy: s.PersistentVolumeReclaimPolicy, Namespace: s.ClaimRef.Namespace, Claim: s.ClaimRef.Name})
		}
	}
	return out, err
}

// SnapshotClasses gives the parameters of the driver's volume snapshot classes by their names.
func (c *Client) SnapshotClasses(ctx context.Context) (map[string]map[string]string, error) {
	var all struct {
		Items []struct {
			Metadata   metadata
			Driver     string
			Parameters map[string]string
		}
	}
	if err := c.get(ctx, &all, "apis", "snapshot.storage.k8s.io", "v1", "volumesnapshotclasses"); err != nil && !errors.Is(err, ErrNotFound) {
		return nil, err
	}
	out := map[string]map[string]string{}
	for _, item := range all.Items {
		if item.Driver == handle.Driver {
			out[item.Metadata.Name] = item.Parameters
		}
	}
	return out, nil
}

// SnapshotSecret gives the secret that the parameters of a volume snapshot class name, if any.
func (c *Client) SnapshotSecret(ctx context.Context, parameters map[string]string) (map[string]string, error) {
	const key = "csi.storage.k8s.io/snapshotter-secret-"
	if parameters[key+"name"] == "" {
		return nil, nil
	}
	var secret struct{ Data map[string][]byte }
	err := c.get(ctx, &secret, "api", "v1", "namespaces", parameters[key+"namespace"], "secrets", parameters[key+"name"])
	out := map[string]string{}
	for k, v := range secret.Data {
		out[k] = string(v)
	}
	return out, err
}
