package node

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

func interfaces() *cli.Command {
	return &cli.Command{
		Name: "interface", Aliases: []string{"i"}, Short: "Manages the network interfaces of a node.",
		Sub: []*cli.Command{createInterface(), modifyInterface(), deleteInterface(), listInterfaces()},
	}
}

func connectionArgs(s *args.Spec) {
	s.Opt("-p,--port", "port of the satellite").Range(1, 65535)
	s.Opt("--communication-type", "whether the connection is encrypted (default: plain)").Choose("plain", "ssl").
		IgnoreCase()
	s.Flag("--active", "use this interface for the satellite connection")
	s.Pos("node_name", "name of the node")
}

// interfaceFromArgs builds an interface from the options of connectionArgs. It sets the encryption type only
// if a port or a type was given, because an interface without a type carries only replication traffic.
func interfaceFromArgs(c *cli.Call, name, address string) v1.NetInterface {
	i := v1.NetInterface{Name: name, Address: address}
	if c.Args.Given("port") {
		port := v1.FlexInt(c.Args.Int("port"))
		i.SatellitePort = &port
		i.SatelliteEncryptionType = "plain"
	}
	if t := c.Args.Str("communication-type"); t != "" {
		i.SatelliteEncryptionType = t
	}
	if c.Args.Bool("active") {
		active := true
		i.IsActive = &active
	}
	return i
}

func createInterface() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Adds a network interface.",
		Args: func(s *args.Spec) {
			connectionArgs(s)
			s.Pos("interface_name", "name of the interface")
			s.Pos("ip", "address of the interface")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.CreateInterface(ctx, c.Args.Str("node_name"),
				interfaceFromArgs(c, c.Args.Str("interface_name"), c.Args.Str("ip")), c.Opts()...))
		},
	}
}

func modifyInterface() *cli.Command {
	return &cli.Command{
		Name: "modify", Aliases: []string{"m"}, Short: "Changes a network interface.",
		Args: func(s *args.Spec) {
			connectionArgs(s)
			s.Opt("--ip", "new address")
			s.Pos("interface_name", "name of the interface")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			name := c.Args.Str("interface_name")
			return c.ShowChange(api.Nodes.ModifyInterface(ctx, c.Args.Str("node_name"), name,
				interfaceFromArgs(c, name, c.Args.Str("ip")), c.Opts()...))
		},
	}
}

func deleteInterface() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Removes network interfaces.",
		Args: func(s *args.Spec) {
			s.Pos("node_name", "name of the node")
			s.Pos("interface_name", "names of the interfaces").OneOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ChangeEach(c.Args.List("interface_name"), func(name string) (*client.Reply, error) {
				return api.Nodes.DeleteInterface(ctx, c.Args.Str("node_name"), name, c.Opts()...)
			})
		},
	}
}

func listInterfaces() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the network interfaces of a node.",
		Args: func(s *args.Spec) {
			cli.DeclarePastable(s)
			s.Pos("node_name", "name of the node")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.Node, error) {
				return api.Nodes.List(ctx, append(o, client.Filter("nodes", c.Args.Str("node_name")))...)
			}, toLegacy, func(nodes []v1.Node) error { return showInterfaces(c, nodes) })
		},
	}
}

func showInterfaces(c *cli.Call, nodes []v1.Node) error {
	node, err := cli.FindByName(nodes, "Node", c.Args.Str("node_name"), func(n v1.Node) string { return n.Name })
	if err != nil {
		return err
	}
	t := c.Table().Columns(node.Name, "NetInterface", "IP", "Port", "EncryptionType")
	for _, i := range node.NetInterfaces {
		marker, port := "+", ""
		if i.IsActive != nil && *i.IsActive {
			marker = "+ StltCon"
		}
		if i.SatellitePort != nil {
			port = cli.JoinInts([]v1.FlexInt{*i.SatellitePort}, "")
		}
		t.Row(table.Colored(marker, table.Lime), table.Text(i.Name), table.Text(i.Address), table.Text(port),
			table.Text(i.SatelliteEncryptionType))
	}
	return t.Render(c.Env.Out)
}
