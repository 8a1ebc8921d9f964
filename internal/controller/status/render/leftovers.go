package render

import (
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// named is how many leftovers are named; more are counted.
const named = 8

// Leftovers says what can be done about DRBD resources of a host that the cluster has no replica
// for; empty where there are none.
func Leftovers(rs []link.DRBDRunning) string {
	if len(rs) == 0 {
		return ""
	}
	var names []string
	for _, r := range rs[:min(len(rs), named)] {
		names = append(names, r.Name)
	}
	text := strings.Join(names, ", ")
	if more := len(rs) - named; more > 0 {
		text += " and " + strconv.Itoa(more) + " more"
	}
	return "DRBD runs resources here that the cluster has no replica for: " + text + ". They are left alone, and new volumes get other minor numbers and ports. " +
		"They may hold data that nothing else has, above all after an old copy of the controller's database was restored: look into them " +
		"before you stop one with 'drbdsetup down'; reconnect the node afterwards."
}
