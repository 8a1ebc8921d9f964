package page

import (
	"maps"
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

func storageActions() []Action {
	return []Action{createPoolAction(), deletePoolAction(), importOrphanAction(), drainAction(), rebuildAction(),
		rebalanceAction(), restoreTrashAction(), purgeTrashAction()}
}

func storageLink(url.Values) Link { return Link{"Storage", "/storage"} }

// createPoolAction returns the action that creates storage pools from devices, each of which is specified as
// NODE:PATH. All devices of one node form one pool.
func createPoolAction() Action {
	return Action{
		Name:   "create-pool",
		Button: "Create storage pool",
		Back:   storageLink,
		Split:  splitByNode,
		Title: func(v url.Values) string {
			if len(v["device"]) == 1 {
				node, device, _ := strings.Cut(v.Get("device"), ":")
				return "Use " + device + " on " + node
			}
			return "Use " + FormatCount(len(v["device"]), "disk") + " on " + FormatCount(len(splitByNode(v)), "node")
		},
		Text: "The entire device becomes a storage pool. It must be empty; " +
			"Holdfast checks this before it writes to the device.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("device"), {
				Name:  "name",
				Label: "Name of the storage pool",
				Kind:  "text",
				Help:  "Use the same name on all nodes whose pools a resource group may choose from.",
			},
				{Name: "kind", Label: "Kind", Kind: "select", Options: poolKinds()}, poolLayoutField()}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			n, node, devices := strings.TrimSpace(v.Get("name")), "", []string{}
			for _, d := range v["device"] {
				deviceNode, path, _ := strings.Cut(d, ":")
				node, devices = deviceNode, append(devices, path)
			}
			args := append([]string{"holdfast", "physical-storage", "create-device-pool",
				strings.ReplaceAll(strings.ToLower(v.Get("kind")), "_", ""), node}, devices...)
			args = append(args, "--pool-name", n, "--storage-pool", n)
			body := v1.PhysicalStorageCreate{ProviderKind: v1.ProviderKind(v.Get("kind")), DevicePaths: devices,
				PoolName: n, WithStoragePool: &v1.PhysicalStorageStoragePoolCreate{Name: n}}
			if layout := v.Get("layout"); layout == layoutVDO {
				body.VDOEnable, args = true, append(args, "--vdo-enable")
			} else if layout != "" {
				body.RaidLevel, args = layout, append(args, "--raid-level", layout)
			}
			return Call{Method: "POST", Path: apiPath("physical-storage", node), Body: body,
				Command: commandLine(args...)}, checkRequired(v, "name", "device")
		},
	}
}

const layoutVDO = "VDO"

// poolLayoutField selects a RAID level or VDO, which cannot be combined.
func poolLayoutField() Field {
	return Field{Name: "layout", Label: "Layout", Kind: "select",
		Help: "RAID needs LVM and several devices of one node. VDO needs thin LVM.",
		Options: []Option{{"", "Plain"}, {"RAID1", "RAID 1"}, {"RAID10", "RAID 10"}, {"RAID5", "RAID 5"},
			{"RAID6", "RAID 6"}, {layoutVDO, "Compressed and deduplicated (VDO)"}}}
}

// splitByNode divides a form into one form for the devices of each node.
func splitByNode(v url.Values) []url.Values {
	var nodes []string
	devices := map[string][]string{}
	for _, d := range v["device"] {
		node, _, _ := strings.Cut(d, ":")
		if devices[node] == nil {
			nodes = append(nodes, node)
		}
		devices[node] = append(devices[node], d)
	}
	if len(nodes) == 0 {
		return []url.Values{v}
	}
	out := make([]url.Values, 0, len(nodes))
	for _, n := range nodes {
		form := maps.Clone(v)
		form["device"] = devices[n]
		out = append(out, form)
	}
	return out
}

// poolKinds returns the kinds of storage pools that can be created on a device, thin kinds first.
func poolKinds() []Option {
	var thin, thick []Option
	for _, k := range capability.Pools(capability.Implemented | capability.CreatableOnDevices) {
		features := "thick provisioning"
		if k.Has(capability.Thin) {
			features = "thin provisioning"
		}
		if k.Has(capability.Snapshots) {
			features += ", snapshots"
		}
		o := Option{string(k.Kind), string(k.Kind) + ": " + features}
		if k.Has(capability.Thin) {
			thin = append(thin, o)
		} else {
			thick = append(thick, o)
		}
	}
	return append(thin, thick...)
}

func deletePoolAction() Action {
	return Action{Name: "delete-pool", Button: "Delete storage pool", Back: storageLink,
		Title:  func(v url.Values) string { return "Delete storage pool " + v.Get("pool") + " on " + v.Get("node") },
		Text:   "Holdfast removes the pool from its database. The backing storage remains on the node.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("node"), hiddenField("pool")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{Method: "DELETE", Path: apiPath("nodes", v.Get("node"), "storage-pools", v.Get("pool")),
				Command: commandLine("holdfast", "storage-pool", "delete", v.Get("node"), v.Get("pool"))}, nil
		}}
}

func importOrphanAction() Action {
	return Action{Name: "import-orphan", Button: "Import orphan", Back: storageLink,
		Title: func(v url.Values) string { return "Import " + v.Get("orphan") + " on " + v.Get("node") },
		Text:  "The orphan becomes a resource with one replica and no DRBD layer. Its data is not changed.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("node"), hiddenField("pool"), hiddenField("orphan")}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			node, pool, orphan := v.Get("node"), v.Get("pool"), v.Get("orphan")
			return Call{Method: "POST",
				Path:    apiPath("nodes", node, "storage-pools", pool, "orphans", orphan, "import"),
				Command: commandLine("holdfast", "orphan", "import", node, pool, orphan)}, nil
		}}
}
