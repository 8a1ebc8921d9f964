package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
)

const satelliteName = "linstor-satellite"

// RenderSatellite renders the objects of one node's satellite. directories lists the directories of its file pools,
// which are created if they do not exist.
func RenderSatellite(
	s Settings, node string, spec *v1.LinstorSatelliteSpec, directories []string,
) ([]*unstructured.Unstructured, error) {
	nodePatch, err := podPatch("DaemonSet", satelliteName, nodePod(node, directories))
	if err != nil {
		return nil, err
	}
	patches, short := []v1.Patch{nodePatch}, nodename.Short(node)
	if HasUserCertificates(spec.InternalTLS) {
		link := linkTLSPod(satelliteName, "NETCOM", short+"-tls", spec.InternalTLS)
		link.Containers[0].Env = append(link.Containers[0].Env, corev1.EnvVar{
			Name:  "HOLDFAST_NETCOM_TYPE",
			Value: "ssl",
		}, corev1.EnvVar{Name: "HOLDFAST_NETCOM_PORT", Value: "3366"})
		tlsPatch, err := podPatch("DaemonSet", satelliteName, link)
		if err != nil {
			return nil, err
		}
		patches = append(patches, tlsPatch)
	}
	for _, p := range spec.Patches {
		p, err := convertPodPatch(p)
		if err != nil {
			return nil, err
		}
		patches = append(patches, p)
	}
	s.Repository = cmp.Or(spec.Repository, s.Repository)
	all, err := render(s, []string{"satellite.yaml"}, patches)
	if err != nil {
		return nil, err
	}
	watchdog, err := renderWatchdog(s, node, all, spec)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(labelPods(all, NodeLabel, short), labelPods(watchdog, WatchdogNodeLabel, short)); err != nil {
		return nil, err
	}
	all = append(all, watchdog...)
	for _, u := range all {
		u.SetName(u.GetName() + cmp.Or(spec.ResourceNameSuffixSeparator, ".") + short)
	}
	if t := spec.InternalTLS; t != nil && t.CertManager != nil {
		usages := []any{"server auth"}
		if t.TLSHandshakeDaemon {
			usages = append(usages, "client auth")
		}
		all = append(all, certificateRequest(s, t.CertManager, cmp.Or(t.SecretName, short+"-tls"),
			usages, node))
	}
	return all, nil
}

// labelPods makes the DaemonSets of a node select only their own pods.
func labelPods(all []*unstructured.Unstructured, label, node string) error {
	for _, u := range all {
		if u.GetKind() != "DaemonSet" {
			continue
		}
		err := cmp.Or(unstructured.SetNestedField(u.Object, node, "spec", "selector", "matchLabels", label),
			unstructured.SetNestedField(u.Object, node, "spec", "template", "metadata", "labels", label))
		if err != nil {
			return fmt.Errorf("cannot label the pods of node %s: %w", node, err)
		}
	}
	return nil
}

// NodeLabel is set on satellite pods and holds the short name of their node (nodename.Short).
const NodeLabel = "piraeus.io/linstor-satellite-node"

// StorageNodeLabel is "true" on the nodes that have a LinstorSatellite. The node plugins and agents select it, so
// that they run exactly where a satellite does.
const StorageNodeLabel = "holdfast.storage/satellite"

// convertPodPatch converts a patch for the satellite pod that older operators created into a patch for the
// pod template of the DaemonSet.
func convertPodPatch(p v1.Patch) (v1.Patch, error) {
	isLegacyPod := func(kind, name string) bool { return kind == "Pod" && (name == "satellite" || name == "") }
	var mergePatch map[string]any
	if err := yaml.Unmarshal([]byte(p.Patch), &mergePatch); err == nil {
		kind, _, _ := unstructured.NestedString(mergePatch, "kind")
		name, _, _ := unstructured.NestedString(mergePatch, "metadata", "name")
		if !isLegacyPod(kind, name) && (p.Target == nil || !isLegacyPod(p.Target.Kind, p.Target.Name)) {
			return p, nil
		}
		in := map[string]any{}
		for _, k := range []string{"spec", "metadata"} {
			if v, ok := mergePatch[k].(map[string]any); ok {
				delete(v, "name")
				in[k] = v
			}
		}
		data, err := yaml.Marshal(in)
		if err != nil {
			return p, fmt.Errorf("cannot convert a pod patch: %w", err)
		}
		json, err := yaml.YAMLToJSON(data)
		if err != nil {
			return p, fmt.Errorf("cannot convert a pod patch: %w", err)
		}
		return templatePatch("DaemonSet", satelliteName, json), nil
	}
	if p.Target == nil || !isLegacyPod(p.Target.Kind, p.Target.Name) {
		return p, nil
	}
	var operations []map[string]any
	if err := yaml.Unmarshal([]byte(p.Patch), &operations); err != nil {
		return p, fmt.Errorf("a patch is neither a merge patch nor a JSON patch: %w", err)
	}
	for _, s := range operations {
		for _, key := range []string{"path", "from"} {
			if path, ok := s[key].(string); ok && slices.Contains([]string{"spec", "metadata"},
				strings.SplitN(path+"//", "/", 3)[1]) {
				s[key] = "/spec/template" + path
			}
		}
	}
	data, err := yaml.Marshal(operations)
	if err != nil {
		return p, fmt.Errorf("cannot convert a pod patch: %w", err)
	}
	return v1.Patch{Patch: string(data), Target: &v1.Selector{Kind: "DaemonSet", Name: satelliteName}}, nil
}

// nodePod returns the part of a satellite's pod that pins it to a node and mounts the pool directories.
func nodePod(node string, directories []string) podSpec {
	pod := podSpec{
		Affinity: requiredAffinity(
			&corev1.NodeSelector{
				NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchFields: []corev1.NodeSelectorRequirement{
					{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn, Values: []string{node}}}}}}),
		// The operator decides which nodes have satellites.
		Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
	}
	mounts := container{Name: satelliteName}
	create, propagation := corev1.HostPathDirectoryOrCreate, corev1.MountPropagationHostToContainer
	for i, d := range directories {
		name := "pool-" + strconv.Itoa(i)
		pod.Volumes = append(pod.Volumes, corev1.Volume{
			Name:         name,
			VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: d, Type: &create}},
		})
		mounts.VolumeMounts = append(mounts.VolumeMounts, corev1.VolumeMount{
			Name:             name,
			MountPath:        d,
			MountPropagation: &propagation,
		})
	}
	if len(directories) > 0 {
		pod.Containers = []container{mounts}
	}
	return pod
}
