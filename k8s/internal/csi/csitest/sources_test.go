package csitest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// sampleClass is a storage class with the expected attributes of its volumes.
type sampleClass struct {
	parameters            map[string]string
	diskfulReplicas       int
	replicated, encrypted bool
}

func sampleClasses() map[string]sampleClass {
	return map[string]sampleClass{
		"plain": {parameters: map[string]string{"layerList": "storage", "storagePool": "pool"}, diskfulReplicas: 1},
		"double": {
			parameters:      map[string]string{"autoPlace": "2", "storagePool": "pool"},
			diskfulReplicas: 2,
			replicated:      true,
		},
		"secret": {
			parameters:      map[string]string{"layerList": "storage", "encryption": "true"},
			diskfulReplicas: 1,
			encrypted:       true,
		},
		"secret-pair": {
			parameters:      map[string]string{"autoPlace": "2", "encryption": "true"},
			diskfulReplicas: 2,
			replicated:      true,
			encrypted:       true,
		},
		"by-group": {parameters: map[string]string{"resourceGroup": "encrypted"}, diskfulReplicas: 1, encrypted: true},
	}
}

// createSources creates a volume with data on n1, and returns two content sources: a snapshot of the volume
// and the volume itself.
func (c fixture) createSources(r *csi.CreateVolumeRequest) map[string]*csi.VolumeContentSource {
	c.t.Helper()
	name := c.create(r).GetVolumeId()
	v, err := c.storage.Resources.Volume(c.t.Context(), name, "n1", 0)
	if err == nil {
		err = c.sim.Node("n1").Machine.WriteContent(v.DevicePath, simhost.KeyUserData, name)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	snap, err := c.CreateSnapshot(c.t.Context(), &csi.CreateSnapshotRequest{Name: "of-" + name, SourceVolumeId: name})
	if err != nil {
		c.t.Fatal(err)
	}
	return map[string]*csi.VolumeContentSource{
		"restore": {
			Type: &csi.VolumeContentSource_Snapshot{
				Snapshot: &csi.VolumeContentSource_SnapshotSource{SnapshotId: snap.GetSnapshot().GetSnapshotId()},
			},
		},
		"clone": {
			Type: &csi.VolumeContentSource_Volume{Volume: &csi.VolumeContentSource_VolumeSource{VolumeId: name}},
		},
	}
}

// TestSourceAndTargetClasses restores and clones between all pairs of classes. Each volume must
// satisfy its class and have the data on every replica.
func TestSourceAndTargetClasses(t *testing.T) {
	c := newFixture(t)
	c.sim.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	c.sim.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "encrypted",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(1)), LayerStack: []string{"luks", "storage"}}})
	classes := sampleClasses()
	for _, from := range slices.Sorted(maps.Keys(classes)) {
		for method, source := range c.createSources(newRequest(from, "n1", classes[from].parameters)) {
			for to, class := range classes {
				name := fmt.Sprintf("%s-%s-as-%s", method, from, to)
				t.Run(name, func(t *testing.T) {
					c := c
					c.t = t
					r := newRequest(name, "n1", class.parameters)
					r.VolumeContentSource = source
					c.checkSatisfies(c.create(r), class, from)
				})
			}
		}
	}
}

func TestSourceInAnotherPoolOrFileSystem(t *testing.T) {
	c := newFixture(t)
	for method, source := range c.createSources(newRequest("source", "n1", map[string]string{"autoPlace": "2"})) {
		for want, parameters := range map[string]map[string]string{
			"use a class with storagePool pool": {"storagePool": "fast"},
			"use a class with fstype ext4":      {},
			"parameter nodeList":                {"nodeList": "n4"},
		} {
			r := newRequest(method, "n1", parameters)
			r.VolumeContentSource = source
			if len(parameters) == 0 {
				r.VolumeCapabilities[0].GetMount().FsType = "xfs"
			}
			c.expectCleanRejection(r, want)
		}
	}
}

func TestSourceIsCopiedToThePoolOfTheClass(t *testing.T) {
	c := newFixture(t)
	class := sampleClass{parameters: map[string]string{"autoPlace": "2", "storagePool": "fast"}, diskfulReplicas: 2,
		replicated: true}
	sources := c.createSources(newRequest("source", "n1", sampleClasses()["double"].parameters))
	for _, n := range []string{"n1", "n2", "n3"} {
		c.sim.Node(n).Machine.MakeDir("/pool/fast")
		c.sim.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "fast",
			ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{"StorDriver/StorPoolName": "/pool/fast"}})
	}
	for method, source := range sources {
		r := newRequest(method, "n1", class.parameters)
		r.VolumeContentSource = source
		c.checkSatisfies(c.create(r), class, "source")
		v, err := c.storage.Resources.Volume(t.Context(), method, "n1", 0)
		if err != nil || v.StoragePoolName != "fast" {
			t.Errorf("%s: the volume is in pool %q (%v)", method, v.StoragePoolName, err)
		}
	}
}

func (c fixture) expectCleanRejection(r *csi.CreateVolumeRequest, wantMessage string) {
	c.t.Helper()
	_, err := c.CreateVolume(c.t.Context(), r)
	c.expectError(err, codes.InvalidArgument, wantMessage)
	if _, err := c.storage.ResourceDefinitions.Get(c.t.Context(), r.GetName()); !client.IsNotFound(err) {
		c.t.Errorf("rejected volume %s was left behind: %v", r.GetName(), err)
	}
}

// checkSatisfies checks that a volume satisfies its class and holds data. It inspects the simulated nodes
// rather than the driver's response.
func (c fixture) checkSatisfies(v *csi.Volume, class sampleClass, data string) {
	c.t.Helper()
	nodes := strings.Fields(c.replicaNodes(v.GetVolumeId()))
	if len(nodes) != class.diskfulReplicas || class.replicated != (len(v.GetAccessibleTopology()) == 0) {
		c.t.Fatalf("disks on %v, accessible from %v; want %d disks",
			nodes, v.GetAccessibleTopology(), class.diskfulReplicas)
	}
	for _, n := range nodes {
		volume, err := c.storage.Resources.Volume(c.t.Context(), v.GetVolumeId(), n, 0)
		if err != nil {
			c.t.Fatal(err)
		}
		if class.replicated != strings.HasPrefix(volume.DevicePath, "/dev/drbd") {
			c.t.Errorf("the device on %s is %s", n, volume.DevicePath)
		}
		isLUKS := func(l v1.VolumeLayer) bool { return l.Type == v1.LayerTypeLuks }
		if slices.ContainsFunc(volume.LayerDataList, isLUKS) != class.encrypted {
			c.t.Errorf("the layers on %s are %+v", n, volume.LayerDataList)
		}
		if got := c.sim.Node(n).Machine.ReadContent(volume.DevicePath, simhost.KeyUserData); got != data {
			c.t.Errorf("%s on %s holds %q, want %q", volume.DevicePath, n, got, data)
		}
	}
}

func TestSourceIsCopiedToAnotherNode(t *testing.T) {
	c := newFixture(t)
	class := sampleClasses()["plain"]
	for method, source := range c.createSources(newRequest("source", "n1", class.parameters)) {
		r := newRequest(method, "n3", map[string]string{"layerList": "storage", "nodeList": "n3"})
		r.VolumeContentSource = source
		c.checkSatisfies(c.create(r), class, "source")
		if _, err := c.storage.Resources.Volume(t.Context(), method, "n3", 0); err != nil {
			t.Errorf("%s: %v", method, err)
		}
	}
}
