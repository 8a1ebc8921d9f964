// Package connection implements the endpoints for node connections and resource connections. A connection
// holds the properties of an unordered pair of nodes.
package connection

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Routes returns the connection endpoints.
func Routes() []route.Route {
	return slices.Concat([]route.Route{
		route.Read("GET /v1/node-connections", listNodeConnections, route.Spec{
			Access: authz.Readers, Query: "node_a node_b",
			Summary: "List the settings of pairs of nodes.",
		}),
		route.Write("PUT /v1/node-connections/{node_a}/{node_b}", modifyNodeConnection, route.Spec{
			Name: "Connection.ModifyNodes", Access: authz.Administrators,
			Mask:    v1.MaskNodeConnection | v1.MaskModify,
			Summary: "Change the properties of a pair of nodes.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/resource-connections", listResourceConnections, route.Spec{
			Name: "Connection.Resources", Access: authz.Readers,
			Summary: "List the connections between the replicas of a resource.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/resource-connections/{node_a}/{node_b}",
			getResourceConnection, route.Spec{
				Name: "Connection.Resource", Access: authz.Readers,
				Summary: "Get the connection between two replicas.",
			}),
		route.Write("PUT /v1/resource-definitions/{resource}/resource-connections/{node_a}/{node_b}",
			modifyResourceConnection, route.Spec{
				Name: "Connection.ModifyResource", Access: authz.Tenants,
				Mask:    v1.MaskResourceConnection | v1.MaskModify,
				Summary: "Change the properties of a connection.",
			}),
		route.Read("GET /v1/resource-definitions/{resource}/resource-connections/properties/info",
			route.PropertyInfoReader(prop.ResourceConnection), route.Spec{
				Access:  authz.Readers,
				Summary: "Describe the properties of resource connections.",
			}),
	}, proxyRoutes())
}

// sortedPair looks up two different nodes and returns their names in canonical order.
func sortedPair(w *model.World, first, second string) (a, b string, err error) {
	na, err := apicall.FindNode(w, first)
	if err != nil {
		return "", "", err
	}
	nb, err := apicall.FindNode(w, second)
	if err != nil {
		return "", "", err
	}
	switch {
	case na == nb:
		return "", "", apierror.New(v1.FailInvalidRequest, "A connection needs two different nodes.").
			Because("both nodes are '%s'", na.Name).Fix("Specify a different node.")
	case model.Key(na.Name) > model.Key(nb.Name):
		na, nb = nb, na
	}
	return na.Name, nb.Name, nil
}

// listNodeConnections returns the node pairs that have properties. If the request names both nodes, it
// returns that pair even without properties.
func listNodeConnections(w *model.World, r *route.Request) ([]v1.NodeConnection, error) {
	if r.Query.Get("node_a") != "" && r.Query.Get("node_b") != "" {
		return getNodeConnection(w, r)
	}
	a, b := route.Filter{}, route.Filter{}
	if n := r.Query.Get("node_a"); n != "" {
		a[model.Key(n)] = true
	}
	if n := r.Query.Get("node_b"); n != "" {
		b[model.Key(n)] = true
	}
	out := []v1.NodeConnection{}
	for c := range w.NodeConns.All {
		forward := a.Has(c.A) && b.Has(c.B)
		reverse := a.Has(c.B) && b.Has(c.A)
		if forward || reverse {
			out = append(out, v1.NodeConnection{NodeA: c.A, NodeB: c.B, Props: render.Props(c.Props)})
		}
	}
	return out, nil
}

func getNodeConnection(w *model.World, r *route.Request) ([]v1.NodeConnection, error) {
	a, b, err := sortedPair(w, r.Query.Get("node_a"), r.Query.Get("node_b"))
	if err != nil {
		return nil, err
	}
	out := v1.NodeConnection{NodeA: a, NodeB: b}
	if c, ok := w.NodeConns.Get(a, b); ok {
		out.Props = c.Props
	}
	return []v1.NodeConnection{out}, nil
}

func modifyNodeConnection(tx *model.Tx, r *route.Request, in *v1.NodeConnectionModify) ([]v1.ApiCallRc, error) {
	a, b, err := sortedPair(tx.World, r.Param("node_a"), r.Param("node_b"))
	if err != nil {
		return nil, err
	}
	if err := checkPaths(tx.World, a, b, in.OverrideProps); err != nil {
		return nil, err
	}
	var old map[string]string
	if c, ok := tx.NodeConns.Get(a, b); ok {
		old = c.Props
	}
	props, msgs, err := apicall.ModifyProps(prop.NodeConnection, old, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	if len(props) == 0 {
		tx.DeleteNodeConn(a, b)
	} else {
		tx.PutNodeConn(&model.NodeConnection{A: a, B: b, Props: props})
	}
	if err := netoptions.CheckNodes(tx.Base(), tx.World, a, b); err != nil {
		return nil, err
	}
	done := v1.ApiCallRc{
		RetCode: v1.Modified,
		Message: "Node connection between nodes '" + a + "' and '" + b + "' modified.",
	}
	return append([]v1.ApiCallRc{done}, msgs...), nil
}

func findDefinition(w *model.World, r *route.Request) (*model.Definition, error) {
	n := r.Param("resource")
	if d, ok := w.Definitions.Get(n); ok {
		return d, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(n), "RscDfn", n)
}

func renderResourceConn(c *model.ResourceConnection) v1.ResourceConnection {
	out := v1.ResourceConnection{NodeA: c.A, NodeB: c.B, Props: render.Props(c.Props)}
	if c.Proxy {
		out.Flags = []string{"LOCAL_DRBD_PROXY"}
	}
	return out
}

// listResourceConnections returns every pair of replicas, with or without properties.
func listResourceConnections(w *model.World, r *route.Request) ([]v1.ResourceConnection, error) {
	d, err := findDefinition(w, r)
	if err != nil {
		return nil, err
	}
	var nodes []string
	for res := range w.Resources.Under(d.Name) {
		nodes = append(nodes, res.Node)
	}
	out := []v1.ResourceConnection{}
	for i, a := range nodes {
		for _, b := range nodes[i+1:] {
			if c, ok := w.ResourceConns.Get(d.Name, a, b); ok {
				out = append(out, renderResourceConn(c))
				continue
			}
			out = append(out, v1.ResourceConnection{NodeA: a, NodeB: b})
		}
	}
	return out, nil
}

// getResourceConnection returns a single object, contrary to the API specification, because that is what
// clients expect.
func getResourceConnection(w *model.World, r *route.Request) (v1.ResourceConnection, error) {
	d, err := findDefinition(w, r)
	if err != nil {
		return v1.ResourceConnection{}, err
	}
	a, b, err := sortedPair(w, r.Param("node_a"), r.Param("node_b"))
	if err != nil {
		return v1.ResourceConnection{}, err
	}
	if c, ok := w.ResourceConns.Get(d.Name, a, b); ok {
		return renderResourceConn(c), nil
	}
	return v1.ResourceConnection{NodeA: a, NodeB: b}, nil
}

// findReplicaPair returns the resource definition and the two nodes in a request. Both nodes must have a
// replica.
func findReplicaPair(w *model.World, r *route.Request) (d *model.Definition, a, b string, err error) {
	if d, err = findDefinition(w, r); err != nil {
		return nil, "", "", err
	}
	if a, b, err = sortedPair(w, r.Param("node_a"), r.Param("node_b")); err != nil {
		return nil, "", "", err
	}
	for _, n := range []string{a, b} {
		if _, ok := w.Resources.Get(d.Name, n); !ok {
			return nil, "", "", apicall.NotFound(v1.FailNotFoundResource, describe.ResourceName(d.Name, n), "RscDfn",
				d.Name, "Node", n)
		}
	}
	return d, a, b, nil
}

func modifyResourceConnection(tx *model.Tx, r *route.Request, in *v1.ResourceConnectionModify) ([]v1.ApiCallRc, error) {
	d, a, b, err := findReplicaPair(tx.World, r)
	if err != nil {
		return nil, err
	}
	if err := checkPaths(tx.World, a, b, in.OverrideProps); err != nil {
		return nil, err
	}
	next := model.ResourceConnection{Definition: d.Name, A: a, B: b}
	if c, ok := tx.ResourceConns.Get(d.Name, a, b); ok {
		next = *c
	}
	props, msgs, err := apicall.ModifyProps(prop.ResourceConnection, next.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	next.Props = props
	putResourceConn(tx, &next)
	if err := netoptions.CheckDefinition(tx.Base(), tx.World, d.Name); err != nil {
		return nil, err
	}
	done := v1.ApiCallRc{
		RetCode: v1.Modified,
		Message: "Resource connection between nodes '" + a + "' and '" + b + "' of '" + d.Name + "' modified.",
	}
	return append([]v1.ApiCallRc{done}, msgs...), nil
}
