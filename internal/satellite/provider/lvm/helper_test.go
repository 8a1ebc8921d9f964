package lvm_test

import (
	"flag"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// update makes the golden files anew; plantest.Golden looks it up.
var _ = flag.Bool("update", false, "rewrite golden files")

func result(stderr string) hostio.Result { return hostio.Result{ExitCode: 5, Stderr: []byte(stderr)} }
