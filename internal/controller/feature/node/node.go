package node

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func routes() []route.Route {
	return slices.Concat([]route.Route{
		route.Read("GET /v1/nodes", list, route.Spec{
			Access: authz.Readers, Query: "nodes props offset limit",
			Summary: "List nodes.",
		}),
		route.Read("GET /v1/nodes/{node}", get, route.Spec{
			Name: "Node.Get", Access: authz.Readers,
			Summary: "Get a node.",
		}),
		route.Write("POST /v1/nodes", create, route.Spec{
			Name: "Node.Create", Access: authz.Administrators, Status: 201, Mask: v1.MaskNode | v1.MaskCreate,
			Summary: "Add a node.",
		}),
		route.Write("POST /v1/nodes/ebs", createEBS, route.Spec{
			Name: "Node.CreateEbs", Access: authz.Administrators, Status: 201, Mask: v1.MaskNode | v1.MaskCreate,
			Summary: "Add a node that stands for Amazon EBS in one availability zone.",
		}),
		route.Write("PUT /v1/nodes/{node}", modify, route.Spec{
			Name: "Node.Modify", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify,
			Summary: "Change the type or the properties of a node.",
		}),
		route.Command("DELETE /v1/nodes/{node}", remove, route.Spec{
			Name: "Node.Delete", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskDelete,
			Summary: "Delete a node.",
		}),
		route.Command("DELETE /v1/nodes/{node}/lost", removeLost, route.Spec{
			Name: "Node.Lost", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskDelete, NoWait: true,
			Summary: "Remove a node that will not return, with its replicas.",
		}),
		route.Write("PUT /v1/nodes/{node}/restore", restore, route.Spec{
			Name: "Node.Restore", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify,
			Summary: "Return an evicted or evacuated node to service.",
		}),
		route.Write("PUT /v1/nodes/{node}/evacuate", evacuate, route.Spec{
			Name: "Node.Evacuate", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify,
			Summary: "Move all replicas off a node.",
		}),
		route.Write("PUT /v1/nodes/{node}/adopt", adopt, route.Spec{
			Name: "Node.Adopt", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify,
			Summary: "Accept a replaced or reinstalled host as an existing node.",
		}),
		route.Command("PUT /v1/nodes/{node}/evict", evict, route.Spec{
			Name: "Node.Evict", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify, NoWait: true,
			Summary: "Evict an offline node, so that its replicas are replaced.",
		}),
		route.Command("PUT /v1/nodes/{node}/revoke", revoke, route.Spec{
			Name: "Node.Revoke", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify, NoWait: true,
			Summary: "Disconnect a node and reject its key permanently.",
		}),
		route.Read("GET /v1/nodes/properties/info", route.PropertyInfoReader(prop.Node), route.Spec{
			Name: "Node.PropertiesInfo", Access: authz.Readers,
			Summary: "Describe the properties of nodes.",
		}),
	}, interfaceRoutes())
}

func list(w *model.World, r *route.Request) ([]v1.Node, error) {
	filter := route.NameFilter(r, "nodes")
	out := []v1.Node{}
	for n := range w.Nodes.All {
		if filter.Has(n.Name) && route.HasProps(r, render.NodeProps(n)) {
			out = append(out, render.Node(w, n))
		}
	}
	return route.Page(r, out), nil
}

func get(w *model.World, r *route.Request) (v1.Node, error) {
	n, err := apicall.FindNode(w, r.Param("node"))
	if err != nil {
		return v1.Node{}, err
	}
	return render.Node(w, n), nil
}

func parseNodeType(s string) (model.NodeType, error) {
	switch t := model.NodeType(strings.ToUpper(s)); t {
	case model.NodeController, model.NodeSatellite, model.NodeCombined, model.NodeAuxiliary:
		return t, nil
	case "":
		return model.NodeSatellite, nil
	case "REMOTE_SPDK", "EBS_TARGET", "EBS_INIT":
		return "", apierror.New(v1.FailInvalidNodeType, "Cannot set the node type to '%s'.", s).
			Because("field 'type' names a special node").
			Fix("Use 'node create-remote-spdk-target' or 'node create-ebs-target'.")
	}
	return "", apierror.New(v1.FailInvalidNodeType, "'%s' is not a valid node type.", s).
		Because("field 'type' has an unknown value").Fix("Use Satellite, Combined, Controller or Auxiliary.")
}

func checkNew(w *model.World, node string) error {
	if f := name.CheckNode(node); f != nil {
		return f
	}
	if _, ok := w.Nodes.Get(node); ok {
		return apicall.AlreadyExists(v1.FailExistsNode, describe.NodeName(node)).Ref("Node", node)
	}
	return nil
}

func create(tx *model.Tx, r *route.Request, in *v1.Node) ([]v1.ApiCallRc, error) {
	if err := checkNew(tx.World, in.Name); err != nil {
		return nil, err
	}
	if strings.EqualFold(in.Type, string(model.NodeRemoteSPDK)) {
		return createSPDK(tx, r, in)
	}
	t, err := parseNodeType(in.Type)
	if err != nil {
		return nil, err
	}
	n := &model.Node{Name: in.Name, UUID: tx.NewUUID(), Type: t}
	if err := addInterfaces(tx, n, in.NetInterfaces); err != nil {
		return nil, err
	}
	if t.HasSatellite() && n.ActiveInterface == "" {
		return nil, apierror.New(v1.FailNoSatelliteConnectionDefined, "No satellite connection for node '%s'.",
			in.Name).
			Because("field 'net_interfaces' has no entry with satellite_port and satellite_encryption_type").
			Fix("Specify the address, the port (3366) and the encryption type (PLAIN) of the satellite.")
	}
	if err := checkDuplicateSatellite(tx.World, n); err != nil {
		return nil, err
	}
	if n.Props, _, err = apicall.ModifyProps(prop.Node, nil, in.Props, nil, nil); err != nil {
		return nil, err
	}
	tx.PutNode(n)
	out := []v1.ApiCallRc{apicall.Created(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}
	if t.HasSatellite() {
		EnsureDisklessPool(tx, n.Name)
		r.AwaitNodes = append(r.AwaitNodes, n.Name)
	}
	return out, nil
}

// EnsureDisklessPool creates the default diskless storage pool on a node if it is missing.
func EnsureDisklessPool(tx *model.Tx, n string) {
	if _, ok := tx.Pools.Get(n, model.DefaultDisklessPool); !ok {
		tx.PutPool(&model.Pool{
			Node: n,
			Name: model.DefaultDisklessPool,
			UUID: tx.NewUUID(),
			Kind: v1.ProviderKindDiskless,
		})
	}
}

func modify(tx *model.Tx, r *route.Request, in *v1.NodeModify) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	next := *n
	if n.Type.IsSpecial() && in.NodeType != "" {
		return nil, apierror.New(v1.FailInvalidNodeType, "The type of node '%s' cannot be changed.", n.Name).
			Because("field 'node_type': the node represents a storage service").Fix("Omit the field.")
	}
	if in.NodeType != "" {
		if next.Type, err = parseNodeType(in.NodeType); err != nil {
			return nil, err
		}
	}
	if next.Type.HasSatellite() && !n.Type.HasSatellite() && next.ActiveInterface == "" {
		return nil, apierror.New(v1.FailNoSatelliteConnectionDefined, "Node '%s' cannot become a %s.",
			n.Name, strings.ToLower(in.NodeType)).
			Because("it has no satellite connection").
			Fix("Set up a connection first with 'node interface modify --active'.")
	}
	props, msgs, err := apicall.ModifyProps(prop.Node, render.NodeProps(n), in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	delete(props, render.KeyActiveInterface)
	if err := checkPrefNic(n, props); err != nil {
		return nil, err
	}
	next.Props = props
	tx.PutNode(&next)
	return append([]v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, msgs...), nil
}

func checkPrefNic(n *model.Node, props map[string]string) error {
	nic, set := props["PrefNic"]
	if !set {
		return nil
	}
	if _, ok := n.Interface(nic); ok {
		return nil
	}
	return apierror.New(v1.FailInvalidProp, "Node '%s' has no net interface '%s'.", n.Name, nic).
		Because("property 'PrefNic' must name an interface of the node").Fix("See 'node interface list %s'.", n.Name)
}
