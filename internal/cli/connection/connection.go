// Package connection implements the node-connection and resource-connection commands, which have the same
// verbs.
package connection

import (
	"context"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// patch is a change of connection properties.
type patch struct {
	cli.PropsPatch
	deleteNamespaces []string
}

// connectionKind holds the parts that differ between node connections and resource connections.
type connectionKind struct {
	// resourceArg is the name of the positional argument for the resource. It is empty for node connections.
	resourceArg string
	modify      func(ctx context.Context, c *cli.Call, api *client.Client, nodeA, nodeB string,
		p patch) (*client.Reply, error)
	props func(ctx context.Context, c *cli.Call, nodeA, nodeB string) (map[string]string, error)
}

// positionals returns the arguments that identify a connection. nodeA and nodeB name the two node arguments.
func (k connectionKind) positionals(nodeA, nodeB string) []cli.Positional {
	list := []cli.Positional{cli.Pos(nodeA, "first node"), cli.Pos(nodeB, "second node")}
	if k.resourceArg != "" {
		list = append(list, cli.Pos(k.resourceArg, "name of the resource"))
	}
	return list
}

func (k connectionKind) commands() []*cli.Command {
	change := func(a, b string) func(context.Context, *cli.Call, *client.Client,
		cli.PropsPatch) (*client.Reply, error) {
		return func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return k.modify(ctx, c, api, c.Args.Str(a), c.Args.Str(b), patch{PropsPatch: p})
		}
	}
	options := func(name, alias string) *cli.Command {
		return cli.DRBDOptions(name, alias, k.positionals("node_a", "node_b"),
			[]cli.Section{cli.SectionPeer, cli.SectionNet}, change("node_a", "node_b"))
	}
	legacyOptions := options("drbd-options", "opt")
	legacyOptions.Hidden = true // the name that the LINSTOR User's Guide uses
	return []*cli.Command{
		legacyOptions,
		cli.ListProperties(k.positionals("node_name_a", "node_name_b"), false,
			func(ctx context.Context, c *cli.Call) (map[string]string, error) {
				return k.props(ctx, c, c.Args.Str("node_name_a"), c.Args.Str("node_name_b"))
			}),
		cli.SetProperty(k.positionals("node_name_a", "node_name_b"), change("node_name_a", "node_name_b")),
		options("drbd-peer-options", "popt"),
		k.pathCommand(),
	}
}

func (k connectionKind) pathCommand() *cli.Command {
	declarePositionals := func(s *args.Spec) {
		for _, p := range k.positionals("node_a", "node_b") {
			s.Pos(p.Name, p.Help)
		}
	}
	create := &cli.Command{
		Name:    "create",
		Aliases: []string{"c"},
		Short:   "Adds a path between two nodes that uses one network interface of each node.",
		Args: func(s *args.Spec) {
			declarePositionals(s)
			s.Pos("path_name", "name of the path")
			s.Pos("netinterface_a", "interface of the first node")
			s.Pos("netinterface_b", "interface of the second node")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			a, b := c.Args.Str("node_a"), c.Args.Str("node_b")
			keyPrefix := "Paths/" + c.Args.Str("path_name") + "/"
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(k.modify(ctx, c, api, a, b,
				patch{PropsPatch: cli.PropsPatch{Override: map[string]string{
					keyPrefix + a: c.Args.Str("netinterface_a"), keyPrefix + b: c.Args.Str("netinterface_b")}}}))
		},
	}
	remove := &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Removes a path.",
		Args: func(s *args.Spec) {
			declarePositionals(s)
			s.Pos("path_name", "name of the path")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			if err := k.warnIfNoPath(ctx, c); err != nil {
				return err
			}
			return c.ShowChange(k.modify(ctx, c, api, c.Args.Str("node_a"), c.Args.Str("node_b"),
				patch{deleteNamespaces: []string{"Paths/" + c.Args.Str("path_name")}}))
		},
	}
	list := &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the paths.",
		Args: func(s *args.Spec) {
			cli.DeclarePastable(s)
			declarePositionals(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			props, err := k.props(ctx, c, c.Args.Str("node_a"), c.Args.Str("node_b"))
			if err != nil {
				return err
			}
			maps.DeleteFunc(props, func(key, _ string) bool { return !strings.HasPrefix(key, "Paths/") })
			return c.ShowProps(props)
		},
	}
	return &cli.Command{Name: "path", Aliases: []string{"p"}, Short: "Manages the network paths of a connection.",
		Sub: []*cli.Command{create, remove, list}}
}

// warnIfNoPath warns before the deletion of a path that does not exist, which the API reports as a success.
func (k connectionKind) warnIfNoPath(ctx context.Context, c *cli.Call) error {
	if c.IsLinstor() || c.Globals.Curl {
		return nil
	}
	props, err := k.props(ctx, c, c.Args.Str("node_a"), c.Args.Str("node_b"))
	isOfPath := func(key string) bool { return strings.HasPrefix(key, "Paths/"+c.Args.Str("path_name")+"/") }
	if err == nil && !slices.ContainsFunc(slices.Collect(maps.Keys(props)), isOfPath) {
		c.Warnf("The connection has no path '%s'; see 'path list'.", c.Args.Str("path_name"))
	}
	return err
}

// maxPropsTextLength is the number of bytes after which propsText truncates its result.
const maxPropsTextLength = 30

// propsText returns an abbreviated form of props for a table cell.
func propsText(props map[string]string) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(props)) {
		parts = append(parts, k[strings.LastIndexByte(k, '/')+1:]+"="+props[k])
	}
	text := strings.Join(parts, ",")
	if len(text) > maxPropsTextLength {
		return text[:maxPropsTextLength] + "..."
	}
	return text
}

// NodeCommand returns the node-connection command.
func NodeCommand() *cli.Command {
	k := connectionKind{
		modify: func(ctx context.Context, c *cli.Call, api *client.Client, a, b string,
			p patch) (*client.Reply, error) {
			return api.Connections.ModifyNodes(ctx, a, b, v1.NodeConnectionModify{
				OverrideProps:    p.Override,
				DeleteProps:      p.Delete,
				DeleteNamespaces: p.deleteNamespaces,
			}, c.Opts()...)
		},
		props: nodeProps,
	}
	return &cli.Command{
		Name:    "node-connection",
		Aliases: []string{"nc"},
		Short:   "Manages the connections between nodes.",
		Sub:     append([]*cli.Command{listNodes()}, k.commands()...),
	}
}

func nodeProps(ctx context.Context, c *cli.Call, a, b string) (map[string]string, error) {
	api, err := c.API()
	if err != nil {
		return nil, err
	}
	list, err := api.Connections.Nodes(ctx, client.Query("node_a", a), client.Query("node_b", b))
	if err != nil {
		return nil, err
	}
	for _, n := range list {
		if samePair(n.NodeA, n.NodeB, a, b) {
			return n.Props, nil
		}
	}
	return map[string]string{}, nil
}

func samePair(a, b, x, y string) bool {
	sameOrder := cli.SameName(a, x) && cli.SameName(b, y)
	swapped := cli.SameName(a, y) && cli.SameName(b, x)
	return sameOrder || swapped
}
