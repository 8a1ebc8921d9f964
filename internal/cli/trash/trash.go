// Package trash implements the commands that list, restore and purge deleted resources.
package trash

import (
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

const entryHelp = "name of the deleted resource, or ID of its entry"

// Command returns the trash command.
func Command() *cli.Command {
	return &cli.Command{Name: "trash", Short: "Restores or purges deleted resources.",
		Sub: []*cli.Command{list(), restore(), purge()}}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the deleted resources that can be restored.",
		Args: func(s *args.Spec) { cli.DeclarePastable(s) },
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.TrashEntry, error) {
				return api.Trash.List(ctx, o...)
			}, nil, func(all []v1.TrashEntry) error { return showTable(c, all) })
		},
	}
}

func showTable(c *cli.Call, all []v1.TrashEntry) error {
	t := c.Table().Columns("ID", "Resource", "ResourceGroup", "Size", "Used", "Nodes", "Deleted", "Expires")
	hasClaims := slices.ContainsFunc(all, func(e v1.TrashEntry) bool { return e.Claim != "" })
	if hasClaims {
		t.Columns("Namespace", "Claim")
	}
	for _, e := range all {
		for _, node := range e.PendingNodes {
			e.Nodes = append(e.Nodes, node+" (pending)")
		}
		row := []string{e.ID, e.ResourceName, e.ResourceGroup, cli.FormatSize(e.SizeKiB), cli.FormatSize(e.UsedKiB),
			strings.Join(e.Nodes, ", "), cli.FormatDate(e.Deleted), cli.FormatDate(e.Expires)}
		if namespace, claim, _ := strings.Cut(e.Claim, "/"); hasClaims {
			row = append(row, namespace, claim)
		}
		t.TextRow(row...)
	}
	return t.Render(c.Env.Out)
}

func restore() *cli.Command {
	return &cli.Command{
		Name: "restore", Short: "Recreates a deleted resource with its data.",
		Args: func(s *args.Spec) {
			s.Opt("--as", "new name of the resource")
			s.Opt("--resource-group", "new resource group of the resource")
			s.Pos("entry", entryHelp)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			in := v1.TrashRestore{ResourceName: c.Args.Str("as"), ResourceGroup: c.Args.Str("resource-group")}
			return c.ShowChange(api.Trash.Restore(ctx, c.Args.Str("entry"), in, c.Opts()...))
		},
	}
}

func purge() *cli.Command {
	return &cli.Command{
		Name: "purge", Short: "Destroys the data of a deleted resource. This cannot be undone.",
		Args: func(s *args.Spec) {
			cli.DeclareYes(s)
			s.Flag("--all", "purge all entries")
			s.Pos("entry", entryHelp).Optional()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			if c.Args.Bool("all") == (c.Args.Str("entry") != "") {
				return cli.Usagef("Error: Specify either an entry or --all.")
			}
			if c.Args.Bool("all") {
				return purgeAll(ctx, c, api)
			}
			if err := c.Confirm(ctx, "This destroys the data of '"+c.Args.Str("entry")+"' for good."); err != nil {
				return err
			}
			return c.ShowChange(api.Trash.Purge(ctx, c.Args.Str("entry"), c.Opts()...))
		},
	}
}

func purgeAll(ctx context.Context, c *cli.Call, api *client.Client) error {
	all, err := api.Trash.List(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	question := fmt.Sprintf("This destroys the data of %d deleted resources for good.", len(all))
	if err := c.Confirm(ctx, question); err != nil {
		return err
	}
	for _, e := range all {
		if err := c.ShowChange(api.Trash.Purge(ctx, e.ID, c.Opts()...)); err != nil {
			return err
		}
	}
	return nil
}
