package remote

import (
	"fmt"
	"math"
	"os"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func limitOptions(s *args.Spec) {
	s.Opt("--max-rate", "KiB a second that all nodes together move to and from the remote; 0 is no limit").Int().Range(0, math.MaxInt32)
	s.Opt("--max-concurrent", "backups that are sent to the remote at a time; 0 is no limit").Int().Range(0, math.MaxInt32)
}

func limits(c *cli.Call) v1.RemoteLimits {
	return v1.RemoteLimits{MaxRateKiB: c.Args.Int32("max-rate"), MaxConcurrent: c.Args.Int32("max-concurrent")}
}

func caOption(s *args.Spec) {
	s.Opt("--ca-file", "PEM file of the certificate authority that vouches for the endpoint; an empty name trusts the hosts' authorities")
}

// caCertificate is the content of --ca-file; nil without the option.
func caCertificate(c *cli.Call) (*string, error) {
	if !c.Args.Given("ca-file") {
		return nil, nil
	}
	if c.Args.Str("ca-file") == "" {
		return new(""), nil
	}
	pem, err := os.ReadFile(c.Args.Str("ca-file"))
	if err != nil {
		return nil, fmt.Errorf("read --ca-file: %w", err)
	}
	return new(string(pem)), nil
}
