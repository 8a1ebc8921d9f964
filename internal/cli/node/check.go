package node

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// check delegates to the satellite binary, which knows the requirements of the providers and layers.
func check() *cli.Command {
	return &cli.Command{
		Name:  "check",
		Short: "Checks whether this host is ready to be a storage node, and prints a fix for each problem.",
		Local: true, Streams: true,
		Args: func(s *args.Spec) {
			s.Opt("--device", "also check that these disks are empty").OneOrMore()
			s.Flag("--controller", "also check the controller's ports")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			words := []string{"check"}
			for _, device := range c.Args.List("device") {
				words = append(words, "--device="+device)
			}
			if c.Args.Bool("controller") {
				words = append(words, "--controller")
			}
			if c.Globals.MachineReadable {
				words = append(words, "--json")
			}
			return c.Env.RunSatellite(ctx, words)
		},
	}
}
