package gateway

import (
	"context"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func (p protocol) create() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Creates a target with its volumes and starts it.",
		Args: func(s *args.Spec) {
			s.Opt("-r,--resource-group", "resource group of the volumes").WithDefault("DfltRscGrp")
			s.Flag("--gross", "sizes refer to the backing storage, including replication metadata")
			s.Opt("--resource-timeout", "how long to wait for the target, such as 30s")
			p.accessOptions(s)
			if p.kind == client.GatewayNFS {
				s.Opt("-p,--export-path", "comma-separated export paths, one for each volume").WithDefault("/")
				s.Opt("-f,--filesystem", "file system of the volumes").Choose("ext4", "xfs")
			}
			s.Pos(p.idArg, "name of the new target")
			s.Pos("service_ip", addressHelp)
			s.Pos("size", "size of each volume, such as 10G").OneOrMore()
		},
		Run: p.runCreate,
	}
}

func (p protocol) runCreate(ctx context.Context, c *cli.Call) error {
	t, err := p.targetFromArgs(c, c.Args.Str("service_ip"))
	if err != nil {
		return err
	}
	t.ResourceGroup, t.GrossSize = c.Args.Str("resource-group"), c.Args.Bool("gross")
	if text := c.Args.Str("resource-timeout"); text != "" {
		wait, err := time.ParseDuration(text)
		if err != nil {
			return cli.Usagef("Error: --resource-timeout: '%s' is not a valid duration; use a value such as 30s", text)
		}
		t.ResourceTimeout = int64(wait)
	}
	id := c.Args.Str(p.idArg)
	if t.Volumes, err = p.volumes(c); err != nil {
		return err
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	r, err := api.Gateway.Create(ctx, p.kind, t, c.Opts()...)
	if err == nil {
		p.warnIfOpen(c, t)
	}
	return p.showResult(c, r, err, id, "created")
}

// volumes returns the volumes of a new target, numbered from 1.
func (p protocol) volumes(c *cli.Call) ([]v1.GatewayVolume, error) {
	sizes, paths := c.Args.List("size"), splitList(c.Args.Str("export-path"))
	if p.kind == client.GatewayNFS && len(paths) != len(sizes) {
		return nil, cli.Usagef("Error: --export-path has %d paths for %d volumes; specify one path per volume, "+
			"separated by commas", len(paths), len(sizes))
	}
	var out []v1.GatewayVolume
	for i, text := range sizes {
		size, err := cli.ParseSize(text, "GiB")
		if err != nil {
			return nil, cli.Usagef("Error: %s", err)
		}
		v := v1.GatewayVolume{Number: i + 1, SizeKiB: size, FileSystem: c.Args.Str("filesystem")}
		if p.kind == client.GatewayNFS {
			v.ExportPath = paths[i]
		}
		out = append(out, v)
	}
	return out, nil
}

// splitList splits a list that is separated by commas or spaces.
func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
}

func (p protocol) putVolume() *cli.Command {
	return &cli.Command{
		Name: "add-volume", Short: "Adds a volume to a target, or grows the volume if it exists.",
		Args: func(s *args.Spec) {
			if p.kind == client.GatewayNFS {
				s.Opt("--export-path", "export path of the new volume, such as /images")
			}
			s.Pos(p.idArg, "the target")
			s.Pos("number", "volume number, starting at 1").Range(1, 65535)
			s.Pos("size", "size of the volume, such as 10G")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			size, err := cli.ParseSize(c.Args.Str("size"), "GiB")
			if err != nil {
				return cli.Usagef("Error: %s", err)
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			id, v := c.Args.Str(p.idArg), v1.GatewayVolume{Number: int(c.Args.Int("number")), SizeKiB: size}
			if p.kind == client.GatewayNFS {
				v.ExportPath = c.Args.Str("export-path")
			}
			r, err := api.Gateway.PutVolume(ctx, p.kind, id, v, c.Opts()...)
			return p.showResult(c, r, err, id, "has volume "+c.Args.Str("number"))
		},
	}
}

func (p protocol) deleteVolume() *cli.Command {
	return &cli.Command{
		Name: "delete-volume", Short: "Deletes a volume of a target with all its data.",
		Args: func(s *args.Spec) {
			s.Pos(p.idArg, "the target")
			s.Pos("number", "volume number, starting at 1").Range(1, 65535)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			id := c.Args.Str(p.idArg)
			r, err := api.Gateway.DeleteVolume(ctx, p.kind, id, int(c.Args.Int("number")), c.Opts()...)
			return p.showResult(c, r, err, id, "no longer has volume "+c.Args.Str("number"))
		},
	}
}
