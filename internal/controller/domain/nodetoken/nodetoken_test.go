package nodetoken

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestIsOfPreviousHost(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		created, replaced time.Duration
		want              bool
	}{
		"created before":                    {-2, -1, true},
		"created after":                     {-1, -2, false},
		"created while the clock was ahead": {time.Hour, -1, true},
		"created for a future replacement":  {time.Hour, time.Hour, false},
	} {
		token, node := &model.Token{Created: now.Add(c.created)}, &model.Node{HostReplacedAt: new(now.Add(c.replaced))}
		if got := isOfPreviousHost(token, node, now); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
