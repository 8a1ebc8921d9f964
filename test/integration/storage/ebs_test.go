package storage_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestEBSInitiatorPool checks that an EBS_INIT pool creates its volumes through an EBS remote, that the
// remote cannot be deleted while it has volumes, and that its secret key never appears on a command line.
func TestEBSInitiatorPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		n := c.AddNode("n1", 1<<20)
		simhost.NewEBS(n.Machine)
		c.StartController()
		c.Register("n1")
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		pool := v1.StoragePool{
			StoragePoolName: "cloud",
			ProviderKind:    v1.ProviderKindEbsInit,
			Props:           map[string]string{"StorDriver/EBS/Remote": "aws"},
		}
		if status, text := c.Call("POST", "/v1/nodes/n1/storage-pools", pool); status < 400 ||
			!strings.Contains(string(text), "aws") {
			t.Errorf("creating a pool without its remote returned %d %s", status, text)
		}
		c.Must("POST", "/v1/remotes/ebs", v1.EbsRemote{
			RemoteName:       "aws",
			AvailabilityZone: "eu-central-1a",
			AccessKey:        "AKIA",
			SecretKey:        "topsecret",
		})
		c.Must("POST", "/v1/nodes/n1/storage-pools", pool)
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "data"}})
		size := int64(3 << 20)
		c.Must("POST", "/v1/resource-definitions/data/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: size}})
		c.Must("POST", "/v1/resource-definitions/data/resources/n1", v1.ResourceCreate{
			LayerList: []v1.LayerType{v1.LayerTypeStorage},
			Resource:  &v1.Resource{Props: map[string]string{"StorPoolName": "cloud"}},
		})
		got := cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources")[0]
		if len(got.Volumes) != 1 || !strings.HasPrefix(got.Volumes[0].DevicePath, "/dev/nvme") ||
			n.Machine.DeviceSize(got.Volumes[0].DevicePath) != 3<<30 {
			t.Errorf("resource = %+v", got)
		}
		if status, _ := c.Call("DELETE", "/v1/remotes?remote_name=aws", nil); status < 400 {
			t.Error("the remote was deleted while it has volumes")
		}
		for _, command := range n.Machine.Commands() {
			if strings.Contains(command.String(), "topsecret") {
				t.Errorf("the secret key appears on a command line: %v", command)
			}
		}
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		c.Must("DELETE", "/v1/nodes/n1/storage-pools/cloud", nil)
		c.Must("DELETE", "/v1/remotes?remote_name=aws", nil)
	})
}

// fakeEBS simulates a single EBS volume as seen by the EBS target node, "zone", and by the EC2 instances that
// attach the volume.
type fakeEBS struct {
	mu               sync.Mutex
	uuid, attachedTo string
	changes          []string
}

func (ebs *fakeEBS) command(node string, c hostio.Cmd) hostio.Result {
	ebs.mu.Lock()
	defer ebs.mu.Unlock()
	switch verb := c.Argv[2]; verb {
	case "version":
		return hostio.Result{Stdout: []byte("EC2 i-0")}
	case "list":
		if ebs.uuid == "" {
			return hostio.Result{Stdout: []byte("[]")}
		}
		location := `"elsewhere":"` + ebs.attachedTo + `"`
		if ebs.attachedTo == node {
			location = `"path":"/dev/nvme1n1"`
		}
		return hostio.Result{
			Stdout: fmt.Appendf(nil, `[{"id":"vol-1","name":"data_00000","gib":1,"uuid":%q,"borrowed":%v,%s}]`,
				ebs.uuid, node != "zone", location),
		}
	case "create":
		ebs.uuid = c.Argv[slices.Index(c.Argv, "--uuid")+1]
	case "attach":
		ebs.attachedTo = node
	case "detach":
		ebs.attachedTo = ""
	case "delete":
		ebs.uuid = ""
	}
	ebs.changes = append(ebs.changes, node+" "+c.Argv[2])
	return hostio.Result{}
}

// TestEBSTarget checks that the volume of an EBS target node can be moved from one EC2 instance to another,
// and that only the target node deletes it.
func TestEBSTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, ebs := clustertest.New(t), &fakeEBS{}
		defer c.Close()
		for _, name := range []string{"zone", "n1", "n2"} {
			c.AddNode(name, 1<<20).Machine.Register("holdfast-satellite",
				func(_ *simhost.Machine, cmd hostio.Cmd) hostio.Result { return ebs.command(name, cmd) })
		}
		c.StartController()
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("POST", "/v1/remotes/ebs", v1.EbsRemote{
			RemoteName:       "aws",
			AvailabilityZone: "eu-central-1a",
			AccessKey:        "AKIA",
			SecretKey:        "topsecret",
		})
		c.Must("POST", "/v1/nodes/ebs", v1.NodeCreateEbs{Name: "zone", EbsRemoteName: "aws"})
		for _, name := range []string{"n1", "n2"} {
			c.Register(name)
			c.Must("POST", "/v1/nodes/"+name+"/storage-pools", v1.StoragePool{
				StoragePoolName: "cloud",
				ProviderKind:    v1.ProviderKindEbsInit,
				Props:           map[string]string{"StorDriver/EBS/Remote": "aws"},
			})
		}
		defineDataResource(c)
		initiator := v1.ResourceCreate{Resource: &v1.Resource{Flags: []string{"EBS_INITIATOR"}}}
		c.Must("POST", dataReplicasPath+"zone", v1.ResourceCreate{})
		c.Must("POST", dataReplicasPath+"n1", initiator)
		expectError(t, c, "POST", dataReplicasPath+"n2", initiator, "attached to node 'n1'")
		expectError(t, c, "DELETE", dataReplicasPath+"zone", nil, "initiators on 'n1'")
		c.Must("DELETE", dataReplicasPath+"n1", nil)
		c.Must("POST", dataReplicasPath+"n2", initiator)
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		synctest.Wait()
		if got, want := strings.Join(ebs.changes, ", "), "zone create, n1 attach, n1 detach, n2 attach, n2 detach, "+
			"zone delete"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}
