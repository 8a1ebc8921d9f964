package lvm_test

import (
	"flag"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// The -update flag rewrites the golden files. plantest.CheckGolden looks it up by name.
var _ = flag.Bool("update", false, "rewrite golden files")

func failedResult(stderr string) hostio.Result {
	return hostio.Result{ExitCode: 5, Stderr: []byte(stderr)}
}
