// Package node implements the commands that manage nodes and their network interfaces.
//
// The package must not make decisions about nodes. It only sends the user's requests to the controller.
package node

import (
	"context"
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the node command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "node", Aliases: []string{"n"}, Short: "Manages the nodes of the cluster.",
		Sub: []*cli.Command{
			create(), createSpdk(), createEbs(), modify(), describe(), remove(), lost(), reconnect(),
			interfaces(), list(), info(), listProperties(), setProperty(), restore(), evacuate(), setLogLevel(),
			maintenance(),
			adopt(), leave(), joinToken(), revoke(), check(),
		},
	}
}

func nodeTypes() []string { return []string{"controller", "auxiliary", "combined", "satellite"} }

func create() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Registers a node.",
		Args: func(s *args.Spec) {
			s.Opt("-p,--port",
				"port (default: 3366 for a plain satellite, 3367 with ssl, 3370 for a plain controller, "+
					"3371 with ssl)").Range(1, 65535)
			s.Opt("--node-type", "type of the node").Choose(nodeTypes()...).IgnoreCase().WithDefault("satellite")
			s.Opt("--communication-type", "whether the connection is encrypted").Choose("plain", "ssl").IgnoreCase().
				WithDefault("plain")
			s.Opt("--interface-type", "kind of interface").Choose("ip").IgnoreCase().WithDefault("ip")
			s.Opt("--interface-name", "name of the first network interface").WithDefault("default")
			s.Pos("name", "the node's host name")
			s.Pos("ip", "the node's address; resolved from the name if omitted").Optional()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			ip := c.Args.Str("ip")
			if ip == "" {
				found, err := c.Env.LookupHost(c.Args.Str("name"))
				if err != nil || len(found) == 0 {
					return cli.Exitf(cli.ExitArgs,
						"Error: Unable to resolve the address of node '%s': %v; specify it as the second argument",
						c.Args.Str("name"), err)
				}
				ip = found[0]
			}
			kind, comm := c.Args.Str("node-type"), c.Args.Str("communication-type")
			port := v1.FlexInt(c.Args.Int("port"))
			if port == 0 {
				port = defaultPort(kind, comm)
			}
			active := true
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.Create(ctx, v1.Node{
				Name: c.Args.Str("name"),
				Type: kind,
				NetInterfaces: []v1.NetInterface{{
					Name:                    c.Args.Str("interface-name"),
					Address:                 ip,
					SatellitePort:           &port,
					SatelliteEncryptionType: comm,
					IsActive:                &active,
				}},
			}, c.Opts()...))
		},
	}
}

func defaultPort(kind, comm string) v1.FlexInt {
	port := v1.FlexInt(3366)
	if kind == "controller" {
		port = 3370
	}
	if comm == "ssl" {
		port++
	}
	return port
}

func createSpdk() *cli.Command {
	return &cli.Command{
		Name:    "create-remote-spdk-target",
		Aliases: []string{"crspdkt"},
		Short:   "Registers a remote SPDK target as a node.",
		Args: func(s *args.Spec) {
			s.Opt("--api-port", "port of the target's API").Range(1, 65535)
			s.Opt("--api-user", "user of the target's API")
			s.Opt("--api-user-env", "environment variable on the controller that holds the user name")
			s.Opt("--api-pw", "password of the target's API; prompted for if no value is given").Optional().Secret()
			s.Opt("--api-pw-env", "environment variable on the controller that holds the password")
			s.Pos("node_name", "name of the new node")
			s.Pos("api_host", "host of the target's API")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			const ns = "StorDriver/RemoteSpdk/"
			props := map[string]string{ns + "ApiHost": c.Args.Str("api_host")}
			for dest, key := range map[string]string{"api-port": "ApiPort", "api-user": "UserName",
				"api-user-env": "UserNameEnv", "api-pw-env": "UserPasswordEnv"} {
				if v := c.Args.Str(dest); v != "" {
					props[ns+key] = v
				}
			}
			pw, given, err := c.Secret("api-pw", "Password: ")
			if err != nil {
				return err
			}
			if given {
				props[ns+"UserPassword"] = pw
			}
			port := v1.FlexInt(3366)
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.Create(ctx, v1.Node{
				Name:  c.Args.Str("node_name"),
				Type:  "Remote_Spdk",
				Props: props,
				NetInterfaces: []v1.NetInterface{{
					Name:                    "default",
					Address:                 "127.0.0.1",
					SatellitePort:           &port,
					SatelliteEncryptionType: "Plain",
				}},
			}, c.Opts()...))
		},
	}
}

func createEbs() *cli.Command {
	return &cli.Command{
		Name: "create-ebs-target", Aliases: []string{"cebst"}, Short: "Registers an EBS target as a node.",
		Args: func(s *args.Spec) {
			s.Pos("node_name", "name of the new node")
			s.Pos("ebs_remote_name", "the EBS remote to use")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.CreateEbs(ctx, v1.NodeCreateEbs{
				Name:          c.Args.Str("node_name"),
				EbsRemoteName: c.Args.Str("ebs_remote_name"),
			}, c.Opts()...))
		},
	}
}

func modify() *cli.Command {
	return &cli.Command{
		Name: "modify", Aliases: []string{"m"}, Short: "Changes the type of a node.",
		Args: func(s *args.Spec) {
			s.Opt("--node-type,-t", "type of the node").Choose(nodeTypes()...).IgnoreCase().WithDefault("satellite")
			s.Pos("node_name", "name of the node")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.Modify(ctx, c.Args.Str("node_name"),
				v1.NodeModify{NodeType: c.Args.Str("node-type")}, c.Opts()...))
		},
	}
}

// nodeCommand returns a command that sends one request for each node named in the positional argument
// argName.
func nodeCommand(name string, aliases []string, short, argName string,
	send func(context.Context, *client.Client, string, ...client.Option) (*client.Reply, error)) *cli.Command {
	return &cli.Command{
		Name: name, Aliases: aliases, Short: short,
		Args: func(s *args.Spec) {
			s.Flag("--async", "accepted for compatibility; has no effect").Hide()
			p := s.Pos(argName, "name of the node")
			if argName == "nodes" {
				p.OneOrMore()
			}
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ChangeEach(c.Args.List(argName), func(name string) (*client.Reply, error) {
				return send(ctx, api, name, c.Opts()...)
			})
		},
	}
}

func remove() *cli.Command {
	return nodeCommand("delete", []string{"d"}, "Removes a node with its resources.", "name",
		func(ctx context.Context, api *client.Client, name string, o ...client.Option) (*client.Reply, error) {
			return api.Nodes.Delete(ctx, name, o...)
		})
}

func lost() *cli.Command {
	return nodeCommand("lost", []string{"lo"}, "Removes a node that is permanently lost.", "name",
		func(ctx context.Context, api *client.Client, name string, o ...client.Option) (*client.Reply, error) {
			return api.Nodes.Lost(ctx, name, o...)
		})
}

func reconnect() *cli.Command {
	return nodeCommand("reconnect", []string{"rc"}, "Reconnects to the satellites of nodes.", "nodes",
		func(ctx context.Context, api *client.Client, name string, o ...client.Option) (*client.Reply, error) {
			return api.Nodes.Reconnect(ctx, name, o...)
		})
}

func restore() *cli.Command {
	return &cli.Command{
		Name: "restore", Aliases: []string{"rst"}, Short: "Returns an evicted or evacuating node to service.",
		Args: func(s *args.Spec) {
			s.Flag("--delete-resources", "delete the resources that remain on the node")
			s.Flag("--delete-snapshots", "also delete its snapshots, except those that no other node has")
			s.Pos("node_name", "name of the node")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.Restore(ctx, c.Args.Str("node_name"), v1.NodeRestore{
				DeleteResources: c.Args.Bool("delete-resources"), DeleteSnapshots: c.Args.Bool("delete-snapshots"),
			}, c.Opts()...))
		},
	}
}

func evacuate() *cli.Command {
	return &cli.Command{
		Name: "evacuate", Aliases: []string{"evac"}, Short: "Moves all resources off a node.",
		Args: func(s *args.Spec) {
			s.Opt("--target", "move to these nodes only").OneOrMore().Metavar("NODE_NAME").Exclusive("target")
			s.Opt("--do-not-target", "do not move to these nodes").OneOrMore().Metavar("NODE_NAME").Exclusive("target")
			s.Pos("node_name", "name of the node")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.Evacuate(ctx, c.Args.Str("node_name"), v1.NodeEvacuate{
				Target: c.Args.List("target"), DoNotTarget: c.Args.List("do-not-target"),
			}, c.Opts()...))
		},
	}
}

func setLogLevel() *cli.Command {
	return &cli.Command{
		Name: "set-log-level", Aliases: []string{"setloglevel"}, Short: "Sets the log level of a satellite.",
		Args: func(s *args.Spec) {
			s.Flag("--library,--lib", "set the level of the libraries too")
			s.Pos("node_name", "name of the node")
			s.Pos("level", "new level").Choose("ERROR", "WARN", "INFO", "DEBUG", "TRACE").IgnoreCase()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			log := &v1.SatelliteConfigLog{LevelLinstor: v1.LogLevel(c.Args.Str("level"))}
			if c.Args.Bool("library") {
				log = &v1.SatelliteConfigLog{Level: v1.LogLevel(c.Args.Str("level"))}
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.SetConfig(ctx, c.Args.Str("node_name"), v1.SatelliteConfig{Log: log},
				c.Opts()...))
		},
	}
}

func setProperty() *cli.Command {
	return cli.SetProperty([]cli.Positional{cli.Pos("node_name", "name of the node")},
		func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return api.Nodes.Modify(ctx, c.Args.Str("node_name"), v1.NodeModify{
				OverrideProps: p.Override,
				DeleteProps:   p.Delete,
			}, c.Opts()...)
		})
}

func listProperties() *cli.Command {
	return cli.ListProperties([]cli.Positional{cli.Pos("node_name", "name of the node")}, true,
		func(ctx context.Context, c *cli.Call) (map[string]string, error) {
			n, err := readNode(ctx, c, c.Args.Str("node_name"))
			return n.Props, err
		})
}

// readNode reads one node through the list endpoint, so that --from-file can replace the request.
func readNode(ctx context.Context, c *cli.Call, name string) (v1.Node, error) {
	nodes, _, err := cli.Read(c, func(api *client.Client, o ...client.Option) ([]v1.Node, error) {
		return api.Nodes.List(ctx, append(o, client.Filter("nodes", name))...)
	})
	if err != nil {
		return v1.Node{}, fmt.Errorf("cannot read the node: %w", err)
	}
	return cli.FindByName(nodes, "Node", name, func(n v1.Node) string { return n.Name })
}
