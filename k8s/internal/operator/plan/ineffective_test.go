package plan

import (
	"fmt"
	"strings"
	"testing"

	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

func TestCheckSettingsEffective(t *testing.T) {
	for _, tt := range []struct{ spec, parameters, want string }{
		{`{apiTLS: {}, csiController: {replicas: 2}}`, `{DrbdOptions/Net/protocol: A, placementPolicy: FollowTopology,
			disklessStoragePool: p, postMountXfsOpts: extsize 2m, csi.storage.k8s.io/fstype: xfs}`, "<nil>"},
		{`{apiTLS: {nfsServerSecretName: a}}`, `{}`, "apiTLS.nfsServerSecretName has no effect"},
		{`{internalTLS: {tlsHandshakeDaemon: true}}`, `{}`, "in a LinstorSatelliteConfiguration"},
		{`{csiNode: {replicas: 2}}`, `{}`, "csiNode.replicas has no effect"},
		{`{externalController: {url: a}, controller: {replicas: 2}}`, `{}`, "the controller is external"},
		{`{}`, `{sizeKiB: "1"}`, "sizeKiB has no effect"},
		{`{}`, `{nfsServiceName: a}`, "nfsServiceName has no effect"},
		{`{}`, `{placementPolicy: Balanced}`, "set replicasOnDifferent"},
		{`{}`, `{placementPolicy: Manual}`, "set nodeList"},
		{`{}`, `{postMountXfsOpts: extsize 2m}`, "not XFS"},
		{`{}`, `{layerList: storage, DrbdOptions/Net/protocol: A}`, "DrbdOptions/Net/protocol has no effect"},
	} {
		spec, class := &v1.LinstorClusterSpec{}, storagev1.StorageClass{Provisioner: handle.Driver}
		if err := yaml.UnmarshalStrict([]byte(tt.spec), spec); err != nil {
			t.Fatal(err)
		}
		if err := yaml.Unmarshal([]byte(tt.parameters), &class.Parameters); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(CheckSettingsEffective(spec, []storagev1.StorageClass{class}))
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s %s: got %s, want %s", tt.spec, tt.parameters, got, tt.want)
		}
	}
}
