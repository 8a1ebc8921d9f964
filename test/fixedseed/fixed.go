// Package fixedseed makes property tests deterministic, so that the result of the test suite does not depend
// on chance. Use `make explore` to search for new failing cases.
package fixedseed

import (
	"flag"
	"os"
	"testing"
)

// Explore is the environment variable that enables random seeds.
const Explore = "HOLDFAST_EXPLORE"

// Main is called from TestMain. It runs a package's tests with a fixed seed, unless -rapid.seed or the
// environment variable HOLDFAST_EXPLORE is set.
func Main(m *testing.M) {
	flag.Parse()
	if f := flag.Lookup("rapid.seed"); f != nil && f.Value.String() == f.DefValue && os.Getenv(Explore) == "" {
		if err := flag.Set("rapid.seed", "20261121"); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}
