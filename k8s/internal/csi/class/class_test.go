package class

import (
	"reflect"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
)

func config() Config { return Config{TopologyPrefix: "Aux/topology"} }

// TestParameters checks, for each parameter, that its value ends up in the right field.
func TestParameters(t *testing.T) {
	for _, tt := range []struct {
		key, value string
		field      func(Class) any
		want       any
	}{
		{"autoPlace", "2", func(c Class) any { return *c.Filter.PlaceCount }, v1.FlexInt(2)},
		{"linstor.csi.linbit.com/PlacementCount", "3", func(c Class) any {
			return *c.Filter.PlaceCount
		}, v1.FlexInt(3)},
		{"storagePool", "fast slow", func(c Class) any { return c.Filter.StoragePoolList }, []string{"fast", "slow"}},
		{"resourceGroup", "mine", func(c Class) any { return c.Group }, "mine"},
		{"layerList", "drbd luks storage", func(c Class) any {
			return c.Filter.LayerStack
		}, []string{"DRBD", "LUKS", "STORAGE"}},
		{"layerList", "drbd,storage", func(c Class) any { return c.Layers }, []v1.LayerType{"DRBD", "STORAGE"}},
		{"layerList", "storage", func(c Class) any { return c.Access }, access.Local()},
		{"encryption", "true", func(c Class) any { return c.Filter.LayerStack }, []string{"DRBD", "LUKS", "STORAGE"}},
		{"placementPolicy", "AutoPlace", func(c Class) any { return c.IgnoreTopology }, true},
		{"allowRemoteVolumeAccess", "false", func(c Class) any { return c.Access }, access.Local()},
		{"fsOpts", "-N 1000", func(c Class) any { return c.FSOpts }, "-N 1000"},
		{"mountOpts", "noatime,discard", func(c Class) any { return c.MountOpts }, "noatime,discard"},
		{"replicasOnDifferent", "topology.kubernetes.io/zone Aux/rack=1", func(c Class) any {
			return c.Filter.ReplicasOnDifferent
		}, []string{"Aux/topology/topology.kubernetes.io/zone", "Aux/rack=1"}},
		{"xReplicasOnDifferent", "zone: 2", func(c Class) any {
			return c.Filter.XReplicasOnDifferentMap
		}, map[string]v1.FlexInt{"Aux/topology/zone": 2}},
		{"nodeList", "a b", func(c Class) any { return c.HasManualPlacement() }, true},
		{"DrbdOptions/Net/max-buffers", "36k", func(c Class) any {
			return c.Props["DrbdOptions/Net/max-buffers"]
		}, "36k"},
		{"property.linstor.csi.linbit.com/StorPoolNameDrbdMeta", "meta", func(c Class) any {
			return c.Props["StorPoolNameDrbdMeta"]
		}, "meta"},
		{"qos.linbit.com/rbps", "20Mi", func(c Class) any {
			return c.IOLimits["sys/fs/blkio_throttle_read"]
		}, "20971520"},
		{"nfsSquash", "ROOT_squash", func(c Class) any { return c.NFS.Squash }, "root_squash"},
		{"nfsRecoveryVolumeSize", "100M", func(c Class) any { return c.NFS.RecoveryVolumeKiB }, int64(97657)},
		{"nfsConfigTemplate", "/etc/nfs/mine.tmpl", func(c Class) any {
			return c.NFS.ConfigTemplate
		}, "/etc/nfs/mine.tmpl"},
		{"nfsServiceName", "linstor-csi-nfs", func(c Class) any {
			return c.NFS
		}, NFS{Squash: "no_root_squash", RecoveryVolumeKiB: 300 << 10}},
		{"csi.storage.k8s.io/pvc/name", "data-db-0", func(c Class) any { return c.ClaimName }, "data-db-0"},
		{"other.example/thing", "1", func(c Class) any { return len(c.Props) }, 0},
	} {
		c, err := Parse(config(), map[string]string{tt.key: tt.value})
		if err != nil {
			t.Errorf("%s=%s: %v", tt.key, tt.value, err)
			continue
		}
		if got := tt.field(c); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s=%s: got %v, want %v", tt.key, tt.value, got, tt.want)
		}
	}
}

func TestBadParameters(t *testing.T) {
	for key, value := range map[string]string{
		"replicas": "2", "autoPlace": "two", "placementCount": "0", "layerList": "drbd",
		"layerlist":  "drbd raid storage",
		"encryption": "perhaps", "placementPolicy": "best", "allowRemoteVolumeAccess": "maybe",
		"doNotPlaceWithRegex":  "(",
		"xReplicasOnDifferent": "zone", "qos.linbit.com/speed": "1", "qos.linbit.com/rbps": "fast",
		"nfsSquash": "no; Path = /", "nfsConfigTemplate": "/etc/../proc/1/environ", "nfsRecoveryVolumeSize": "1Mi",
		"postMountXfsOpts": "extsize 2m; open -t /dev/sda", "postmountxfsopts": "extsize 2m\npwrite 0 1",
	} {
		if _, err := Parse(config(), map[string]string{key: value}); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s=%s: got %v; want an error that names the parameter", key, value, err)
		}
	}
}

// TestResourceGroup checks that classes with equal settings share a resource group, and that an existing
// group gains missing settings but keeps its properties.
func TestResourceGroup(t *testing.T) {
	parse := func(params map[string]string) Class {
		c, err := Parse(config(), params)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	two := parse(map[string]string{"autoPlace": "2", "DrbdOptions/Net/protocol": "C"})
	if same := parse(map[string]string{
		"linstor.csi.linbit.com/autoplace": "2",
		"DrbdOptions/Net/protocol":         "C",
		"mountOpts":                        "noatime",
	}); same.Group != two.Group {
		t.Errorf("equal settings got different groups: %s and %s", two.Group, same.Group)
	}
	if other := parse(map[string]string{"autoPlace": "3"}); other.Group == two.Group {
		t.Errorf("different settings share the group %s", other.Group)
	}
	if m, err := two.GroupChanges(two.NewGroup()); m != nil || err != nil {
		t.Errorf("a newly created group needs changes: %+v, %v", m, err)
	}
	existing := v1.ResourceGroup{Name: "given", SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(3))}}
	if m, err := parse(map[string]string{"resourceGroup": "given"}).GroupChanges(existing); m != nil || err != nil {
		t.Errorf("a class that only names its group changes it: %+v, %v", m, err)
	}
	m, err := two.GroupChanges(existing)
	if err != nil || m.OverrideProps["DrbdOptions/Net/protocol"] != "C" || *m.SelectFilter.PlaceCount != 2 {
		t.Errorf("GroupChanges = %+v, %v", m, err)
	}
	existing.Props = map[string]string{"DrbdOptions/Net/protocol": "A"}
	if m, err := two.GroupChanges(existing); err == nil {
		t.Errorf("a conflicting protocol for existing volumes was accepted: %+v", m)
	}
}

// TestContradictions checks that a class is rejected if its parameters contradict each other, so that it
// would get fewer replicas or backups than it requests.
func TestContradictions(t *testing.T) {
	for _, params := range []map[string]string{{
		"autoPlace":      "2",
		"placementCount": "1",
	}, {"autoPlace": "3", "nodeList": "n1 n2"}} {
		if _, err := Parse(config(), params); err == nil || !strings.Contains(err.Error(), "autoPlace") {
			t.Errorf("storage class %v: %v", params, err)
		}
	}
	for _, key := range []string{snapshotPrefix + "s3-bucket", driverPrefix + "type", "type"} {
		if _, err := ParseSnapshotClass(map[string]string{key: "S3"}); err == nil ||
			!strings.Contains(err.Error(), "type") {
			t.Errorf("snapshot class with only %s: %v", key, err)
		}
	}
}
