package manifest

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/holdfast-storage/holdfast/k8s/internal/affinity"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/nfs"
)

const (
	nfsServerName = "linstor-csi-nfs-server"
	// ShareLabel is set on NFS server pods and holds the name of the objects that export the volume.
	ShareLabel = "holdfast.storage/shared-volume"
	// NoDRBDLabel is set on nodes whose satellite has found no usable DRBD.
	NoDRBDLabel = "holdfast.storage/drbd-missing"
)

// SplitNFSTemplate separates the template of the NFS servers from the other objects of a cluster. server is
// nil if the cluster has no such template.
func SplitNFSTemplate(
	all []*unstructured.Unstructured,
) (rest []*unstructured.Unstructured, server *unstructured.Unstructured) {
	for _, u := range all {
		if u.GetKind() == "DaemonSet" && u.GetName() == nfsServerName {
			server = u
			continue
		}
		rest = append(rest, u)
	}
	return rest, server
}

type object = map[string]any

// RenderShare renders the objects that export a shared volume: a ReadWriteOncePod persistent volume and claim
// for the resource, the server's Deployment, and a Service whose address survives a move of the pod. nodes
// selects the nodes that can reach the resource's data.
func RenderShare(
	server *unstructured.Unstructured, pv *corev1.PersistentVolume, nodes *corev1.VolumeNodeAffinity,
) ([]*unstructured.Unstructured, error) {
	resource := handle.Resource(pv.Spec.CSI.VolumeHandle)
	name := share.Name(resource)
	pod, err := serverPod(server, pv.Spec.CSI.VolumeAttributes, resource, name)
	if err != nil {
		return nil, err
	}
	// A volume without remote access might have no DRBD layer, so its server is not restricted to nodes with
	// DRBD.
	if pv.Spec.CSI.VolumeAttributes[affinity.PolicyAttribute] != "false" {
		if err := requireDRBD(pod); err != nil {
			return nil, err
		}
	}
	selector := object{ShareLabel: name}
	out := []*unstructured.Unstructured{
		{Object: object{
			"apiVersion": "v1",
			"kind":       "PersistentVolumeClaim",
			"spec": object{"accessModes": []any{"ReadWriteOncePod"}, "storageClassName": "", "volumeName": name,
				// The size is arbitrary, because volumeName selects the volume.
				"resources": object{"requests": object{"storage": "1Mi"}}},
		}},
		{Object: object{
			"apiVersion": "v1",
			"kind":       "Service",
			"spec": object{
				"selector": selector,
				"ports": []any{object{
					"name":       "nfs",
					"port":       int64(share.Port),
					"protocol":   "TCP",
					"targetPort": int64(share.Port),
				}},
			},
		}},
		{Object: object{
			"apiVersion": "apps/v1",
			"kind":       "Deployment",
			"spec": object{"replicas": int64(1), "strategy": object{"type": "Recreate"},
				"selector": object{"matchLabels": selector}, "template": pod},
		}},
	}
	volume, err := serverVolume(pv, resource, name, server.GetNamespace(), nodes)
	if err != nil {
		return nil, err
	}
	for _, u := range out {
		u.SetNamespace(server.GetNamespace())
	}
	out = append([]*unstructured.Unstructured{volume}, out...)
	for _, u := range out {
		u.SetName(name)
		u.SetLabels(server.GetLabels())
	}
	return out, nil
}

// requireDRBD extends the node affinity of a pod to exclude nodes without DRBD.
func requireDRBD(pod object) error {
	path := []string{"spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
		"nodeSelectorTerms"}
	terms, _, err := unstructured.NestedSlice(pod, path...)
	if err != nil {
		return err
	}
	if len(terms) == 0 {
		terms = []any{object{}}
	}
	for _, term := range terms {
		if term, ok := term.(object); ok {
			term["matchExpressions"] = append(asList(term["matchExpressions"]), object{
				"key":      NoDRBDLabel,
				"operator": "DoesNotExist",
			})
		}
	}
	return unstructured.SetNestedSlice(pod, terms, path...)
}

// serverVolume returns the persistent volume through which the NFS server mounts the resource.
func serverVolume(
	pv *corev1.PersistentVolume, resource, name, namespace string, nodes *corev1.VolumeNodeAffinity,
) (*unstructured.Unstructured, error) {
	attributes := object{}
	for k, v := range pv.Spec.CSI.VolumeAttributes {
		if k != share.ExportAttribute {
			attributes[k] = v
		}
	}
	capacity := pv.Spec.Capacity[corev1.ResourceStorage]
	spec := object{
		"accessModes":                   []any{"ReadWriteOncePod"},
		"capacity":                      object{"storage": capacity.String()},
		"persistentVolumeReclaimPolicy": "Retain",
		"volumeMode":                    "Filesystem",
		"claimRef": object{
			"apiVersion": "v1",
			"kind":       "PersistentVolumeClaim",
			"namespace":  namespace,
			"name":       name,
		},
		"csi": object{
			"driver":           handle.Driver,
			"volumeHandle":     share.ServerHandle(resource),
			"fsType":           pv.Spec.CSI.FSType,
			"volumeAttributes": attributes,
		},
	}
	if nodes != nil {
		converted, err := runtime.DefaultUnstructuredConverter.ToUnstructured(nodes)
		if err != nil {
			return nil, err
		}
		spec["nodeAffinity"] = converted
	}
	return &unstructured.Unstructured{Object: object{"apiVersion": "v1", "kind": "PersistentVolume", "spec": spec}}, nil
}

// serverPod instantiates the pod template for a volume. It preserves users' additions to the template.
func serverPod(server *unstructured.Unstructured, attributes map[string]string, resource, name string) (object, error) {
	pod, _, err := unstructured.NestedMap(server.Object, "spec", "template")
	if err != nil {
		return nil, err
	}
	labels, _, err := unstructured.NestedStringMap(pod, "metadata", "labels")
	if err != nil {
		return nil, err
	}
	labels = maps.Clone(labels)
	labels[ShareLabel] = name
	if err := unstructured.SetNestedStringMap(pod, labels, "metadata", "labels"); err != nil {
		return nil, err
	}
	err = appendNested(pod, []string{"spec", "volumes"}, object{
		"name":                  "shared",
		"persistentVolumeClaim": object{"claimName": name},
	})
	if err != nil {
		return nil, err
	}
	containers, _, err := unstructured.NestedSlice(pod, "spec", "containers")
	if err != nil {
		return nil, err
	}
	for _, c := range containers {
		c, ok := c.(object)
		if !ok || c["name"] != "nfs-server" {
			continue
		}
		args := []any{"--volume=" + resource}
		for _, a := range [][2]string{{"--squash=", share.SquashAttribute},
			{"--config-template=", share.ConfigTemplateAttribute}} {
			if v := attributes[a[1]]; v != "" {
				args = append(args, a[0]+v)
			}
		}
		c["args"] = args
		err = appendNested(c, []string{"volumeMounts"}, object{
			"name":      "shared",
			"subPath":   share.DataDir,
			"mountPath": nfs.DataDir + resource,
		},
			object{"name": "shared", "subPath": share.StateDir, "mountPath": nfs.StateDir + resource})
		if err != nil {
			return nil, err
		}
	}
	return pod, unstructured.SetNestedSlice(pod, containers, "spec", "containers")
}

// appendNested appends elements to the list at path.
func appendNested(obj object, path []string, elements ...any) error {
	have, _, err := unstructured.NestedSlice(obj, path...)
	if err != nil {
		return err
	}
	return unstructured.SetNestedSlice(obj, append(have, elements...), path...)
}
