package page

import (
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func interfaceActions() []Action {
	return []Action{addInterfaceAction(), changeInterfaceAction(), deleteInterfaceAction()}
}

func addInterfaceAction() Action {
	return Action{
		Name:   "add-interface",
		Button: "Add interface",
		Back:   nodeLink,
		Title:  func(v url.Values) string { return "Add a network interface to " + v.Get("node") },
		Text:   "An additional network of the node. Set the property PrefNic to replicate volumes over it.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("node"), {
				Name:  "name",
				Label: "Name",
				Kind:  "text",
				Help:  "Use the same name on all nodes in that network, such as fast",
			},
				{Name: "address", Label: "Address", Kind: "text", Help: "For example, 10.1.0.1"}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			n, addr := strings.TrimSpace(v.Get("name")), strings.TrimSpace(v.Get("address"))
			return Call{
				Method:  "POST",
				Path:    apiPath("nodes", v.Get("node"), "net-interfaces"),
				Body:    v1.NetInterface{Name: n, Address: addr},
				Command: commandLine("holdfast", "node", "interface", "create", v.Get("node"), n, addr),
			}, checkRequired(v, "name", "address")
		},
	}
}

func changeInterfaceAction() Action {
	return Action{
		Name:   "change-interface",
		Button: "Save interface",
		Back:   nodeLink,
		Title:  func(v url.Values) string { return "Edit interface " + v.Get("interface") + " of " + v.Get("node") },
		Text:   "Volumes remain available; their connections over this interface are reestablished.",
		Fields: func(f Facts, v url.Values) []Field {
			addr := Field{Name: "address", Label: "Address", Kind: "text"}
			if n, ok := f.World.Nodes.Get(v.Get("node")); ok {
				for _, i := range n.Interfaces {
					if i.Name == v.Get("interface") {
						addr.Value = i.Address
					}
				}
			}
			return []Field{hiddenField("node"), hiddenField("interface"), addr}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			addr := strings.TrimSpace(v.Get("address"))
			return Call{
				Method: "PUT",
				Path:   apiPath("nodes", v.Get("node"), "net-interfaces", v.Get("interface")),
				Body:   v1.NetInterface{Name: v.Get("interface"), Address: addr},
				Command: commandLine("holdfast", "node", "interface", "modify", v.Get("node"), v.Get("interface"),
					"--ip", addr),
			}, checkRequired(v, "address")
		},
	}
}

func deleteInterfaceAction() Action {
	return Action{
		Name:   "delete-interface",
		Button: "Remove interface",
		Back:   nodeLink,
		Title:  func(v url.Values) string { return "Remove interface " + v.Get("interface") + " of " + v.Get("node") },
		Text:   "Volumes that replicate over it switch to another interface.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("node"), hiddenField("interface")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{Method: "DELETE", Path: apiPath("nodes", v.Get("node"), "net-interfaces", v.Get("interface")),
				Command: commandLine("holdfast", "node", "interface", "delete", v.Get("node"), v.Get("interface"))}, nil
		},
	}
}
