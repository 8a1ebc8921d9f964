package volume

import (
	"context"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

const keyProtection = "Holdfast/DeleteProtection"

func resize() *cli.Command {
	return &cli.Command{
		Name: "resize", Short: "Grows a volume, which may be in use.", Native: true,
		SuggestFor: []string{"grow", "extend", "expand"},
		Args: func(s *args.Spec) {
			s.NegativeSizes = true
			DeclareNoWait(s)
			s.Pos("name", nameHelp)
			s.Pos("size", "new size, such as 40G, or an increase, such as +10G")
		},
		Run: withAPI(runResize),
	}
}

func runResize(ctx context.Context, c *cli.Call, api *client.Client) error {
	name := c.Args.Str("name")
	if strings.HasPrefix(c.Args.Str("size"), "-") {
		return refuse("Volumes cannot shrink: the end of a volume may contain data.",
			"Copy the data to a smaller volume.")
	}
	text, isIncrease := strings.CutPrefix(c.Args.Str("size"), "+")
	sizeKiB, err := cli.ParseSizeArg(text)
	if err != nil {
		return err
	}
	parts, err := api.VolumeDefinitions.List(ctx, name)
	if err != nil {
		return err
	}
	if len(parts) != 1 || parts[0].VolumeNumber == nil {
		return refuse("'%[2]s' has %[3]d volume definitions.",
			"Resize one with '%[1]s volume-definition set-size %[2]s NUMBER SIZE'.", c.Prog(), name, len(parts))
	}
	in := v1.VolumeDefinitionModify{SizeKiB: &sizeKiB}
	if isIncrease {
		sizeKiB += parts[0].SizeKiB
		in.ExpectedSizeKiB = &parts[0].SizeKiB
	}
	if sizeKiB < parts[0].SizeKiB {
		return refuse("'%s' cannot shrink from %s: the end of the volume may contain data.",
			"Specify a larger size, or copy the data to a smaller volume.", name, cli.FormatSize(parts[0].SizeKiB))
	}
	return Change{Subject: name, Doing: "Resizing", Done: "Resized", Resizes: true,
		Send: func(o ...client.Option) (*client.Reply, error) {
			return api.VolumeDefinitions.Modify(ctx, name, *parts[0].VolumeNumber, in, o...)
		}}.Apply(ctx, c, api)
}

func set() *cli.Command {
	return &cli.Command{
		Name: "set", Short: "Changes the replicas, the group, the protection or properties of a volume.", Native: true,
		Args: func(s *args.Spec) {
			s.Opt("--replicas", "number of nodes that store the data; 0 follows the group").
				Metavar("N").Range(0, maxReplicas)
			s.Opt("--group", "resource group; the data moves if the group requires it")
			s.Flag("--protect", "refuse to delete the volume").Exclusive("protection")
			s.Flag("--unprotect", "allow deleting the volume").Exclusive("protection")
			DeclareNoWait(s)
			s.Pos("name", nameHelp)
			s.Pos("property", "KEY=VALUE sets a property, and KEY= removes it").ZeroOrMore()
		},
		Run: withAPI(func(ctx context.Context, c *cli.Call, api *client.Client) error {
			in, err := modification(c)
			if err != nil {
				return err
			}
			return Change{Subject: c.Args.Str("name"), Doing: "Changing", Done: "Changed",
				SetsReplicas: in.ReplicaCount != nil,
				Send: func(o ...client.Option) (*client.Reply, error) {
					return api.ResourceDefinitions.Modify(ctx, c.Args.Str("name"), in, o...)
				}}.Apply(ctx, c, api)
		}),
	}
}

func modification(c *cli.Call) (v1.ResourceDefinitionModify, error) {
	in := v1.ResourceDefinitionModify{ReplicaCount: c.Args.Int32("replicas"), ResourceGroup: c.Args.Str("group"),
		OverrideProps: map[string]string{}}
	for _, property := range c.Args.List("property") {
		switch key, value, ok := strings.Cut(property, "="); {
		case !ok || key == "":
			return in, refuse("'%s' is not a property.", "Write KEY=VALUE, or KEY= to remove it.", property)
		case value == "":
			in.DeleteProps = append(in.DeleteProps, key)
		default:
			in.OverrideProps[key] = value
		}
	}
	if c.Args.Bool("protect") {
		in.OverrideProps[keyProtection] = "true"
	}
	if c.Args.Bool("unprotect") {
		in.OverrideProps[keyProtection] = "false"
	}
	if in.ReplicaCount == nil && in.ResourceGroup == "" && len(in.OverrideProps)+len(in.DeleteProps) == 0 {
		return in, refuse("There is nothing to change.",
			"Add --replicas, --group, --protect, --unprotect or KEY=VALUE.")
	}
	return in, nil
}

func move() *cli.Command {
	return &cli.Command{
		Name: "move", Short: "Moves a replica to another node while the volume stays in use.", Native: true,
		Args: func(s *args.Spec) {
			s.Opt("--to", "node that receives the replica").Metavar("NODE").Require()
			s.Opt("--from", "node that gives up its replica; required if there are several").Metavar("NODE")
			DeclareNoWait(s)
			s.Pos("name", nameHelp)
		},
		Run: withAPI(runMove),
	}
}

func runMove(ctx context.Context, c *cli.Call, api *client.Client) error {
	name, from, to := c.Args.Str("name"), c.Args.Str("from"), c.Args.Str("to")
	if to == "" {
		return refuse("--to is empty.", "Specify a node from '%s node list'.", c.Prog())
	}
	if from == "" {
		v, err := api.Volumes.Get(ctx, name)
		if err != nil {
			return err
		}
		switch nodes := diskNodes(v); len(nodes) {
		case 0:
			return refuse("'%[2]s' has no replica.", "See '%[1]s explain resource %[2]s'.", c.Prog(), name)
		case 1:
			from = nodes[0]
		default:
			return refuse("'%s' has replicas on %s.", "Choose the one to move, for example with --from %s.",
				name, strings.Join(nodes, ", "), nodes[0])
		}
	}
	return Change{Subject: name, Doing: "Moving", Done: "Moved",
		Send: func(o ...client.Option) (*client.Reply, error) {
			return api.Moves.Move(ctx, name, from, v1.MoveRequest{ToNode: to}, o...)
		}}.Apply(ctx, c, api)
}
