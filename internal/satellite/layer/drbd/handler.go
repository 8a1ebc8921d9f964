package drbd

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// handlers leaves out what DRBD may not run on this node: a handler is a command of root,
// and those who set properties are not root here.
func handlers(wanted []Option, programs []string) (kept []Option, barred []string) {
	for _, o := range wanted {
		program, err := toolopt.Handler(o.Value)
		switch {
		case err != nil:
			barred = append(barred, fmt.Sprintf("DRBD's handler %s is left out: %v.", oneLine(o.Name), err))
		case !slices.Contains(programs, program):
			barred = append(barred, fmt.Sprintf("DRBD's handler %s is left out: this node does not let DRBD run %s. "+
				"To allow it, add the program to 'handlers' in the section [drbd] of the node's linstor_satellite.toml and restart the satellite.", oneLine(o.Name), program))
		default:
			kept = append(kept, o)
		}
	}
	return kept, barred
}
