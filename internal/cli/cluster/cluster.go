// Package cluster implements the commands that install a cluster and restart its nodes.
package cluster

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the cluster command.
func Command() *cli.Command {
	return &cli.Command{Name: "cluster", Short: "Installs a cluster, and restarts its nodes.",
		Sub: []*cli.Command{initialize(), rollingRestart()}}
}

func initialize() *cli.Command {
	return &cli.Command{
		Name: "init",
		Short: "Sets up this host (--local) or installs several hosts over ssh (--nodes), with a storage pool and a " +
			"resource group, and verifies them with a test volume. Run it again to resume, or to add hosts. " +
			"--dry-run stops after the plan.",
		Local: true, Streams: true,
		Args: func(s *args.Spec) {
			s.Flag("--local", "make this host a cluster of one node; needs root, but not ssh, DRBD or systemd")
			s.Opt("--nodes", "comma-separated host names or IP addresses, on the network for replication")
			s.Opt("--controllers", "number of controllers; they run on the first hosts").
				Choose("1", "3", "5").WithDefault("1")
			s.Opt("--device", "empty disks for an LVM thin pool, as PATH for all hosts or HOST=PATH for one; "+
				"without this option, volumes are stored in files").OneOrMore()
			s.Opt("--release", "directory with the release's archive and packages").WithDefault(".")
			s.Opt("--ssh", "remote shell command (default: ssh as root); other users need sudo without a password")
			s.Flag("--yes,-y", "do not ask for confirmation")
		},
		Run: run,
	}
}

func run(ctx context.Context, c *cli.Call) error {
	if c.Globals.Curl || c.Globals.MachineReadable {
		return cli.Usagef("Error: 'cluster init' supports neither --curl nor --machine-readable; nothing was done")
	}
	if !c.Args.Bool("local") && c.Args.Str("nodes") == "" {
		return cli.Usagef("Error: 'cluster init' needs --local for this host alone, or --nodes HOST,... for several")
	}
	words := []string{"cluster", "init"}
	for _, option := range []string{"nodes", "controllers", "release", "ssh"} {
		words = append(words, "--"+option+"="+c.Args.Str(option))
	}
	for _, device := range c.Args.List("device") {
		words = append(words, "--device="+device)
	}
	for _, flag := range []string{"local", "yes"} {
		if c.Args.Bool(flag) {
			words = append(words, "--"+flag)
		}
	}
	if c.Globals.DryRun {
		words = append(words, "--dry-run")
	}
	return c.Env.RunController(ctx, words)
}
