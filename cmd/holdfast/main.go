// Command holdfast is the command-line client. When it is invoked as linstor, only the name in its output
// changes.
package main

import (
	"os"

	"github.com/holdfast-storage/holdfast/internal/cli/all"
)

// version is set by the linker.
var version = "dev"

func main() { os.Exit(all.Main(version)) }
