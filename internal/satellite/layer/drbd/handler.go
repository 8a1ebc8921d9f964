package drbd

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// filterHandlers drops the handlers that DRBD may not run on this node, and returns a warning for each.
// Handlers run as root, and a user who can set properties is not necessarily root on the node.
func filterHandlers(wanted []Option, allowed []string) (kept []Option, warnings []string) {
	for _, o := range wanted {
		binary, err := toolopt.ParseHandler(o.Value)
		switch {
		case err != nil:
			warnings = append(warnings, fmt.Sprintf("DRBD handler %s is omitted: %v.", oneLine(o.Name), err))
		case !slices.Contains(allowed, binary):
			warnings = append(warnings,
				fmt.Sprintf("DRBD handler %s is omitted: this node does not allow DRBD to run %s. To allow it, "+
					"add it to 'handlers' in the [drbd] section of the node's linstor_satellite.toml and restart the "+
					"satellite.", oneLine(o.Name), binary))
		default:
			kept = append(kept, o)
		}
	}
	return kept, warnings
}
