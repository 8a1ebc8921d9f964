// Package status holds the command that says whether the data is safe and what needs
// somebody. It shows what the controller says and decides nothing itself.
package status

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command is the command status.
func Command() *cli.Command {
	return &cli.Command{Name: "status", Short: "Says whether the data is safe, and what needs you.", Run: run}
}

func run(ctx context.Context, c *cli.Call) error {
	return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.ClusterStatus, error) {
		return api.Status(ctx, o...)
	}, nil, func(s v1.ClusterStatus) error {
		r, n := s.Resources, s.Nodes
		c.Printf("%d of %d volumes have all their copies", r.Healthy, r.Total)
		for _, part := range []struct {
			count int
			words string
		}{{r.Unreachable, "cannot be used"}, {r.Unknown, "are in an unknown state"}, {r.Degraded, "lack copies"},
			{r.Unreplicated, "have disks that are not replicated"},
			{r.Syncing, "are being brought up to date"}, {r.Pending, "are not heard of yet"}} {
			if part.count > 0 {
				c.Printf(", %d %s", part.count, part.words)
			}
		}
		c.Printf(".\n%d of %d nodes are heard from.\n", n.Online, n.Total)
		for _, need := range s.Alerts {
			show(c, need)
		}
		if len(s.Alerts) == 0 {
			c.Printf("Nothing needs you.\n")
		}
		return nil
	})
}

func show(c *cli.Call, n v1.Alert) {
	text := "[" + n.Severity + "] "
	switch {
	case n.Resource != "":
		text += n.Resource + ": "
	case n.Count > 1:
		text += fmt.Sprintf("%d volumes (%s): ", n.Count, strings.Join(n.Resources[:min(3, len(n.Resources))], ", ")+more(len(n.Resources)))
	}
	text += n.Message
	if n.Since > 0 {
		text += " Since " + time.UnixMilli(n.Since).Local().Format(time.DateTime) + "."
	}
	width := max(40, c.Env.Width)
	c.Printf("\n%s\n", args.Wrap(text, width, ""))
	if n.Cause != "" {
		c.Printf("%s\n", args.Wrap("Why: "+strings.TrimSuffix(n.Cause, ".")+".", width, "  "))
	}
	c.Printf("%s\n", args.Wrap(n.Correction, width, "  "))
	if n.Command != "" {
		// Commands stay in one line, to be copied.
		c.Printf("    %s\n", n.Command)
	}
}

func more(n int) string {
	if n > 3 {
		return " …"
	}
	return ""
}
