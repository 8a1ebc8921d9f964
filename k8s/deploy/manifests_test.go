package deploy

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/serializer"
	clientgo "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// TestManifests: what 'kubectl apply -k' gets is made of fields that Kubernetes knows.
func TestManifests(t *testing.T) {
	decoder := serializer.NewCodecFactory(clientgo.Scheme, serializer.EnableStrict).UniversalDeserializer()
	for _, folder := range []string{"base", "snapshots", "operator", "scheduler", "monitoring", "monitoring-with-api-tls", "pools", "migration"} {
		all, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), folder)
		if err != nil {
			t.Errorf("%s: %v", folder, err)
			continue
		}
		for _, r := range all.Resources() {
			group := r.GetGvk().Group
			if group == "apiextensions.k8s.io" || strings.HasSuffix(group, "coreos.com") {
				continue // no types of Kubernetes itself
			}
			text, err := r.AsYAML()
			if err == nil {
				_, _, err = decoder.Decode(text, nil, nil)
			}
			if err != nil {
				t.Errorf("%s: %s %s: %v", folder, r.GetKind(), r.GetName(), err)
			}
		}
	}
}
