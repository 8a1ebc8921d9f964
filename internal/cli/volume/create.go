package volume

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// maxReplicas is the number of nodes that a DRBD resource can have.
const maxReplicas = 32

func create() *cli.Command {
	return &cli.Command{
		Name: "create", Short: "Creates a volume.", Native: true,
		Args: func(s *args.Spec) {
			s.Opt("--replicas", "number of nodes that store the data; the default is that of the group").
				Metavar("N").Range(1, maxReplicas)
			s.Opt("--group", "resource group, which decides the placement").WithDefault("DfltRscGrp")
			s.Flag("--encrypted", "encrypt the disks with LUKS; needs 'encryption create-passphrase'")
			s.Opt("--fs", "create a file system").Choose("ext4", "xfs")
			DeclareNoWait(s)
			s.Pos("name", nameHelp)
			s.Pos("size", "size, such as 500M or 20G; in GiB unless a unit is given")
		},
		Run: withAPI(runCreate),
	}
}

func runCreate(ctx context.Context, c *cli.Call, api *client.Client) error {
	sizeKiB, err := cli.ParseSizeArg(c.Args.Str("size"))
	if err != nil {
		return err
	}
	group, err := api.ResourceGroups.Get(ctx, c.Args.Str("group"))
	if err != nil {
		return err
	}
	filter, err := placementFor(ctx, api, group, cli.FlexInt(c, "replicas"), c.Args.Bool("encrypted"))
	if err != nil {
		return err
	}
	in := v1.ResourceGroupSpawn{ResourceDefinitionName: c.Args.Str("name"), VolumeSizes: []int64{sizeKiB},
		SelectFilter: filter}
	if fs := c.Args.Str("fs"); fs != "" {
		in.ResourceDefinitionProps = map[string]string{"FileSystem/Type": fs}
	}
	return Change{Subject: in.ResourceDefinitionName, Doing: "Creating", Done: "Created",
		Send: func(o ...client.Option) (*client.Reply, error) {
			return api.ResourceGroups.Spawn(ctx, c.Args.Str("group"), in, o...)
		}}.Apply(ctx, c, api)
}

// placementFor returns the settings that override those of the group. It refuses two results that a spawn accepts: a
// volume without disks, and one whose disks do not replicate to each other.
func placementFor(
	ctx context.Context, api *client.Client, group v1.ResourceGroup, replicas *v1.FlexInt, isEncrypted bool,
) (*v1.AutoSelectFilter, error) {
	var defaults v1.AutoSelectFilter
	if group.SelectFilter != nil {
		defaults = *group.SelectFilter
	}
	stack := strings.Fields(strings.ToUpper(strings.Join(defaults.LayerStack, " ")))
	if len(stack) == 0 {
		stack = []string{string(v1.LayerTypeDrbd), string(v1.LayerTypeStorage)}
	}
	count := replicas
	if count == nil {
		count = defaults.PlaceCount
	}
	switch {
	case count == nil || *count < 1:
		return nil, refuse("Resource group '%s' has no number of replicas.", "Add --replicas N.", group.Name)
	case *count > 1 && !slices.Contains(stack, string(v1.LayerTypeDrbd)):
		if cause := nodeShortage(ctx, api, int(*count)); cause != "" {
			return nil, refuse("The volume cannot have %d replicas: %s, and resource group '%s' has no DRBD layer.",
				"Use --replicas 1.", *count, cause, group.Name)
		}
		return nil, refuse("The volume cannot have %d replicas: resource group '%s' has no DRBD layer.",
			"Use --replicas 1, or choose a group with DRBD with --group.", *count, group.Name)
	}
	out := &v1.AutoSelectFilter{PlaceCount: replicas}
	if isEncrypted {
		out.LayerStack = withLUKS(stack)
	}
	return out, nil
}

// withLUKS inserts the LUKS layer as high as possible, so that caches hold only encrypted data.
func withLUKS(stack []string) []string {
	if slices.Contains(stack, string(v1.LayerTypeLuks)) {
		return stack
	}
	return slices.Insert(stack, slices.Index(stack, string(v1.LayerTypeDrbd))+1, string(v1.LayerTypeLuks))
}

func clone() *cli.Command {
	return &cli.Command{
		Name: "clone", Short: "Creates an independent copy of a volume, which may be in use.", Native: true,
		Args: func(s *args.Spec) {
			s.Opt("--group", "resource group of the copy; the default is that of the volume")
			DeclareNoWait(s)
			s.Pos("name", nameHelp)
			s.Pos("new_name", "name of the copy")
		},
		Run: withAPI(func(ctx context.Context, c *cli.Call, api *client.Client) error {
			source := c.Args.Str("name")
			in := v1.ResourceDefinitionCloneRequest{Name: c.Args.Str("new_name"), ResourceGroup: c.Args.Str("group")}
			return Change{Subject: in.Name, Doing: "Creating", Done: "Created",
				Send: func(o ...client.Option) (*client.Reply, error) {
					if c.Globals.DryRun {
						return api.ResourceDefinitions.PlanClone(ctx, source, in)
					}
					started, err := api.ResourceDefinitions.Clone(ctx, source, in, o...)
					reply := &client.Reply{}
					for _, rc := range started.Messages {
						reply.RCs = append(reply.RCs, *rc)
					}
					if err == nil {
						reply.Raw, err = json.Marshal(reply.RCs)
					}
					return reply, err
				}}.Apply(ctx, c, api)
		}),
	}
}
