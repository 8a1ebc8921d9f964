// Package remote implements the commands that manage remotes: S3 buckets, EBS endpoints and other clusters.
package remote

import (
	"context"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the remote command.
func Command() *cli.Command {
	return &cli.Command{Name: "remote", Short: "Manages remotes: S3 buckets, EBS and other clusters.",
		Sub: []*cli.Command{
			list(),
			{
				Name:    "create",
				Aliases: []string{"c"},
				Short:   "Adds a remote.",
				Sub:     []*cli.Command{createS3(), createLinstor(), createEbs()},
			},
			{
				Name:    "modify",
				Aliases: []string{"m"},
				Short:   "Changes a remote.",
				Sub:     []*cli.Command{modifyS3(), modifyLinstor(), modifyEbs()},
			},
			remove(),
			generateKey(),
		}}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the remotes.", Args: cli.DeclarePastable,
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.RemoteList, error) {
				return api.Remotes.List(ctx, o...)
			}, nil, func(l v1.RemoteList) error {
				t := c.Table().Columns("Name", "Type", "Info")
				for _, r := range l.S3Remotes {
					info := append([]string{s3Address(c, r)}, r.Features()...)
					t.TextRow(r.RemoteName, "S3", strings.Join(info, ", "))
				}
				for _, r := range l.LinstorRemotes {
					t.TextRow(r.RemoteName, "Linstor", r.URL)
				}
				for _, r := range l.EbsRemotes {
					t.TextRow(r.RemoteName, "EBS", fmt.Sprintf("%s, AZ: %s", r.Endpoint, r.AvailabilityZone))
				}
				return t.Render(c.Env.Out)
			})
		},
	}
}

// s3Address describes where a bucket is. LINSTOR's format is not an address, and is unreadable with a scheme.
func s3Address(c *cli.Call, r v1.S3Remote) string {
	if c.IsLinstor() {
		return fmt.Sprintf("%s.%s/%s", r.Region, r.Endpoint, r.Bucket)
	}
	return fmt.Sprintf("%s/%s, region %s", strings.TrimSuffix(r.Endpoint, "/"), r.Bucket, r.Region)
}

func remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Removes a remote.",
		Args: func(s *args.Spec) { s.Pos("name", "name of the remote") },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Remotes.Delete(ctx, c.Args.Str("name"), c.Opts()...))
		},
	}
}

// secretKey returns the secret_key argument, and prompts for it if it was omitted.
func secretKey(c *cli.Call) (string, error) {
	if s := c.Args.Str("secret_key"); s != "" || c.Args.Str("access_key") == "" {
		return s, nil
	}
	return c.PromptSecret("secret_key", "Secret key: ")
}

func createS3() *cli.Command {
	return &cli.Command{
		Name: "s3", Short: "Adds an S3 remote.",
		Args: func(s *args.Spec) {
			s.Flag("--use-path-style", "put the bucket into the path instead of the host name")
			s3Options(s)
			s.Pos("name", "name of the new remote")
			s.Pos("endpoint", "host of the S3 service")
			s.Pos("bucket", "name of the bucket")
			s.Pos("region", "region of the bucket")
			s.Pos("access_key", "access key; omitted with --credential-chain").Optional()
			s.Pos("secret_key", "secret key; prompted for if omitted").Optional().Secret()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			secret, err := secretKey(c)
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			r, err := s3FromArgs(c, secret)
			if err != nil {
				return err
			}
			r.UsePathStyle = c.Args.Bool("use-path-style")
			return c.ShowChange(api.Remotes.CreateS3(ctx, r, c.Opts()...))
		},
	}
}

func createLinstor() *cli.Command {
	return &cli.Command{
		Name: "linstor", Aliases: []string{"l"}, Short: "Adds a remote cluster.",
		Args: func(s *args.Spec) {
			s.Opt("--cluster-id", "the other cluster's ID")
			s.Opt("--passphrase", "the other cluster's passphrase; prompted for if no value is given").
				Optional().Secret()
			s.Opt("--token", "a token of the other cluster; prompted for if no value is given").Optional().Secret()
			s.Opt("--fingerprint",
				"SHA-256 fingerprint of the other controller's certificate, if no trusted CA has signed it")
			limitOptions(s)
			s.Pos("name", "name of the new remote")
			s.Pos("url", "address of the other controller")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			secret, _, err := c.Secret("passphrase", "Passphrase: ")
			if err != nil {
				return err
			}
			token, _, err := c.Secret("token", "Token: ")
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Remotes.CreateLinstor(ctx, v1.LinstorRemote{
				RemoteName:   c.Args.Str("name"),
				URL:          c.Args.Str("url"),
				ClusterID:    c.Args.Str("cluster-id"),
				Passphrase:   secret,
				Token:        token,
				Fingerprint:  c.Args.Str("fingerprint"),
				RemoteLimits: limitsFromArgs(c),
			}, c.Opts()...))
		},
	}
}

func createEbs() *cli.Command {
	return &cli.Command{
		Name: "ebs", Short: "Adds an EBS remote.",
		Args: func(s *args.Spec) {
			s.Opt("--endpoint", "address of the service")
			s.Opt("--region", "region of the service")
			s.Pos("name", "name of the new remote")
			s.Pos("availability_zone", "availability zone")
			s.Pos("access_key", "access key")
			s.Pos("secret_key", "secret key; prompted for if omitted").Optional().Secret()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			secret, err := secretKey(c)
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Remotes.CreateEbs(ctx, v1.EbsRemote{
				RemoteName:       c.Args.Str("name"),
				Endpoint:         c.Args.Str("endpoint"),
				Region:           c.Args.Str("region"),
				AvailabilityZone: c.Args.Str("availability_zone"),
				AccessKey:        c.Args.Str("access_key"),
				SecretKey:        secret,
			}, c.Opts()...))
		},
	}
}
