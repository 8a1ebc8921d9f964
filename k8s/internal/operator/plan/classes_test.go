package plan

import (
	"fmt"
	"strings"
	"testing"

	storagev1 "k8s.io/api/storage/v1"

	api "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

func TestStorageClassesNeedCapableNodes(t *testing.T) {
	nodes := []api.Node{
		{
			Name:             "n1",
			ConnectionStatus: "ONLINE",
			ResourceLayers:   []api.LayerType{api.LayerTypeDrbd, api.LayerTypeStorage},
		},
		{Name: "n2", ConnectionStatus: "OFFLINE"},
		{Name: "n3", ConnectionStatus: "ONLINE", ResourceLayers: []api.LayerType{api.LayerTypeStorage},
			UnsupportedLayers: map[string][]string{"DRBD": {"no module"}}},
	}
	for replicas, want := range map[string]string{
		"2": "<nil>",
		"3": "3 replicas, but only 2 nodes support its layers: node n3 does not support DRBD (no module)",
	} {
		classes := []storagev1.StorageClass{{
			Provisioner: handle.Driver,
			Parameters:  map[string]string{"autoPlace": replicas},
		}}
		if got := fmt.Sprint(CheckStorageClasses(classes, nodes, nil, acceptGroup)); !strings.Contains(got, want) {
			t.Errorf("%s replicas: %s, want %q", replicas, got, want)
		}
	}
}

func acceptGroup(class.Class) error { return nil }

func TestStorageClassThatTheControllerRefuses(t *testing.T) {
	classes := []storagev1.StorageClass{
		{Provisioner: handle.Driver, Parameters: map[string]string{"resourceGroup": "g"}},
	}
	refuse := func(c class.Class) error { return fmt.Errorf("group %s is invalid", c.Group) }
	if got := fmt.Sprint(CheckStorageClasses(classes, nil, nil, refuse)); !strings.Contains(got, "group g is invalid") {
		t.Error(got)
	}
}

func TestStorageClassesWithBadParameters(t *testing.T) {
	nodes := []api.Node{{Name: "n1", ConnectionStatus: "OFFLINE"}}
	pools := []api.StoragePool{{StoragePoolName: "fast"}}
	for _, tt := range []struct{ key, value, want string }{
		{"csi.storage.k8s.io/fstype", "xfs", "<nil>"},
		{"csi.storage.k8s.io/fstype", "btrfs", `file system "btrfs" is not supported`},
		{"storagePool", "FAST", "<nil>"},
		{"storagePool", "slow", "no node has the pool slow"},
		{"autoPlace", "two", "parameter autoPlace"},
	} {
		classes := []storagev1.StorageClass{{
			Provisioner: handle.Driver,
			Parameters:  map[string]string{tt.key: tt.value},
		}}
		if got := fmt.Sprint(CheckStorageClasses(classes, nodes, pools, acceptGroup)); !strings.Contains(got, tt.want) {
			t.Errorf("%s=%s: %s, want %q", tt.key, tt.value, got, tt.want)
		}
	}
}
