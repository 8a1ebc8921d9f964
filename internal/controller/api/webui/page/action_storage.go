package page

import (
	"maps"
	"net/url"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

func storageActions() []Action { return []Action{makePool(), deletePool()} }

func toStorage(url.Values) Link { return Link{"Storage", "/storage"} }

// makePool makes a pool of devices, each of which is written as NODE:PATH. Those of one node
// become one pool.
func makePool() Action {
	return Action{Name: "make-pool", Verb: "Make the pool", Back: toStorage, Each: byNode,
		Title: func(v url.Values) string {
			if len(v["device"]) == 1 {
				node, device, _ := strings.Cut(v.Get("device"), ":")
				return "Use " + device + " of " + node
			}
			return "Use " + Count(len(v["device"]), "disk") + " of " + Count(len(byNode(v)), "node")
		},
		Text: "The whole device becomes a storage pool. It has to be empty; Holdfast checks that once more.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hidden("device"), {Name: "name", Label: "Name of the storage pool", Kind: "text", Help: "Nodes share the name where groups may use either."},
				{Name: "kind", Label: "Kind", Kind: "select", Options: poolKinds()}}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			n, node, devices := strings.TrimSpace(v.Get("name")), "", []string{}
			for _, d := range v["device"] {
				on, path, _ := strings.Cut(d, ":")
				node, devices = on, append(devices, path)
			}
			words := append([]string{"linstor", "physical-storage", "create-device-pool", strings.ReplaceAll(strings.ToLower(v.Get("kind")), "_", ""), node}, devices...)
			return Call{Method: "POST", Path: at("physical-storage", node),
				Body:    v1.PhysicalStorageCreate{ProviderKind: v1.ProviderKind(v.Get("kind")), DevicePaths: devices, PoolName: n, WithStoragePool: &v1.PhysicalStorageStoragePoolCreate{Name: n}},
				Command: command(append(words, "--pool-name", n, "--storage-pool", n)...)}, needed(v, "name", "device")
		}}
}

// byNode divides the devices of a form by their nodes.
func byNode(v url.Values) []url.Values {
	var nodes []string
	of := map[string][]string{}
	for _, d := range v["device"] {
		node, _, _ := strings.Cut(d, ":")
		if of[node] == nil {
			nodes = append(nodes, node)
		}
		of[node] = append(of[node], d)
	}
	if len(nodes) == 0 {
		return []url.Values{v}
	}
	out := make([]url.Values, 0, len(nodes))
	for _, n := range nodes {
		form := maps.Clone(v)
		form["device"] = of[n]
		out = append(out, form)
	}
	return out
}

// poolKinds are the kinds of pools that can be made of a device, thin ones first.
func poolKinds() []Option {
	var thin, thick []Option
	for _, k := range capability.Pools(capability.Implemented | capability.OnDevices) {
		words := "all space at once"
		if k.Has(capability.Thin) {
			words = "space as it is written"
		}
		if k.Has(capability.Snapshots) {
			words += ", snapshots"
		}
		o := Option{string(k.Kind), string(k.Kind) + ": " + words}
		if k.Has(capability.Thin) {
			thin = append(thin, o)
		} else {
			thick = append(thick, o)
		}
	}
	return append(thin, thick...)
}

func deletePool() Action {
	return Action{Name: "delete-pool", Verb: "Delete the storage pool", Back: toStorage,
		Title:  func(v url.Values) string { return "Delete storage pool " + v.Get("pool") + " of " + v.Get("node") },
		Text:   "Holdfast forgets the pool. What it is made of stays on the node.",
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("node"), hidden("pool")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "DELETE", Path: at("nodes", v.Get("node"), "storage-pools", v.Get("pool")),
				Command: command("linstor", "storage-pool", "delete", v.Get("node"), v.Get("pool"))}, nil
		}}
}
