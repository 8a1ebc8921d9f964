package plan

import (
	"fmt"
	"strings"

	api "github.com/holdfast-storage/holdfast/api/v1"
)

// summaryItems keeps a summary within the size of an event.
const summaryItems = 10

// Summary is a dry run of the storage controller in a line, warnings first.
func Summary(p *api.Plan) string {
	var items []string
	for _, m := range p.Messages {
		if m.RetCode.IsWarning() {
			items = append(items, strings.TrimSpace(m.Message+" "+m.Cause))
		}
	}
	for _, c := range p.Changes {
		item := fmt.Sprintf("%s %s %s", c.Action, c.Object, c.Name)
		if c.Node != "" && c.Node != c.Name {
			item += " on " + c.Node
		}
		items = append(items, item)
	}
	if more := len(items) - summaryItems; more > 0 {
		items = append(items[:summaryItems], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(items, "; ")
}
