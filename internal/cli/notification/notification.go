// Package notification implements the commands that manage the receivers of alerts, and silences.
package notification

import (
	"context"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the notification command.
func Command() *cli.Command {
	return &cli.Command{Name: "notification", Short: "Sends alerts to webhooks, Slack, e-mail and Alertmanager.",
		Sub: []*cli.Command{
			create(), list(),
			byName("test", "Sends a test notification.", "name of the receiver",
				(*client.MonitoringService).TestReceiver),
			byName("delete", "Deletes a receiver.", "name of the receiver", (*client.MonitoringService).DeleteReceiver),
			{Name: "silence", Short: "Suppresses notifications for some time.", Sub: []*cli.Command{
				createSilence(), listSilences(),
				byName("delete", "Ends a silence.", "ID of the silence", (*client.MonitoringService).DeleteSilence),
			}},
		}}
}

type namedRequest func(*client.MonitoringService, context.Context, string, ...client.Option) (*client.Reply, error)

// connectWithName refuses a URL in place of the name, because the controller logs names.
func connectWithName(c *cli.Call) (*client.Client, error) {
	if strings.Contains(c.Args.Str("name"), "/") {
		return nil, cli.Usagef("Error: a URL is in the place of the name; pass a name first, such as 'ops'")
	}
	return c.API()
}

func byName(name, short, help string, request namedRequest) *cli.Command {
	return &cli.Command{Name: name, Short: short, Args: func(s *args.Spec) { s.Pos("name", help) },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := connectWithName(c)
			if err != nil {
				return err
			}
			return c.ShowChange(request(api.Monitoring, ctx, c.Args.Str("name"), c.Opts()...))
		}}
}

func create() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Adds a receiver.",
		Args: func(s *args.Spec) {
			s.Opt("--from", "sender of the e-mails")
			s.Opt("--to", "recipients of the e-mails").OneOrMore().Additive()
			s.Flag("--critical-only", "omit warnings")
			s.Pos("kind", "kind of the receiver").Choose(v1.ReceiverKinds()...)
			s.Pos("name", "name of the new receiver")
			s.Pos("url", "URL of the webhook, the SMTP server or Alertmanager; prompted for if omitted").
				Optional().Secret()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			r := v1.NotificationReceiver{Name: c.Args.Str("name"), Kind: c.Args.Str("kind"),
				SecretURL: c.Args.Str("url"), From: c.Args.Str("from"), To: c.Args.List("to"),
				CriticalOnly: c.Args.Bool("critical-only")}
			api, err := connectWithName(c)
			if err == nil && r.SecretURL == "" {
				r.SecretURL, err = c.PromptSecret("url", "URL: ")
			}
			if err != nil {
				return err
			}
			return c.ShowChange(api.Monitoring.CreateReceiver(ctx, r, c.Opts()...))
		},
	}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the receivers.", Args: cli.DeclarePastable,
		Run: func(ctx context.Context, c *cli.Call) error {
			get := func(api *client.Client, o ...client.Option) ([]v1.NotificationReceiver, error) {
				return api.Monitoring.Receivers(ctx, o...)
			}
			return cli.Fetch(c, cli.Bare, get, nil, func(all []v1.NotificationReceiver) error {
				t := c.Table().Columns("Name", "Kind", "Address", "Pending", "Last_alert_sent", "Problem")
				for _, r := range all {
					pending := strconv.Itoa(r.Status.Pending)
					if r.CriticalOnly {
						r.Kind += ", critical only"
					}
					t.TextRow(r.Name, r.Kind, strings.Join(append([]string{r.Status.Address}, r.To...), ", "), pending,
						cli.FormatDate(r.Status.Delivered), r.Status.Problem)
				}
				return t.Render(c.Env.Out)
			})
		},
	}
}

func createSilence() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Silences the matching alerts, or all alerts.",
		Args: func(s *args.Spec) {
			s.Opt("--kind", "only alerts of this kind, which is the name of their runbook")
			s.Opt("--node", "only alerts of this node, including the consequences of its outage")
			s.Opt("--resource", "only alerts that concern this resource and no other")
			s.Opt("--comment", "reason for the silence")
			s.Pos("duration", "duration, such as 30m, 12h or 2d")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			for _, filter := range []string{"kind", "node", "resource"} {
				if c.Args.Given(filter) && c.Args.Str(filter) == "" {
					return cli.Usagef("Error: --%s is empty; omit it to match all alerts", filter)
				}
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Monitoring.CreateSilence(ctx, v1.Silence{AlertKind: c.Args.Str("kind"),
				Node: c.Args.Str("node"), Resource: c.Args.Str("resource"), Comment: c.Args.Str("comment"),
				Duration: c.Args.Str("duration")}, c.Opts()...))
		},
	}
}

func listSilences() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the active silences.", Args: cli.DeclarePastable,
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.Silence, error) {
				return api.Monitoring.Silences(ctx, o...)
			}, nil, func(all []v1.Silence) error {
				t := c.Table().Columns("ID", "Matches", "Until", "Comment")
				for _, s := range all {
					t.TextRow(s.ID, s.Scope(), cli.FormatDate(s.Until), s.Comment)
				}
				return t.Render(c.Env.Out)
			})
		},
	}
}
