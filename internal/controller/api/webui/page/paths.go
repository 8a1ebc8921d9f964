package page

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// pathPrefix starts the properties Paths/NAME/NODE, which name the interface at each end of a path.
const pathPrefix = "Paths/"

// Connection contains the settings for the replication between a node and a peer.
type Connection struct {
	Peer     string
	Paths    []Path
	Settings []Setting
}

// Path is a network path. An interface is empty if that end is not set.
type Path struct{ Name, Interface, PeerInterface string }

// connectionsOf returns the connections of a node that have settings.
func connectionsOf(w *model.World, node string) (out []Connection) {
	for c := range w.NodeConns.All {
		own, peer := c.A, c.B
		if model.Key(peer) == model.Key(node) {
			own, peer = peer, own
		}
		if model.Key(own) != model.Key(node) || len(c.Props) == 0 {
			continue
		}
		settings := slices.DeleteFunc(visibleSettings(prop.NodeConnection, c.Props), func(s Setting) bool {
			return strings.HasPrefix(s.Key, pathPrefix)
		})
		out = append(out, Connection{Peer: peer, Paths: pathsOf(c, node), Settings: settings})
	}
	return out
}

func pathsOf(c *model.NodeConnection, node string) []Path {
	paths := map[string]Path{}
	for key, nic := range c.Props {
		rest, isPath := strings.CutPrefix(key, pathPrefix)
		if !isPath {
			continue
		}
		name, end, _ := strings.Cut(rest, "/")
		p := paths[name]
		p.Name = name
		if model.Key(end) == model.Key(node) {
			p.Interface = nic
		} else {
			p.PeerInterface = nic
		}
		paths[name] = p
	}
	return slices.SortedFunc(maps.Values(paths), func(a, b Path) int { return strings.Compare(a.Name, b.Name) })
}

func addPathAction() Action {
	return Action{
		Name:   "add-path",
		Button: "Add path",
		Back:   nodeLink,
		Title:  func(v url.Values) string { return "Add a replication path from " + v.Get("node") },
		Text: "Two nodes that have paths replicate only over those. " +
			"Make sure that the two interfaces can reach each other: otherwise, their replicas may be disconnected.",
		Fields: pathFields,
		Call: func(v url.Values) (Call, []FieldError) {
			node, name, nic := v.Get("node"), strings.TrimSpace(v.Get("path")), v.Get("interface")
			peer, peerNIC, _ := strings.Cut(v.Get("peer"), "/")
			prefix := pathPrefix + name + "/"
			return Call{
				Method: "PUT",
				Path:   apiPath("node-connections", node, peer),
				Body: v1.NodeConnectionModify{
					OverrideProps: map[string]string{prefix + node: nic, prefix + peer: peerNIC},
				},
				Command: commandLine("holdfast", "node-connection", "path", "create", node, peer, name, nic, peerNIC),
			}, checkRequired(v, "path", "interface", "peer")
		},
	}
}

func pathFields(f Facts, v url.Values) []Field {
	own := Field{Name: "interface", Label: "Interface of " + v.Get("node"), Kind: "select"}
	peer := Field{Name: "peer", Label: "Other node and its interface", Kind: "select"}
	for n := range f.World.Nodes.All {
		for _, i := range n.Interfaces {
			text := i.Name + " (" + i.Address + ")"
			if model.Key(n.Name) == model.Key(v.Get("node")) {
				own.Options = append(own.Options, Option{i.Name, text})
			} else if n.Type.HasSatellite() {
				peer.Options = append(peer.Options, Option{n.Name + "/" + i.Name, n.Name + ": " + text})
			}
		}
	}
	return []Field{hiddenField("node"), {Name: "path", Label: "Name of the path", Kind: "text",
		Help: "It replaces a path of that name between the two nodes"}, own, peer}
}

func deletePathAction() Action {
	return Action{
		Name:   "delete-path",
		Button: "Remove path",
		Back:   nodeLink,
		Title: func(v url.Values) string {
			return "Remove path " + v.Get("path") + " between " + v.Get("node") + " and " + v.Get("peer")
		},
		Text: "The nodes replicate over their remaining paths, or over their default interfaces if there are none.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("node"), hiddenField("peer"), hiddenField("path")}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			node, peer, name := v.Get("node"), v.Get("peer"), v.Get("path")
			invalid := checkRequired(v, "path")
			if strings.Contains(name, "/") {
				// The request would name another namespace, such as that of all paths.
				invalid = append(invalid, FieldError{Field: "path"})
			}
			return Call{
				Method:  "PUT",
				Path:    apiPath("node-connections", node, peer),
				Body:    v1.NodeConnectionModify{DeleteNamespaces: []string{pathPrefix + name}},
				Command: commandLine("holdfast", "node-connection", "path", "delete", node, peer, name),
			}, invalid
		},
	}
}
