package page

import (
	"net/url"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// satellitePort is where satellites listen unless they are told otherwise.
const satellitePort = 3366

func nodeActions() []Action {
	return []Action{addNode(),
		evacuate(),
		onNode("restore", "Restore the node", "Restore ", "The node takes new replicas again.", "PUT", "restore", "restore"),
		onNode("reconnect", "Connect again", "Connect again with ", "The controller ends its connection to the satellite and makes a new one. No volume is touched.", "PUT", "reconnect", "reconnect"),
		deleteNode(), maintain(false), maintain(true), lost()}
}

func evacuate() Action {
	return onNode("evacuate", "Evacuate the node", "Evacuate ", "Its copies are made on other nodes and removed here once those are good. Volumes stay in use.", "PUT", "evacuate", "evacuate")
}

// Properties that keep a node out of what the controller does by itself.
const (
	keyTarget = "AutoplaceTarget"
	keyEvict  = "DrbdOptions/AutoEvictAllowEviction"
)

func maintained(n *model.Node) bool {
	return strings.EqualFold(n.Props[keyTarget], "false") && strings.EqualFold(n.Props[keyEvict], "false")
}

// maintain begins or ends the maintenance of a node.
func maintain(over bool) Action {
	a := onNode("maintain", "Begin", "Maintenance of ", "Volumes stay as they are. No new replica is placed on the node, and its copies are not made anew elsewhere while it is away.", "PUT", "", "")
	if over {
		a = onNode("end-maintenance", "End it", "End the maintenance of ", "The node takes new replicas again, and is replaced when it stays away.", "PUT", "", "")
	}
	a.Call = func(v url.Values) (Call, []Wrong) {
		body, value := v1.NodeModify{OverrideProps: map[string]string{keyTarget: "false", keyEvict: "false"}}, []string{"false"}
		if over {
			body, value = v1.NodeModify{DeleteProps: []string{keyTarget, keyEvict}}, nil
		}
		set := func(key string) string {
			return command(append([]string{"linstor", "node", "set-property", v.Get("node"), key}, value...)...)
		}
		return Call{Method: "PUT", Path: at("nodes", v.Get("node")), Body: body, Command: set(keyTarget) + "\n" + set(keyEvict)}, nil
	}
	return a
}

// onNode is an action that needs nothing but the node.
func onNode(name, verb, title, text, method, path, cli string) Action {
	return Action{Name: name, Verb: verb, Text: text, Back: toNode,
		Title:  func(v url.Values) string { return title + v.Get("node") },
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("node")} },
		Call: func(v url.Values) (Call, []Wrong) {
			p := at("nodes", v.Get("node"))
			if path != "" {
				p += "/" + path
			}
			return Call{Method: method, Path: p, Command: command("linstor", "node", cli, v.Get("node"))}, nil
		}}
}

func lost() Action {
	a := onNode("lost", "Declare it lost", "", "For a host that will never come back. The copies on it are forgotten; what only it had is lost.", "DELETE", "lost", "lost")
	a.Title = func(v url.Values) string { return "Declare " + v.Get("node") + " lost" }
	a.Confirm = func(_ Facts, v url.Values) string { return v.Get("node") }
	a.Back = toNodes
	return a
}

func deleteNode() Action {
	a := onNode("delete-node", "Delete the node", "Delete ", "It must have no replicas any more.", "DELETE", "", "delete")
	a.Back = toNodes
	return a
}

func toNodes(url.Values) Link { return Link{"Nodes", "/nodes"} }

func addNode() Action {
	return Action{Name: "add-node", Verb: "Add the node", Title: func(url.Values) string { return "Add a node" },
		Text: "A node is a host on which the satellite runs.",
		Back: func(v url.Values) Link {
			if v.Get("name") == "" {
				return Link{"Nodes", "/nodes"}
			}
			return Link{v.Get("name"), "/nodes/" + url.PathEscape(v.Get("name"))}
		},
		Fields: func(Facts, url.Values) []Field {
			return []Field{{Name: "name", Label: "Name", Kind: "text", Help: "the host's own name"}, {Name: "address", Label: "Address", Kind: "text", Help: "such as 10.0.0.1"}}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			n, addr := strings.TrimSpace(v.Get("name")), strings.TrimSpace(v.Get("address"))
			port := v1.FlexInt(satellitePort)
			return Call{Method: "POST", Path: "/v1/nodes",
				Body:    v1.Node{Name: n, Type: "SATELLITE", NetInterfaces: []v1.NetInterface{{Name: "default", Address: addr, SatellitePort: &port, SatelliteEncryptionType: "PLAIN"}}},
				Command: command("linstor", "node", "create", n, addr)}, needed(v, "name", "address")
		}}
}
