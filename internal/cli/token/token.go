// Package token implements the commands that manage API tokens.
package token

import (
	"context"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the token command.
func Command() *cli.Command {
	return &cli.Command{Name: "token", Short: "Manages API authentication tokens.",
		Sub: []*cli.Command{create(), list(), revoke()}}
}

func create() *cli.Command {
	return &cli.Command{
		Name:    "create",
		Aliases: []string{"c"},
		Short:   "Creates a token and prints it. The token cannot be displayed again.",
		Args: func(s *args.Spec) {
			s.Opt("--role", "role of the token (default: administrator)").Choose("receiver", "reader",
				"pool-creator", "platform", "operator", "provisioner", "administrator").IgnoreCase()
			s.Opt("-g,--resource-groups", "restrict an operator or a receiver to these resource groups").OneOrMore()
			s.Opt("--expires", "first day on which the token is no longer valid (YYYY-MM-DD)")
			s.Opt("--address", "the only IP address that the token may be used from")
			s.Pos("description", "owner or purpose of the token")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			reply, err := api.Controller.CreateToken(ctx, v1.CreateAuthToken{
				Description:    c.Args.Str("description"),
				Role:           c.Args.Str("role"),
				ResourceGroups: c.Args.List("resource-groups"),
				ExpiresAt:      c.Args.Str("expires"),
				IpFilter:       c.Args.Str("address"),
			}, c.Opts()...)
			if err := c.ShowChange(reply, err); err != nil {
				return err
			}
			if c.Globals.MachineReadable || c.Globals.Curl || c.Globals.DryRun {
				return nil
			}
			c.Printf("%s\n", reply.Ref("token"))
			return nil
		},
	}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the tokens, without their secrets.",
		Args: func(s *args.Spec) {
			s.Flag("-a,--all", "include revoked tokens")
			cli.DeclarePastable(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped,
				func(api *client.Client, o ...client.Option) (v1.AuthTokenListResponse, error) {
					return api.Controller.Tokens(ctx, o...)
				}, nil, func(l v1.AuthTokenListResponse) error { return show(c, l.List) })
		},
	}
}

func show(c *cli.Call, tokens []v1.AuthToken) error {
	t := c.Table().Columns("Id", "Description", "Role", "Address", "Created", "Expires", "State")
	for _, a := range tokens {
		state := "Active"
		switch {
		case a.DeletedAt != "" && !c.Args.Bool("all"):
			continue
		case a.DeletedAt != "":
			state = "Revoked"
		case !a.IsActive:
			state = "Off"
		}
		if a.AddressOnly {
			a.IpFilter += " (no secret)"
		}
		role := a.Role
		if len(a.ResourceGroups) > 0 {
			role += " of " + strings.Join(a.ResourceGroups, ", ")
		}
		t.TextRow(strconv.FormatInt(a.ID, 10), a.Description, role, a.IpFilter, datePart(a.CreatedAt),
			datePart(a.ExpiresAt), state)
	}
	return t.Render(c.Env.Out)
}

// datePart returns the date part of an RFC 3339 timestamp.
func datePart(stamp string) string {
	date, _, _ := strings.Cut(stamp, "T")
	return date
}

func revoke() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Revokes tokens.",
		Args: func(s *args.Spec) { s.Pos("id", "IDs of the tokens, as shown by 'token list'").OneOrMore() },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ChangeEach(c.Args.List("id"), func(id string) (*client.Reply, error) {
				n, err := strconv.ParseInt(id, 10, 64)
				if err != nil {
					return nil, cli.Usagef("Error: '%s' is not a token ID", id)
				}
				return api.Controller.DeleteToken(ctx, n, c.Opts()...)
			})
		},
	}
}
