package page

import (
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// satellitePort is the default port of a satellite.
const satellitePort = 3366

func nodeActions() []Action {
	return []Action{addNodeAction(),
		evacuateAction(),
		nodeAction("restore", "Restore node", "Restore ", "The node accepts new replicas again.", "PUT",
			"restore", "restore"),
		nodeAction("reconnect", "Reconnect", "Reconnect to ",
			"The controller closes its connection to the satellite and connects again. Volumes are not affected.",
			"PUT", "reconnect", "reconnect"),
		nodeAction("join-token", "Create join token", "Create a join token for ",
			"The token lets the satellite on that host join the cluster. It is valid for an hour and shown only once.",
			"POST", "join-token", "join-token"),
		addPathAction(), deletePathAction(), deleteNodeAction(),
		maintenanceAction(false), maintenanceAction(true), declareLostAction()}
}

func evacuateAction() Action {
	return nodeAction("evacuate", "Evacuate node", "Evacuate ",
		"Its replicas are recreated on other nodes and removed from this node once the new replicas are up to date. "+
			"Volumes remain available.", "PUT", "evacuate", "evacuate")
}

// maintenanceAction returns the action that starts or ends the maintenance of a node.
func maintenanceAction(end bool) Action {
	if end {
		a := nodeAction("end-maintenance", "End maintenance", "End maintenance of ",
			"The node returns to service when it is online and its replicas have caught up.", "POST",
			"maintenance/exit", "maintenance exit")
		return withForce(a, "Yes, do not wait for the node", v1.MaintenanceExit{Force: true})
	}
	a := nodeAction("maintain", "Start maintenance", "Start maintenance of ",
		"Services move to other nodes; see Activity for the result before you shut the node down. "+
			"No new replicas are placed on it, and it is not evicted while it is offline.", "POST",
		"maintenance/enter", "maintenance enter")
	return withForce(a, "Yes, even if volumes become unavailable", v1.MaintenanceEnter{Force: true})
}

// withForce adds the option --force to a nodeAction. If the user selects it, the request has the given body.
func withForce(a Action, optionText string, body any) Action {
	call := a.Call
	a.Fields = func(Facts, url.Values) []Field {
		return []Field{hiddenField("node"),
			{Name: "force", Label: "Force", Kind: "select", Options: []Option{{"no", "No"}, {"yes", optionText}}}}
	}
	a.Call = func(v url.Values) (Call, []FieldError) {
		c, invalid := call(v)
		if v.Get("force") == "yes" {
			c.Body, c.Command = body, c.Command+" --force"
		}
		return c, invalid
	}
	return a
}

// nodeAction returns an action whose only parameter is the node.
func nodeAction(name, button, title, text, method, path, subcommand string) Action {
	return Action{Name: name, Button: button, Text: text, Back: nodeLink,
		Title:  func(v url.Values) string { return title + v.Get("node") },
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("node")} },
		Call: func(v url.Values) (Call, []FieldError) {
			p := apiPath("nodes", v.Get("node"))
			if path != "" {
				p += "/" + path
			}
			return Call{
				Method:  method,
				Path:    p,
				Command: commandLine(append(strings.Fields("holdfast node "+subcommand), v.Get("node"))...),
			}, nil
		}}
}

func declareLostAction() Action {
	a := nodeAction("lost", "Declare lost", "",
		"Use this for a host that will never return. Its replicas are removed from the database, "+
			"and data that exists only on this host is lost.", "DELETE", "lost", "lost")
	a.Title = func(v url.Values) string { return "Declare " + v.Get("node") + " lost" }
	a.Confirm = func(_ Facts, v url.Values) string { return v.Get("node") }
	a.Back = nodesLink
	return a
}

func deleteNodeAction() Action {
	a := nodeAction("delete-node", "Delete node", "Delete ", "The node must not have any replicas.", "DELETE",
		"", "delete")
	a.Back = nodesLink
	return a
}

func nodesLink(url.Values) Link { return Link{"Nodes", "/nodes"} }

func addNodeAction() Action {
	return Action{Name: "add-node", Button: "Add node", Title: func(url.Values) string { return "Add node" },
		Text: "A node is a host that runs the satellite. If the cluster requires a join token, " +
			"the result shows the command to run on that host.",
		Back: func(v url.Values) Link {
			if v.Get("name") == "" {
				return Link{"Nodes", "/nodes"}
			}
			return Link{v.Get("name"), "/nodes/" + url.PathEscape(v.Get("name"))}
		},
		Fields: func(Facts, url.Values) []Field {
			return []Field{{
				Name:  "name",
				Label: "Name",
				Kind:  "text",
				Help:  "The host name",
			}, {Name: "address", Label: "Address", Kind: "text", Help: "For example, 10.0.0.1"}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			n, addr := strings.TrimSpace(v.Get("name")), strings.TrimSpace(v.Get("address"))
			port := v1.FlexInt(satellitePort)
			return Call{
				Method: "POST",
				Path:   "/v1/nodes",
				Body: v1.Node{
					Name: n,
					Type: "SATELLITE",
					NetInterfaces: []v1.NetInterface{{
						Name:                    "default",
						Address:                 addr,
						SatellitePort:           &port,
						SatelliteEncryptionType: "PLAIN",
					}},
				},
				Command: commandLine("holdfast", "node", "create", n, addr),
			}, checkRequired(v, "name", "address")
		}}
}
