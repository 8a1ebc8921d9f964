package kubeapi

import (
	"cmp"
	"context"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

type metadata struct {
	Name, UID       string
	Labels          map[string]string
	Annotations     map[string]string
	OwnerReferences []struct{ Kind, Name string }
}

// ConsistencyGroup returns the consistency group from the label of a claim, or "" if it has none.
func (c *Client) ConsistencyGroup(ctx context.Context, namespace, claim string) (string, error) {
	m, err := c.claimMetadata(ctx, namespace, claim)
	return m.Labels[handle.Driver+"/consistency-group"], err
}

// SelectedNode returns the node that the scheduler has chosen for the first pod of a claim. It returns "" for a claim
// that is bound immediately.
func (c *Client) SelectedNode(ctx context.Context, namespace, claim string) (string, error) {
	m, err := c.claimMetadata(ctx, namespace, claim)
	return m.Annotations["volume.kubernetes.io/selected-node"], err
}

func (c *Client) claimMetadata(ctx context.Context, namespace, claim string) (metadata, error) {
	var pvc struct{ Metadata metadata }
	err := fetch(ctx, c.coreRequest().Namespace(namespace).Resource("persistentvolumeclaims").Name(claim), &pvc)
	return pvc.Metadata, err
}

type podVolume struct {
	PersistentVolumeClaim struct {
		ClaimName string
		ReadOnly  bool
	}
}

// Writers returns the sorted names of the workloads that may write to a claim. All pods of one KubeVirt
// virtual machine, including the pods that they own for hot-plugged disks, count as one writer. Every other
// pod is a separate writer.
func (c *Client) Writers(ctx context.Context, namespace, claim string) ([]string, error) {
	var pods struct {
		Items []struct {
			Metadata metadata
			Spec     struct{ Volumes []podVolume }
			Status   struct{ Phase string }
		}
	}
	if err := fetch(ctx, c.coreRequest().Namespace(namespace).Resource("pods"), &pods); err != nil {
		return nil, err
	}
	vmByPod, writers := map[string]string{}, map[string]bool{}
	for _, p := range pods.Items {
		if name := p.Metadata.Labels["vm.kubevirt.io/name"]; name != "" {
			vmByPod["Pod/"+p.Metadata.Name] = "virtual machine " + name
		}
	}
	for _, p := range pods.Items {
		writes := slices.ContainsFunc(p.Spec.Volumes, func(v podVolume) bool {
			return v.PersistentVolumeClaim.ClaimName == claim && !v.PersistentVolumeClaim.ReadOnly
		})
		if !writes || p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed" {
			continue
		}
		writer := vmByPod["Pod/"+p.Metadata.Name]
		for _, owner := range p.Metadata.OwnerReferences {
			writer = cmp.Or(writer, vmByPod[owner.Kind+"/"+owner.Name])
		}
		writers[cmp.Or(writer, "pod "+p.Metadata.Name)] = true
	}
	return slices.Sorted(maps.Keys(writers)), nil
}

// Volume describes a persistent volume: its name, its reclaim policy, and its claim, if any.
type Volume struct{ Name, ReclaimPolicy, Namespace, Claim string }

// Volumes returns the persistent volumes of this driver that have the given volume handle.
func (c *Client) Volumes(ctx context.Context, volumeHandle string) ([]Volume, error) {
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
	err := fetch(ctx, c.coreRequest().Resource("persistentvolumes"), &all)
	var out []Volume
	for _, pv := range all.Items {
		if s := pv.Spec; s.CSI.Driver == handle.Driver && s.CSI.VolumeHandle == volumeHandle {
			out = append(out, Volume{
				Name:          pv.Metadata.Name,
				ReclaimPolicy: s.PersistentVolumeReclaimPolicy,
				Namespace:     s.ClaimRef.Namespace,
				Claim:         s.ClaimRef.Name,
			})
		}
	}
	return out, err
}

// SnapshotClasses returns the parameters of the driver's volume snapshot classes by class name. The result is
// empty if the snapshot CRDs are not installed.
func (c *Client) SnapshotClasses(ctx context.Context) (map[string]map[string]string, error) {
	var all struct {
		Items []struct {
			Metadata   metadata
			Driver     string
			Parameters map[string]string
		}
	}
	if err := fetch(ctx, c.snapshotClassRequest(), &all); err != nil && !apierrors.IsNotFound(err) {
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

// SnapshotSecret returns the data of the secret that the parameters of a volume snapshot class name, or nil
// if they name none.
func (c *Client) SnapshotSecret(ctx context.Context, parameters map[string]string) (map[string]string, error) {
	const key = "csi.storage.k8s.io/snapshotter-secret-"
	if parameters[key+"name"] == "" {
		return nil, nil
	}
	var secret struct{ Data map[string][]byte }
	req := c.coreRequest().Namespace(parameters[key+"namespace"]).Resource("secrets").Name(parameters[key+"name"])
	err := fetch(ctx, req, &secret)
	out := map[string]string{}
	for k, v := range secret.Data {
		out[k] = string(v)
	}
	return out, err
}
