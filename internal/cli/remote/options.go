package remote

import (
	"fmt"
	"math"
	"os"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func limitOptions(s *args.Spec) {
	s.Opt("--max-rate", "combined transfer rate of all nodes to and from the remote, in KiB/s; 0 means unlimited").
		Int().Range(0, math.MaxInt32)
	s.Opt("--max-concurrent", "maximum number of concurrent backups to the remote; 0 means unlimited").Int().
		Range(0, math.MaxInt32)
}

func limitsFromArgs(c *cli.Call) v1.RemoteLimits {
	return v1.RemoteLimits{MaxRateKiB: c.Args.Int32("max-rate"), MaxConcurrent: c.Args.Int32("max-concurrent")}
}

func caOption(s *args.Spec) {
	s.Opt("--ca-file",
		"PEM file with the CA certificate for the endpoint; an empty value selects the CAs that the hosts trust")
}

// caCertificate returns the content of --ca-file, or nil if the option was not given.
func caCertificate(c *cli.Call) (*string, error) {
	if !c.Args.Given("ca-file") {
		return nil, nil
	}
	if c.Args.Str("ca-file") == "" {
		return new(""), nil
	}
	pem, err := os.ReadFile(c.Args.Str("ca-file"))
	if err != nil {
		return nil, fmt.Errorf("cannot read --ca-file: %w", err)
	}
	return new(string(pem)), nil
}
