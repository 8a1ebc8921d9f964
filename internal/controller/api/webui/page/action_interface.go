package page

import (
	"net/url"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
)

func interfaceActions() []Action {
	return []Action{addInterface(), useInterface(), deleteInterface()}
}

func addInterface() Action {
	return Action{Name: "add-interface", Verb: "Add the address", Back: toNode, Title: func(v url.Values) string { return "Add an address of " + v.Get("node") },
		Text: "A further network of the node. Setting PrefNic has volumes replicate over it.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hidden("node"), {Name: "name", Label: "Name", Kind: "text", Help: "the same on all nodes of that network, such as fast"},
				{Name: "address", Label: "Address", Kind: "text", Help: "such as 10.1.0.1"}}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			n, addr := strings.TrimSpace(v.Get("name")), strings.TrimSpace(v.Get("address"))
			return Call{Method: "POST", Path: at("nodes", v.Get("node"), "net-interfaces"), Body: v1.NetInterface{Name: n, Address: addr},
				Command: command("linstor", "node", "interface", "create", v.Get("node"), n, addr)}, needed(v, "name", "address")
		}}
}

func useInterface() Action {
	return Action{Name: "change-interface", Verb: "Change the address", Back: toNode, Title: func(v url.Values) string { return "Change address " + v.Get("interface") + " of " + v.Get("node") },
		Text: "Volumes go on; their connections over this address are made anew.",
		Fields: func(f Facts, v url.Values) []Field {
			addr := Field{Name: "address", Label: "Address", Kind: "text"}
			if n, ok := f.World.Nodes.Get(v.Get("node")); ok {
				for _, i := range n.Interfaces {
					if i.Name == v.Get("interface") {
						addr.Value = i.Address
					}
				}
			}
			return []Field{hidden("node"), hidden("interface"), addr}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			addr := strings.TrimSpace(v.Get("address"))
			return Call{Method: "PUT", Path: at("nodes", v.Get("node"), "net-interfaces", v.Get("interface")), Body: v1.NetInterface{Name: v.Get("interface"), Address: addr},
				Command: command("linstor", "node", "interface", "modify", v.Get("node"), v.Get("interface"), "--ip", addr)}, needed(v, "address")
		}}
}

func deleteInterface() Action {
	return Action{Name: "delete-interface", Verb: "Remove the address", Back: toNode, Title: func(v url.Values) string { return "Remove address " + v.Get("interface") + " of " + v.Get("node") },
		Text:   "Volumes that replicate over it use another one.",
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("node"), hidden("interface")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "DELETE", Path: at("nodes", v.Get("node"), "net-interfaces", v.Get("interface")),
				Command: command("linstor", "node", "interface", "delete", v.Get("node"), v.Get("interface"))}, nil
		}}
}
