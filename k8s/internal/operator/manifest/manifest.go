// Package manifest makes the objects of Kubernetes that a storage cluster consists of: the
// same manifests that people install by hand, changed as the cluster's settings say.
//
// Invariant: nothing is read but the embedded files, and nothing is written.
package manifest

import (
	"cmp"
	"fmt"
	"io/fs"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/deploy"
)

// Settings are what all objects have in common.
type Settings struct {
	Namespace string
	// Instance is the cluster's name.
	Instance string
	// Images replaces images by their names, such as holdfast-csi; with a tag after a colon.
	Images   map[string]string
	Operator Operator
	// Snapshots tells that the cluster has the definitions of volume snapshots.
	Snapshots bool
	// SnapshotSecrets are the names of the secrets that the CSI controller may read.
	SnapshotSecrets []string
	// LocalDatabase tells that the controller's database is on the disk of a node, as that of
	// clusters is that were made before it could be in Kubernetes.
	LocalDatabase bool
	// NodeSources are the addresses, as sorted prefixes, from which nodes connect to pods.
	NodeSources []string
	Network     Network
	// OSImage is the operating system of a satellite's node, as its kubelet reports it.
	OSImage string
	// Repository is where all images come from, if it is set.
	Repository string
}

// Operator is how the operator's own pod gets its image; Holdfast's other images come the same way.
type Operator struct {
	// Image is such as registry.example/holdfast-operator:1.2; empty outside a pod.
	Image       string
	PullSecrets []string
}

// ReleaseAnnotation of a workload has the image of the operator that rendered it.
const ReleaseAnnotation = "holdfast.storage/operator-image"

// render builds the named manifests with patches, as kubectl would.
func render(s Settings, files []string, patches []v1.Patch) ([]*unstructured.Unstructured, error) {
	mem := filesys.MakeFsInMemory()
	for _, f := range files {
		data, err := fs.ReadFile(deploy.Files, "base/"+f)
		if err == nil {
			err = mem.WriteFile("/"+f, data)
		}
		if err != nil {
			return nil, fmt.Errorf("read the manifest %s: %w", f, err)
		}
	}
	k := types.Kustomization{Namespace: s.Namespace, Resources: files,
		Labels: []types.Label{{IncludeTemplates: true, Pairs: map[string]string{"app.kubernetes.io/name": "piraeus-datastore"}},
			{Pairs: map[string]string{"app.kubernetes.io/managed-by": "piraeus-operator", "app.kubernetes.io/instance": s.Instance}}}}
	k.APIVersion, k.Kind = types.KustomizationVersion, types.KustomizationKind
	// Pods get this label by the first patch, so that later patches can change it.
	instance := template("Deployment", "any", fmt.Appendf(nil, `{"metadata":{"labels":{"app.kubernetes.io/instance":%q}}}`, s.Instance))
	instance.Target = &v1.Selector{Group: "apps"}
	// Users' JSON patches also expect the workloads to have annotations.
	release := v1.Patch{Target: instance.Target, Patch: fmt.Sprintf(
		`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"any","annotations":{%q:%q}}}`, ReleaseAnnotation, s.Operator.Image)}
	for _, p := range append([]v1.Patch{instance, release}, patches...) {
		k.Patches = append(k.Patches, kustomized(p))
	}
	data, err := yaml.Marshal(k)
	if err == nil {
		err = mem.WriteFile("/kustomization.yaml", data)
	}
	if err != nil {
		return nil, fmt.Errorf("write the kustomization: %w", err)
	}
	all, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(mem, "/")
	if err != nil {
		return nil, fmt.Errorf("apply the patches: %w", err)
	}
	var out []*unstructured.Unstructured
	for _, r := range all.Resources() {
		u := &unstructured.Unstructured{}
		data, err := r.MarshalJSON()
		if err == nil {
			err = u.UnmarshalJSON(data)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", r.CurId(), err)
		}
		adaptPod(u)
		if err := images(s, u); err != nil {
			return nil, err
		}
		out = append(out, u)
	}
	return out, nil
}

func kustomized(p v1.Patch) types.Patch {
	out := types.Patch{Patch: p.Patch, Options: &types.PatchArgs{AllowNameChange: p.Options["allowNameChange"], AllowKindChange: p.Options["allowKindChange"]}}
	if t := p.Target; t != nil {
		out.Target = &types.Selector{AnnotationSelector: t.AnnotationSelector, LabelSelector: t.LabelSelector}
		out.Target.Group, out.Target.Version, out.Target.Kind = t.Group, t.Version, t.Kind
		out.Target.Name, out.Target.Namespace = t.Name, t.Namespace
	}
	return out
}

// images puts the images in that the operator was installed with. Those that a patch has
// set are left: their names are others.
func images(s Settings, u *unstructured.Unstructured) error {
	for _, list := range []string{"containers", "initContainers"} {
		path := []string{"spec", "template", "spec", list}
		all, found, err := unstructured.NestedSlice(u.Object, path...)
		if err != nil {
			return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
		}
		if !found {
			continue
		}
		for _, c := range all {
			if c, ok := c.(map[string]any); ok {
				name := imageFor(c, s.OSImage)
				c["image"] = s.image(name)
				if err := cmp.Or(checkLoader(c, name), foreignLoader(u, c, name)); err != nil {
					return err
				}
			}
		}
		if err := unstructured.SetNestedSlice(u.Object, all, path...); err != nil {
			return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
		}
	}
	if u.GetAPIVersion() != "apps/v1" {
		return nil
	}
	path := []string{"spec", "template", "spec", "imagePullSecrets"}
	if _, patched, err := unstructured.NestedSlice(u.Object, path...); patched || err != nil {
		return err
	}
	for _, name := range s.Operator.PullSecrets {
		if err := add(u.Object, path, object{"name": name}); err != nil {
			return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
		}
	}
	return nil
}

func (s Settings) image(name string) string {
	short, _, _ := strings.Cut(name[strings.LastIndex(name, "/")+1:], ":")
	own, _, _ := strings.Cut(s.Operator.Image, "@") // a digest is that of the operator alone
	if i := strings.LastIndex(own, "holdfast-operator"); i >= 0 && name == short+":dev" && strings.HasPrefix(short, "holdfast-") {
		name = own[:i] + short + strings.TrimPrefix(own[i:], "holdfast-operator")
	}
	if other, ok := s.Images[short]; ok {
		name = other
	}
	if s.Repository != "" {
		name = strings.TrimSuffix(s.Repository, "/") + "/" + name[strings.LastIndex(name, "/")+1:]
	}
	return name
}
