package node

import (
	"net/netip"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	keySPDKHost = "StorDriver/RemoteSpdk/ApiHost"
	// ebsPoolName is the name of the storage pool that is created with an EBS target node.
	ebsPoolName = "EBSPool"
	// placeholderPort is never connected to. It is set because clients show a node without a satellite port
	// as offline.
	placeholderPort = 10000
)

// createSPDK creates a node for a remote SPDK target. Initiators connect to the address of its network
// interface.
func createSPDK(tx *model.Tx, r *route.Request, in *v1.Node) ([]v1.ApiCallRc, error) {
	host, err := netip.ParseAddr(in.Props[keySPDKHost])
	if err != nil {
		return nil, apierror.New(v1.FailInvalidProp, "A node of type Remote_Spdk needs the address of its target.").
			Because("property '%s' is missing or is not an IP address", keySPDKHost).
			Fix("Specify the IP address of the host that runs SPDK's HTTP proxy.")
	}
	n := &model.Node{Name: in.Name, UUID: tx.NewUUID(), Type: model.NodeRemoteSPDK}
	if n.Props, _, err = apicall.ModifyProps(prop.Node, nil, in.Props, nil, nil); err != nil {
		return nil, err
	}
	return putSpecialNode(tx, r, n, host.String()), nil
}

// createEBS creates a node and its storage pool for the availability zone of an EBS remote.
func createEBS(tx *model.Tx, r *route.Request, in *v1.NodeCreateEbs) ([]v1.ApiCallRc, error) {
	if err := checkNew(tx.World, in.Name); err != nil {
		return nil, err
	}
	remote, ok := tx.Remotes.Get(in.EbsRemoteName)
	if !ok || remote.Kind != model.RemoteEBS {
		return nil, apierror.New(v1.FailNotFoundRemote, "EBS remote '%s' does not exist.", in.EbsRemoteName).
			Because("field 'ebs_remote_name' has an unknown value").Fix("Create it with 'remote create ebs'.")
	}
	out := putSpecialNode(tx, r, &model.Node{Name: in.Name, UUID: tx.NewUUID(), Type: model.NodeEBSTarget}, "127.0.0.1")
	if _, ok := tx.PoolDefinitions.Get(ebsPoolName); !ok {
		tx.PutPoolDefinition(&model.PoolDefinition{Name: ebsPoolName, UUID: tx.NewUUID()})
	}
	tx.PutPool(&model.Pool{
		Node:  in.Name,
		Name:  ebsPoolName,
		UUID:  tx.NewUUID(),
		Kind:  v1.ProviderKindEbsTarget,
		Props: map[string]string{model.KeyPoolBacking: remote.Name},
	})
	r.AwaitPools = append(r.AwaitPools, [2]string{in.Name, ebsPoolName})
	return out, nil
}

func putSpecialNode(tx *model.Tx, r *route.Request, n *model.Node, address string) []v1.ApiCallRc {
	n.ActiveInterface = "default"
	n.Interfaces = []model.NetInterface{{
		UUID:       tx.NewUUID(),
		Name:       n.ActiveInterface,
		Address:    address,
		Port:       placeholderPort,
		Encryption: "PLAIN",
	}}
	tx.PutNode(n)
	r.AwaitNodes = append(r.AwaitNodes, n.Name)
	return []v1.ApiCallRc{apicall.Created(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}
}
