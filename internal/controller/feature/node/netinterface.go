package node

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

func interfaceRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/nodes/{node}/net-interfaces", listInterfaces, route.Spec{
			Name: "Node.Interfaces", Access: authz.Readers, Query: "offset limit",
			Summary: "List the network interfaces of a node.",
		}),
		route.Read("GET /v1/nodes/{node}/net-interfaces/{netinterface}", getInterface, route.Spec{
			Name: "Node.Interface", Access: authz.Readers,
			Summary: "Get a network interface.",
		}),
		route.Write("POST /v1/nodes/{node}/net-interfaces", createInterface, route.Spec{
			Name: "Node.CreateInterface", Access: authz.Administrators, Status: 201,
			Mask:    v1.MaskNetInterface | v1.MaskCreate,
			Summary: "Add a network interface.",
		}),
		route.Write("PUT /v1/nodes/{node}/net-interfaces/{netinterface}", modifyInterface, route.Spec{
			Name: "Node.ModifyInterface", Access: authz.Administrators,
			Mask:    v1.MaskNetInterface | v1.MaskModify,
			Summary: "Change a network interface.",
		}),
		route.Command("DELETE /v1/nodes/{node}/net-interfaces/{netinterface}", removeInterface, route.Spec{
			Name: "Node.DeleteInterface", Access: authz.Administrators,
			Mask:    v1.MaskNetInterface | v1.MaskDelete,
			Summary: "Delete a network interface.",
		}),
	}
}

func listInterfaces(w *model.World, r *route.Request) ([]v1.NetInterface, error) {
	n, err := apicall.FindNode(w, r.Param("node"))
	if err != nil {
		return nil, err
	}
	out := []v1.NetInterface{}
	for _, i := range n.Interfaces {
		out = append(out, render.Interface(n, i))
	}
	return route.Page(r, out), nil
}

func getInterface(w *model.World, r *route.Request) (v1.NetInterface, error) {
	n, err := apicall.FindNode(w, r.Param("node"))
	if err != nil {
		return v1.NetInterface{}, err
	}
	if i, ok := n.Interface(r.Param("netinterface")); ok {
		return render.Interface(n, i), nil
	}
	return v1.NetInterface{}, interfaceNotFound(n.Name, r.Param("netinterface"))
}

func interfaceNotFound(node, i string) *apierror.Error {
	return apicall.NotFound(v1.FailNotFoundNetInterface, describe.InterfaceName(node, i), "Node", node, "NetIf", i)
}

func addInterfaces(tx *model.Tx, n *model.Node, in []v1.NetInterface) error {
	for _, i := range in {
		if i.Name == "" {
			i.Name = "default"
		}
		if _, exists := n.Interface(i.Name); exists {
			return apicall.AlreadyExists(v1.FailExistsNetInterface, describe.InterfaceName(n.Name, i.Name))
		}
		nic, err := mergeInterface(i, model.NetInterface{UUID: tx.NewUUID(), Name: i.Name})
		if err != nil {
			return err
		}
		n.Interfaces = append(n.Interfaces, nic)
		activate := i.IsActive != nil && *i.IsActive
		if nic.Port != 0 && (n.ActiveInterface == "" || activate) {
			n.ActiveInterface = nic.Name
		}
	}
	return nil
}

// mergeInterface validates the fields of a request and applies them to an interface.
func mergeInterface(in v1.NetInterface, out model.NetInterface) (model.NetInterface, error) {
	if f := name.CheckNetInterface(out.Name); f != nil {
		return out, f
	}
	if in.Address != "" || out.Address == "" {
		if f := name.CheckAddress(in.Address); f != nil {
			return out, f
		}
		out.Address = in.Address
	}
	if in.SatelliteEncryptionType != "" {
		out.Encryption = strings.ToUpper(in.SatelliteEncryptionType)
		if out.Encryption != "PLAIN" && out.Encryption != "SSL" {
			return out, apierror.New(v1.FailInvalidEncryptType, "'%s' is not a valid encryption type.",
				in.SatelliteEncryptionType).
				Because("field 'satellite_encryption_type' has an unknown value").Fix("Use PLAIN or SSL.")
		}
	}
	if in.SatellitePort != nil {
		out.Port = int(*in.SatellitePort)
		if out.Port < 1 || out.Port > 65535 {
			return out, apierror.New(v1.FailInvalidNetPort, "%d is not a valid TCP port.", out.Port).
				Because("field 'satellite_port' must be between 1 and 65535").
				Fix("Use 3366 (plain) or 3367 (SSL) unless the satellite is configured differently.")
		}
	}
	switch {
	case out.Encryption != "" && out.Port == 0:
		out.Port = defaultPort(out.Encryption)
	case out.Encryption == "" && out.Port != 0:
		out.Encryption = "PLAIN"
	}
	return out, nil
}

func defaultPort(encryption string) int {
	if encryption == "SSL" {
		return link.PortTLS
	}
	return link.PortPlain
}

func createInterface(tx *model.Tx, r *route.Request, body *v1.NetInterface) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	in := *body
	next := *n
	next.Interfaces = slices.Clone(n.Interfaces)
	active := next.ActiveInterface
	if err := addInterfaces(tx, &next, []v1.NetInterface{in}); err != nil {
		return nil, err
	}
	nic := next.Interfaces[len(next.Interfaces)-1]
	if in.IsActive != nil && *in.IsActive && next.ActiveInterface != nic.Name {
		return nil, notSatelliteConnError(nic.Name)
	}
	if active != "" && (in.IsActive == nil || !*in.IsActive) {
		next.ActiveInterface = active
	}
	tx.PutNode(&next)
	return []v1.ApiCallRc{
		apicall.Created(describe.InterfaceName(n.Name, nic.Name), nic.UUID, "Node", n.Name, "NetIf", nic.Name),
	}, nil
}

func notSatelliteConnError(i string) *apierror.Error {
	return apierror.New(v1.FailInvalidNetPort, "Net interface '%s' cannot be the satellite connection.", i).
		Because("'is_active' requires satellite_port and satellite_encryption_type").
		Fix("Also specify the port and the encryption type.")
}

func modifyInterface(tx *model.Tx, r *route.Request, body *v1.NetInterface) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	old, ok := n.Interface(r.Param("netinterface"))
	if !ok {
		return nil, interfaceNotFound(n.Name, r.Param("netinterface"))
	}
	in := *body
	nic, err := mergeInterface(in, old)
	if err != nil {
		return nil, err
	}
	activate := in.IsActive != nil && *in.IsActive
	if current, ok := n.SatelliteAddress(); ok && nic.Port == 0 && activate {
		// The satellite listens on the same port on all of its interfaces.
		nic.Port, nic.Encryption = current.Port, current.Encryption
	}
	next := *n
	next.Interfaces = slices.Clone(n.Interfaces)
	for i := range next.Interfaces {
		if next.Interfaces[i].Name == old.Name {
			next.Interfaces[i] = nic
		}
	}
	if activate {
		if nic.Port == 0 {
			return nil, notSatelliteConnError(nic.Name)
		}
		next.ActiveInterface = nic.Name
	}
	tx.PutNode(&next)
	return []v1.ApiCallRc{
		apicall.Modified(describe.InterfaceName(n.Name, nic.Name), nic.UUID, "Node", n.Name, "NetIf", nic.Name),
	}, nil
}

func removeInterface(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	old, ok := n.Interface(r.Param("netinterface"))
	if !ok {
		return []v1.ApiCallRc{
			apicall.NothingToDelete(describe.InterfaceName(n.Name, r.Param("netinterface")), "Node", n.Name),
		}, nil
	}
	if p := n.Props["PrefNic"]; strings.EqualFold(p, old.Name) {
		return nil, apierror.New(v1.FailInUse, "Net interface '%s' of node '%s' is in use.", old.Name, n.Name).
			Because("the node's property PrefNic refers to it").Fix("Change or delete the property first.")
	}
	if path := pathOver(tx.World, n.Name, old.Name); path != "" {
		return nil, apierror.New(v1.FailInUse, "Net interface '%s' of node '%s' is in use.", old.Name, n.Name).
			Because("a path of DRBD uses it, whose traffic would move to another network").
			Fix("Delete that path first: %s", path)
	}
	next := *n
	next.Interfaces = slices.DeleteFunc(slices.Clone(n.Interfaces), func(i model.NetInterface) bool {
		return i.Name == old.Name
	})
	out := []v1.ApiCallRc{
		apicall.Deleted(describe.InterfaceName(n.Name, old.Name), old.UUID, "Node", n.Name, "NetIf", old.Name),
	}
	if strings.EqualFold(n.ActiveInterface, old.Name) {
		next.ActiveInterface = ""
		for _, i := range next.Interfaces {
			if i.Port != 0 {
				next.ActiveInterface = i.Name
				break
			}
		}
		if next.ActiveInterface == "" && n.Type.HasSatellite() {
			out = append(out, v1.ApiCallRc{RetCode: v1.WarnNoSatelliteConnectionDefined,
				Message:    "Node '" + n.Name + "' no longer has a satellite connection.",
				Correction: "Create a connection with 'node interface create --active'."})
		}
	}
	tx.PutNode(&next)
	return out, nil
}

// pathOver returns the command that deletes a path that uses a net interface, or "" if there is none.
func pathOver(w *model.World, node, nic string) string {
	find := func(props map[string]string) (path string, found bool) {
		for key, value := range props {
			parts := strings.Split(key, "/")
			isPath := len(parts) == 3 && parts[0] == "Paths"
			if isPath && model.Key(parts[2], value) == model.Key(node, nic) {
				return parts[1], true
			}
		}
		return "", false
	}
	for c := range w.NodeConns.All {
		if path, found := find(c.Props); found {
			return strings.Join([]string{"node-connection path delete", c.A, c.B, path}, " ")
		}
	}
	for c := range w.ResourceConns.All {
		if path, found := find(c.Props); found {
			return strings.Join([]string{"resource-connection path delete", c.A, c.B, c.Definition, path}, " ")
		}
	}
	return ""
}
