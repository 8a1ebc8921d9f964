package render

import (
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// maxListedLeftovers is the number of leftovers that are listed by name. The rest are only counted.
const maxListedLeftovers = 8

// LeftoversWarning returns advice about DRBD resources on a host for which the cluster has no replica, or ""
// if there are none.
func LeftoversWarning(rs []link.DRBDRunning) string {
	if len(rs) == 0 {
		return ""
	}
	var names []string
	for _, r := range rs[:min(len(rs), maxListedLeftovers)] {
		names = append(names, r.Name)
	}
	text := strings.Join(names, ", ")
	if more := len(rs) - maxListedLeftovers; more > 0 {
		text += " and " + strconv.Itoa(more) + " more"
	}
	return "DRBD is running resources on this node for which the cluster has no replica: " + text +
		". Holdfast does not touch them, and new volumes get other minor numbers and ports. " +
		"They may hold data that exists nowhere else, especially after an old backup of the controller's database " +
		"was restored. Inspect them " +
		"before you stop one with 'drbdsetup down', and reconnect the node afterwards."
}
