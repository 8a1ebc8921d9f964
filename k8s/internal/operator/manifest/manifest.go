// Package manifest renders the Kubernetes objects of a storage cluster. It starts from the same manifests
// that users can install by hand, and patches them according to the cluster's settings.
//
// Invariant: the package reads only the embedded files and writes nothing.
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

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/deploy"
)

// Settings holds the inputs that apply to all objects.
type Settings struct {
	Namespace string
	// Instance is the name of the LinstorCluster.
	Instance string
	// Images maps short image names, such as holdfast-csi, to replacement images, including their tags.
	Images   map[string]string
	Operator Operator
	// HasSnapshotCRDs is set if the volume snapshot CRDs are installed.
	HasSnapshotCRDs bool
	// SnapshotSecrets are the names of the secrets that the CSI controller may read.
	SnapshotSecrets []string
	// LocalDatabase is set if the controller's database is on the disk of a node. This applies to clusters
	// that were created before the database could be stored in Kubernetes.
	LocalDatabase bool
	// NodeSources are the addresses, as sorted prefixes, from which nodes connect to pods.
	NodeSources []string
	Network     Network
	// OSImage is the operating system of a satellite's node, as its kubelet reports it.
	OSImage string
	// Repository, if set, is the repository of all images.
	Repository string
}

// Operator describes how the operator's pod gets its image. The other Holdfast images are pulled the same
// way.
type Operator struct {
	// Image is the operator's image, such as registry.example/holdfast-operator:1.2. It is empty outside a
	// pod.
	Image       string
	PullSecrets []string
}

// ReleaseAnnotation is set on each workload and holds the image of the operator that rendered it.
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
			return nil, fmt.Errorf("cannot read manifest %s: %w", f, err)
		}
	}
	k := types.Kustomization{
		Namespace: s.Namespace,
		Resources: files,
		Labels: []types.Label{{
			IncludeTemplates: true,
			Pairs:            map[string]string{"app.kubernetes.io/name": "piraeus-datastore"},
		},
			{Pairs: map[string]string{
				"app.kubernetes.io/managed-by": "piraeus-operator",
				"app.kubernetes.io/instance":   s.Instance,
			}}},
	}
	k.APIVersion, k.Kind = types.KustomizationVersion, types.KustomizationKind
	// The first patch adds this label to the pods, so that later patches can change it.
	instance := templatePatch("Deployment", "any",
		fmt.Appendf(nil, `{"metadata":{"labels":{"app.kubernetes.io/instance":%q}}}`, s.Instance))
	instance.Target = &v1.Selector{Group: "apps"}
	// Besides recording the release, this patch creates the annotations field, which users' JSON patches
	// expect to exist.
	release := v1.Patch{
		Target: instance.Target,
		Patch: fmt.Sprintf(
			`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"any","annotations":{%q:%q}}}`,
			ReleaseAnnotation, s.Operator.Image),
	}
	for _, p := range append([]v1.Patch{instance, release}, patches...) {
		k.Patches = append(k.Patches, toKustomizePatch(p))
	}
	data, err := yaml.Marshal(k)
	if err == nil {
		err = mem.WriteFile("/kustomization.yaml", data)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot write the kustomization: %w", err)
	}
	all, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(mem, "/")
	if err != nil {
		return nil, fmt.Errorf("cannot apply the patches: %w", err)
	}
	var out []*unstructured.Unstructured
	for _, r := range all.Resources() {
		u := &unstructured.Unstructured{}
		data, err := r.MarshalJSON()
		if err == nil {
			err = u.UnmarshalJSON(data)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot decode %s: %w", r.CurId(), err)
		}
		adaptPod(u)
		if err := setImages(s, u); err != nil {
			return nil, err
		}
		out = append(out, u)
	}
	return out, nil
}

func toKustomizePatch(p v1.Patch) types.Patch {
	out := types.Patch{
		Patch: p.Patch,
		Options: &types.PatchArgs{
			AllowNameChange: p.Options["allowNameChange"],
			AllowKindChange: p.Options["allowKindChange"],
		},
	}
	if t := p.Target; t != nil {
		out.Target = &types.Selector{AnnotationSelector: t.AnnotationSelector, LabelSelector: t.LabelSelector}
		out.Target.Group, out.Target.Version, out.Target.Kind = t.Group, t.Version, t.Kind
		out.Target.Name, out.Target.Namespace = t.Name, t.Namespace
	}
	return out
}

// setImages replaces the default images with those that the operator was installed with. Images set by a
// patch have other names and are left unchanged.
func setImages(s Settings, u *unstructured.Unstructured) error {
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
				c["image"] = s.resolveImage(name)
				if err := cmp.Or(checkLoader(c, name), adaptForeignLoader(u, c, name)); err != nil {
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
		if err := appendNested(u.Object, path, object{"name": name}); err != nil {
			return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
		}
	}
	return nil
}

func (s Settings) resolveImage(name string) string {
	short, _, _ := strings.Cut(name[strings.LastIndex(name, "/")+1:], ":")
	operatorImage, _, _ := strings.Cut(s.Operator.Image, "@") // a digest applies only to the operator's image
	if i := strings.LastIndex(operatorImage, "holdfast-operator"); i >= 0 && name == short+":dev" &&
		strings.HasPrefix(short, "holdfast-") {
		name = operatorImage[:i] + short + strings.TrimPrefix(operatorImage[i:], "holdfast-operator")
	}
	if override, ok := s.Images[short]; ok {
		name = override
	}
	if s.Repository != "" {
		name = strings.TrimSuffix(s.Repository, "/") + "/" + name[strings.LastIndex(name, "/")+1:]
	}
	return name
}
