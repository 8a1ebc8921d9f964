package connection

import (
	"maps"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	keyCompression       = "DrbdProxy/CompressionType"
	compressionNamespace = "DrbdOptions/ProxyCompression/"
	noCompression        = "none"
)

func proxyRoutes() []route.Route {
	return []route.Route{
		route.Write("PUT /v1/resource-definitions/{resource}/drbd-proxy", modifyProxy, route.Spec{
			Name: "ResourceDefinition.ModifyProxy", Access: authz.Administrators,
			Mask:    v1.MaskResourceDefinition | v1.MaskModify,
			Summary: "Change the DRBD Proxy settings of a resource.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/drbd-proxy/properties/info",
			route.PropertyInfoReader(prop.DRBDProxy), route.Spec{
				Access:  authz.Readers,
				Summary: "Describe the properties of DRBD Proxy.",
			}),
		route.Write("POST /v1/resource-definitions/{resource}/drbd-proxy/enable/{node_a}/{node_b}",
			enableProxy, route.Spec{
				Name: "ResourceDefinition.EnableProxy", Access: authz.Administrators,
				Mask: v1.MaskResourceConnection | v1.MaskModify, BodyOptional: true,
				Summary: "Route a connection through DRBD Proxy.",
			}),
		route.Command("POST /v1/resource-definitions/{resource}/drbd-proxy/disable/{node_a}/{node_b}",
			disableProxy, route.Spec{
				Name: "ResourceDefinition.DisableProxy", Access: authz.Administrators,
				Mask:    v1.MaskResourceConnection | v1.MaskModify,
				Summary: "Stop routing a connection through DRBD Proxy.",
			}),
	}
}

// modifyProxy changes the DRBD Proxy settings of a resource. Setting a compression type removes the previous
// compression settings.
func modifyProxy(tx *model.Tx, r *route.Request, in *v1.DrbdProxyModify) ([]v1.ApiCallRc, error) {
	d, err := findReplicated(tx.World, r)
	if err != nil {
		return nil, err
	}
	props, changes, f := prop.Modify(prop.DRBDProxy, d.Props, in.OverrideProps, in.DeleteProps, nil)
	if f != nil {
		return nil, f
	}
	if in.CompressionType != "" {
		more, next, err := setCompression(props, in)
		if err != nil {
			return nil, err
		}
		props, changes = next, append(changes, more...)
	}
	next := *d
	next.Props = props
	tx.PutDefinition(&next)
	var out []v1.ApiCallRc
	for _, c := range changes {
		out = append(out, c.RC())
	}
	return append(out, apicall.Modified(describe.DefinitionName(d.Name), d.UUID, "RscDfn", d.Name)), nil
}

func setCompression(props map[string]string, in *v1.DrbdProxyModify) ([]prop.Change, map[string]string, error) {
	classes := map[string]prop.Class{
		noCompression: prop.DRBDProxyLZ4,
		"lz4":         prop.DRBDProxyLZ4,
		"lzma":        prop.DRBDProxyLZMA,
		"zlib":        prop.DRBDProxyZlib,
		"zstd":        prop.DRBDProxyZstd,
	}
	kind := strings.ToLower(in.CompressionType)
	propClass, ok := classes[kind]
	if !ok {
		return nil, nil, apierror.New(v1.FailInvalidDRBDProxyCompressionType,
			"'%s' is not a DRBD Proxy compression type.", in.CompressionType).
			Because("field compression_type has an unknown value").Fix("Use none, zlib, lzma, lz4 or zstd.")
	}
	clean := maps.Clone(props)
	maps.DeleteFunc(clean, func(k, _ string) bool {
		return k == keyCompression || strings.HasPrefix(k, compressionNamespace)
	})
	next, changes, f := prop.Modify(propClass, clean, in.CompressionProps, nil, nil)
	if f != nil {
		return nil, nil, f
	}
	if kind != noCompression {
		next[keyCompression] = kind
	}
	return changes, next, nil
}

func enableProxy(tx *model.Tx, r *route.Request, in *v1.DrbdProxyEnable) ([]v1.ApiCallRc, error) {
	if hasPort(in) {
		return nil, apierror.New(v1.FailInvalidRequest, "A port cannot be chosen for DRBD Proxy.").
			Because("the proxies listen on the DRBD port that the resource has on each node").
			Fix("Omit the port, or change the resource's DRBD port.")
	}
	return setProxy(tx, r, true)
}

func hasPort(in *v1.DrbdProxyEnable) bool {
	return in.Port != 0 || in.PortSrc != 0 || in.PortTarget != 0
}

func disableProxy(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	return setProxy(tx, r, false)
}

func setProxy(tx *model.Tx, r *route.Request, enabled bool) ([]v1.ApiCallRc, error) {
	if _, err := findReplicated(tx.World, r); err != nil {
		return nil, err
	}
	d, a, b, err := findReplicaPair(tx.World, r)
	if err != nil {
		return nil, err
	}
	next := model.ResourceConnection{Definition: d.Name, A: a, B: b}
	if c, ok := tx.ResourceConns.Get(d.Name, a, b); ok {
		next = *c
	}
	next.Proxy = enabled
	putResourceConn(tx, &next)
	verb := "enabled"
	if !enabled {
		verb = "disabled"
	}
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Message: "DRBD Proxy between nodes '" + a + "' and '" + b + "' of '" + d.Name + "' " + verb + ".",
	}}, nil
}

// putResourceConn stores a connection, or deletes it if it has no settings.
func putResourceConn(tx *model.Tx, c *model.ResourceConnection) {
	if len(c.Props) == 0 && !c.Proxy {
		tx.DeleteResourceConn(c.Definition, c.A, c.B)
		return
	}
	tx.PutResourceConn(c)
}

// findReplicated returns the resource definition in a request, which must use DRBD.
func findReplicated(w *model.World, r *route.Request) (*model.Definition, error) {
	d, err := findDefinition(w, r)
	if err != nil {
		return nil, err
	}
	// Unless it was specified explicitly, the layer stack is unknown until the first replica exists.
	if len(d.Stack) > 0 && !model.HasLayer(d.Stack, v1.LayerTypeDrbd) {
		return nil, apierror.New(v1.FailInvalidRequest, "Resource definition '%s' has no DRBD layer.", d.Name).
			Because("DRBD Proxy carries only DRBD traffic").
			Fix("Specify a replicated resource; 'resource-definition list' shows the layers.")
	}
	return d, nil
}
