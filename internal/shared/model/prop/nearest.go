package prop

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/spelling"
)

// nearest finds the key of an object that someone most likely meant; empty if none
// is near enough.
func nearest(class Class, key string) string {
	wanted := strings.ToLower(key)
	limit := max(2, len(wanted)/4)
	best, found := limit+1, ""
	for _, k := range Keys(class) {
		candidate := strings.ToLower(k)
		d := spelling.Distance(wanted, candidate, best)
		if short := candidate[strings.LastIndexByte(candidate, '/')+1:]; short != candidate {
			// Half a key is a common slip: quorum for DrbdOptions/Resource/quorum.
			d = min(d, 1+spelling.Distance(wanted[strings.LastIndexByte(wanted, '/')+1:], short, best))
		}
		if d < best {
			best, found = d, k
		}
	}
	return found
}
