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
	nfsServer = "linstor-csi-nfs-server"
	// ShareLabel has the name of what serves a shared volume, at its pods.
	ShareLabel = "holdfast.storage/shared-volume"
	// NoDRBDLabel is on the nodes whose satellite has found no usable DRBD.
	NoDRBDLabel = "holdfast.storage/drbd-missing"
)

// TakeServer takes the template of the NFS servers out of a cluster's objects; nil if the cluster
// has none.
func TakeServer(all []*unstructured.Unstructured) (rest []*unstructured.Unstructured, server *unstructured.Unstructured) {
	for _, u := range all {
		if u.GetKind() == "DaemonSet" && u.GetName() == nfsServer {
			server = u
			continue
		}
		rest = append(rest, u)
	}
	return rest, server
}

type object = map[string]any

// Share gives the objects that serve a shared volume: its resource as a volume for one pod, that
// pod, and an address that stays when the pod moves. Nodes are those that reach the resource's data.
func Share(server *unstructured.Unstructured, pv *corev1.PersistentVolume, nodes *corev1.VolumeNodeAffinity) ([]*unstructured.Unstructured, error) {
	resource := handle.Resource(pv.Spec.CSI.VolumeHandle)
	name := share.Name(resource)
	pod, err := serverPod(server, pv.Spec.CSI.VolumeAttributes, resource, name)
	if err != nil {
		return nil, err
	}
	// A volume that is accessible only from its replicas' nodes may have no DRBD, and needs no such rule.
	if pv.Spec.CSI.VolumeAttributes[affinity.PolicyAttribute] != "false" {
		if err := requireDRBD(pod); err != nil {
			return nil, err
		}
	}
	selector := object{ShareLabel: name}
	out := []*unstructured.Unstructured{
		{Object: object{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": object{"accessModes": []any{"ReadWriteOncePod"}, "storageClassName": "", "volumeName": name,
			"resources": object{"requests": object{"storage": "1Mi"}}}}}, // any: the volume is named
		{Object: object{"apiVersion": "v1", "kind": "Service", "spec": object{"selector": selector,
			"ports": []any{object{"name": "nfs", "port": int64(share.Port), "protocol": "TCP", "targetPort": int64(share.Port)}}}}},
		{Object: object{"apiVersion": "apps/v1", "kind": "Deployment", "spec": object{"replicas": int64(1), "strategy": object{"type": "Recreate"},
			"selector": object{"matchLabels": selector}, "template": pod}}},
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

// requireDRBD keeps a pod off the nodes without DRBD, in addition to the node affinity that it has.
func requireDRBD(pod object) error {
	path := []string{"spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms"}
	terms, _, err := unstructured.NestedSlice(pod, path...)
	if err != nil {
		return err
	}
	if len(terms) == 0 {
		terms = []any{object{}}
	}
	for _, term := range terms {
		if term, ok := term.(object); ok {
			term["matchExpressions"] = append(list(term["matchExpressions"]), object{"key": NoDRBDLabel, "operator": "DoesNotExist"})
		}
	}
	return unstructured.SetNestedSlice(pod, terms, path...)
}

// serverVolume is the resource itself as a persistent volume.
func serverVolume(pv *corev1.PersistentVolume, resource, name, namespace string, nodes *corev1.VolumeNodeAffinity) (*unstructured.Unstructured, error) {
	attributes := object{}
	for k, v := range pv.Spec.CSI.VolumeAttributes {
		if k != share.Export {
			attributes[k] = v
		}
	}
	capacity := pv.Spec.Capacity[corev1.ResourceStorage]
	spec := object{"accessModes": []any{"ReadWriteOncePod"}, "capacity": object{"storage": capacity.String()}, "persistentVolumeReclaimPolicy": "Retain", "volumeMode": "Filesystem",
		"claimRef": object{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "namespace": namespace, "name": name},
		"csi":      object{"driver": handle.Driver, "volumeHandle": share.ServerHandle(resource), "fsType": pv.Spec.CSI.FSType, "volumeAttributes": attributes}}
	if nodes != nil {
		converted, err := runtime.DefaultUnstructuredConverter.ToUnstructured(nodes)
		if err != nil {
			return nil, err
		}
		spec["nodeAffinity"] = converted
	}
	return &unstructured.Unstructured{Object: object{"apiVersion": "v1", "kind": "PersistentVolume", "spec": spec}}, nil
}

// serverPod fills the template in for a volume. Users' additions to it stay.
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
	err = add(pod, []string{"spec", "volumes"}, object{"name": "shared", "persistentVolumeClaim": object{"claimName": name}})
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
		for _, a := range [][2]string{{"--squash=", share.Squash}, {"--config-template=", share.ConfigTemplate}} {
			if v := attributes[a[1]]; v != "" {
				args = append(args, a[0]+v)
			}
		}
		c["args"] = args
		err = add(c, []string{"volumeMounts"}, object{"name": "shared", "subPath": share.Data, "mountPath": nfs.DataFolder + resource},
			object{"name": "shared", "subPath": share.State, "mountPath": nfs.StateFolder + resource})
		if err != nil {
			return nil, err
		}
	}
	return pod, unstructured.SetNestedSlice(pod, containers, "spec", "containers")
}

// add puts elements at the end of a list.
func add(to object, path []string, elements ...any) error {
	have, _, err := unstructured.NestedSlice(to, path...)
	if err != nil {
		return err
	}
	return unstructured.SetNestedSlice(to, append(have, elements...), path...)
}
