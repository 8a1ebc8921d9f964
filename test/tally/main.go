// Command tally reads the output of "go test -json". It prints one line per package, the output of failed tests, and
// the number of passed, failed and skipped tests, including subtests. It fails if a test or a build failed, if no
// test passed, or if a skip is not in the file given with -allowed-skips.
package main

import (
	"flag"
	"fmt"
	"os"
)

func main() {
	skipFile := flag.String("allowed-skips", "", "file that lists the allowed skips; without it, all are allowed")
	flag.Parse()
	t := newTally(os.Stdout)
	var err error
	if *skipFile != "" {
		t.allowed, err = readSkipList(*skipFile)
	}
	if err == nil {
		err = t.read(os.Stdin)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "tally:", err)
		os.Exit(2)
	}
	if !t.finish() {
		os.Exit(1)
	}
}
