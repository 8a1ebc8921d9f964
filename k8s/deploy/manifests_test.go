package deploy

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/serializer"
	clientgo "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// TestManifests checks that the output of kustomize contains only fields that Kubernetes knows.
func TestManifests(t *testing.T) {
	decoder := serializer.NewCodecFactory(clientgo.Scheme, serializer.EnableStrict).UniversalDeserializer()
	for _, dir := range []string{"base", "snapshots", "operator", "scheduler", "monitoring", "monitoring-with-api-tls",
		"pools", "migration"} {
		all, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
		if err != nil {
			t.Errorf("%s: %v", dir, err)
			continue
		}
		for _, r := range all.Resources() {
			group := r.GetGvk().Group
			if group == "apiextensions.k8s.io" || strings.HasSuffix(group, "coreos.com") {
				continue // not a built-in Kubernetes type
			}
			text, err := r.AsYAML()
			if err == nil {
				_, _, err = decoder.Decode(text, nil, nil)
			}
			if err != nil {
				t.Errorf("%s: %s %s: %v", dir, r.GetKind(), r.GetName(), err)
			}
		}
	}
}
