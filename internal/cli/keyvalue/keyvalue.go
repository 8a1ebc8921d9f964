// Package keyvalue implements the commands that manage the key-value store.
package keyvalue

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the key-value-store command.
func Command() *cli.Command {
	return &cli.Command{
		Name:    "key-value-store",
		Aliases: []string{"kv"},
		Short:   "Stores small amounts of data for other applications.",
		Sub:     []*cli.Command{list(), show(), modify()},
	}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the key-value store instances.", Args: cli.DeclarePastable,
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.KeyValueStore, error) {
				return api.KeyValues.List(ctx, o...)
			}, nil, func(list []v1.KeyValueStore) error {
				t := c.Table().Columns("Name")
				for _, kv := range list {
					t.TextRow(kv.Name)
				}
				return t.GroupBy().Render(c.Env.Out)
			})
		},
	}
}

func show() *cli.Command {
	return &cli.Command{
		Name: "show", Aliases: []string{"s"}, Short: "Prints the keys of an instance.",
		Args: func(s *args.Spec) {
			cli.DeclarePastable(s)
			s.Pos("instance", "name of the instance")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			list, err := api.KeyValues.List(ctx)
			if err != nil {
				return err
			}
			for _, kv := range list {
				if cli.SameName(kv.Name, c.Args.Str("instance")) {
					return c.ShowProps(kv.Props)
				}
			}
			// An instance exists only while it has keys, so an unknown instance is shown as empty.
			if c.Globals.MachineReadable {
				return c.PrintJSON([]any{})
			}
			return c.ShowProps(nil)
		},
	}
}

func modify() *cli.Command {
	return &cli.Command{
		Name: "modify", Aliases: []string{"m"}, Short: "Sets a key, or removes it if no value is given.",
		Args: func(s *args.Spec) {
			s.Pos("instance", "name of the instance")
			s.Pos("key", "key")
			s.Pos("value", "new value; omit it to remove the key").Optional()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			m := v1.KeyValueStoreModify{OverrideProps: map[string]string{c.Args.Str("key"): c.Args.Str("value")}}
			if c.Args.Str("value") == "" {
				m = v1.KeyValueStoreModify{DeleteProps: []string{c.Args.Str("key")}}
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.KeyValues.Modify(ctx, c.Args.Str("instance"), m, c.Opts()...))
		},
	}
}
