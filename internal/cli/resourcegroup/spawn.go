package resourcegroup

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func spawn() *cli.Command {
	return &cli.Command{
		Name:    "spawn-resources",
		Aliases: []string{"spawn"},
		Short:   "Creates a resource from the group, with volumes of the given sizes.",
		Args: func(s *args.Spec) {
			s.Flag("-p,--partial", "allow fewer sizes than the group has volumes")
			s.Flag("-d,--definition-only", "create only the definitions, without replicas")
			s.Opt("--volume-passphrase", "passphrases of the volumes").ZeroOrMore().Secret()
			s.Opt("--external-name", "external name of the resource")
			s.Opt("--peer-slots", "number of peer slots in the DRBD metadata").Range(1, 31)
			cli.DeclareSelectOptions(s, "--place-count", "-l,--layer-list", "--providers,--prov")
			s.Pos("resource_group_name", "name of the group")
			s.Pos("resource_definition_name", "name of the new resource")
			s.Pos("volume_sizes", "sizes of the volumes, in GiB unless a unit is given").ZeroOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			req, err := SpawnRequest(c)
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceGroups.Spawn(ctx, c.Args.Str("resource_group_name"), req, c.Opts()...))
		},
	}
}

// SpawnRequest builds the request from the options of spawn-resources. The explain command also uses it.
func SpawnRequest(c *cli.Call) (v1.ResourceGroupSpawn, error) {
	req := v1.ResourceGroupSpawn{
		ResourceDefinitionName:         c.Args.Str("resource_definition_name"),
		ResourceDefinitionExternalName: c.Args.Str("external-name"),
		Partial:                        c.Args.Bool("partial"),
		DefinitionsOnly:                c.Args.Bool("definition-only"),
		PeerSlots:                      cli.FlexInt(c, "peer-slots"),
		VolumePassphrases:              c.Args.List("volume-passphrase"),
	}
	for _, text := range c.Args.List("volume_sizes") {
		size, err := cli.ParseSizeArg(text)
		if err != nil {
			return req, err
		}
		req.VolumeSizes = append(req.VolumeSizes, size)
	}
	var err error
	req.SelectFilter, err = c.SelectFilter("place-count")
	return req, err
}
