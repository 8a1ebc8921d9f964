// Package token holds the commands of the tokens that clients of the API show.
package token

import (
	"context"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command is the object token.
func Command() *cli.Command {
	return &cli.Command{Name: "token", Short: "Manages the tokens with which clients are let in.",
		Sub: []*cli.Command{create(), list(), revoke()}}
}

func create() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Makes a token and prints it, this once.",
		Args: func(s *args.Spec) {
			s.Opt("--role", "what the token lets do; administrator if not given").Choose("reader", "pool-creator", "operator", "provisioner", "administrator").IgnoreCase()
			s.Opt("-g,--resource-groups", "limit an operator to what is in these resource groups").OneOrMore()
			s.Opt("--expires", "day from which the token is no longer valid, YYYY-MM-DD")
			s.Opt("--address", "the only IP address that the token may be used from")
			s.Pos("description", "who or what the token is for")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			reply, err := api.Controller.CreateToken(ctx, v1.CreateAuthToken{Description: c.Args.Str("description"), Role: c.Args.Str("role"),
				ResourceGroups: c.Args.List("resource-groups"), ExpiresAt: c.Args.Str("expires"), IpFilter: c.Args.Str("address")}, c.Opts()...)
			if err := c.Change(reply, err); err != nil || c.Globals.Machine || c.Globals.Curl || c.Globals.DryRun {
				return err
			}
			c.Printf("%s\n", reply.Ref("token"))
			return nil
		},
	}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the tokens, without what would let somebody in.",
		Args: func(s *args.Spec) {
			s.Flag("-a,--all", "also show those that were revoked")
			cli.Pastable(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) (v1.AuthTokenListResponse, error) {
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
		role := a.Role
		if len(a.ResourceGroups) > 0 {
			role += " of " + strings.Join(a.ResourceGroups, ", ")
		}
		t.Strings(strconv.FormatInt(a.ID, 10), a.Description, role, a.IpFilter, day(a.CreatedAt), day(a.ExpiresAt), state)
	}
	return t.Render(c.Env.Out)
}

// day is the date at the beginning of a time.
func day(stamp string) string {
	date, _, _ := strings.Cut(stamp, "T")
	return date
}

func revoke() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Revokes tokens: nobody gets in with them any more.",
		Args: func(s *args.Spec) { s.Pos("id", "numbers of the tokens, from the list").OneOrMore() },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.Each(c.Args.List("id"), func(id string) (*client.Reply, error) {
				n, err := strconv.ParseInt(id, 10, 64)
				if err != nil {
					return nil, cli.Usagef("Error: '%s' is not the number of a token", id)
				}
				return api.Controller.DeleteToken(ctx, n, c.Opts()...)
			})
		},
	}
}
