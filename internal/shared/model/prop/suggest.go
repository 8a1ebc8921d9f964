package prop

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/spelling"
)

// suggestKey returns the key of the class that is most similar to a misspelled key, or "" if no key is
// similar enough.
func suggestKey(class Class, key string) string {
	input := strings.ToLower(key)
	limit := max(2, len(input)/4)
	best, found := limit+1, ""
	for _, k := range Keys(class) {
		candidate := strings.ToLower(k)
		d := spelling.Distance(input, candidate, best)
		if short := candidate[strings.LastIndexByte(candidate, '/')+1:]; short != candidate {
			// Users often omit the namespace, for example quorum instead of DrbdOptions/Resource/quorum.
			d = min(d, 1+spelling.Distance(input[strings.LastIndexByte(input, '/')+1:], short, best))
		}
		if d < best {
			best, found = d, k
		}
	}
	return found
}
