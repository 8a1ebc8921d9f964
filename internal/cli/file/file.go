// Package file implements the commands that manage external files.
package file

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the file command.
func Command() *cli.Command {
	return &cli.Command{
		Name:    "file",
		Aliases: []string{"f"},
		Short:   "Manages external files, which are deployed with resources.",
		Sub: []*cli.Command{list(), show(), modify(), remove(),
			deploymentCommand("deploy", "dep", "Deploys a file to all nodes of a resource.",
				func(ctx context.Context, api *client.Client, res, file string,
					o ...client.Option) (*client.Reply, error) {
					return api.ResourceDefinitions.DeployFile(ctx, res, file, o...)
				}),
			deploymentCommand("undeploy", "und", "Stops deploying a file with a resource.",
				func(ctx context.Context, api *client.Client, res, file string,
					o ...client.Option) (*client.Reply, error) {
					return api.ResourceDefinitions.UndeployFile(ctx, res, file, o...)
				}),
		},
	}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the files.", Args: cli.DeclarePastable,
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.ExternalFile, error) {
				return api.Files.List(ctx, o...)
			}, nil, func(l []v1.ExternalFile) error {
				t := c.Table().Columns("Path")
				for _, f := range l {
					t.TextRow(f.Path)
				}
				return t.Render(c.Env.Out)
			})
		},
	}
}

func fileNameArg(s *args.Spec) { s.Pos("file_name", "path of the file") }

func fetchContent(ctx context.Context, c *cli.Call, api *client.Client) ([]byte, error) {
	f, err := api.Files.Get(ctx, c.Args.Str("file_name"))
	if err != nil {
		return nil, err
	}
	text, err := base64.StdEncoding.DecodeString(f.Content)
	if err != nil {
		return nil, fmt.Errorf("invalid content of %s: %w", f.Path, err)
	}
	return text, nil
}

func show() *cli.Command {
	return &cli.Command{
		Name: "show", Aliases: []string{"s"}, Short: "Prints the content of a file.", Args: fileNameArg,
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			text, err := fetchContent(ctx, c, api)
			if err != nil {
				return err
			}
			_, err = c.Env.Out.Write(text)
			return err
		},
	}
}

func modify() *cli.Command {
	return &cli.Command{
		Name:    "modify",
		Aliases: []string{"m"},
		Short:   "Edits a file in an editor, or reads its content from standard input.",
		Args:    fileNameArg,
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			text, err := newContent(ctx, c, api)
			if err != nil {
				return err
			}
			f := v1.ExternalFile{Path: c.Args.Str("file_name"), Content: base64.StdEncoding.EncodeToString(text)}
			return c.ShowChange(api.Files.Modify(ctx, f.Path, f, c.Opts()...))
		},
	}
}

func newContent(ctx context.Context, c *cli.Call, api *client.Client) ([]byte, error) {
	if !c.Env.InTTY {
		return io.ReadAll(c.Env.In)
	}
	old, err := fetchContent(ctx, c, api)
	if err != nil && !client.IsNotFound(err) {
		return nil, err
	}
	text, err := c.Env.Edit(old)
	if err == nil && bytes.Equal(old, text) && len(old) > 0 {
		return nil, &cli.Exit{Msg: "Nothing was changed."}
	}
	return text, err
}

func remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Deletes a file.", Args: fileNameArg,
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Files.Delete(ctx, c.Args.Str("file_name"), c.Opts()...))
		},
	}
}

func deploymentCommand(
	verb, alias, short string,
	send func(context.Context, *client.Client, string, string, ...client.Option) (*client.Reply, error),
) *cli.Command {
	return &cli.Command{
		Name: verb, Aliases: []string{alias}, Short: short,
		Args: func(s *args.Spec) {
			fileNameArg(s)
			s.Pos("resource_name", "name of the resource")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(send(ctx, api, c.Args.Str("resource_name"), c.Args.Str("file_name"), c.Opts()...))
		},
	}
}
