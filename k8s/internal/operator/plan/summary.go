package plan

import (
	"fmt"
	"strings"

	api "github.com/holdfast-storage/holdfast/api/v1"
)

// maxSummaryItems keeps a summary within the size limit of an event.
const maxSummaryItems = 10

// Summary formats the result of a dry run on the storage controller as one line, warnings first.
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
	if more := len(items) - maxSummaryItems; more > 0 {
		items = append(items[:maxSummaryItems], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(items, "; ")
}
