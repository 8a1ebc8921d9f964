package netoptions

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// MigrationWarnings warns if a request forbids two Primaries while a live migration of the resource allows them.
func MigrationWarnings(w *model.World, override map[string]string, definition string) []v1.ApiCallRc {
	m := w.LiveMigration(definition)
	if m == nil || !strings.EqualFold(override[namespace+"allow-two-primaries"], "no") {
		return nil
	}
	return []v1.ApiCallRc{{RetCode: v1.MaskWarn,
		Message:    fmt.Sprintf("Nodes '%s' and '%s' can still both open resource '%s'.", m.A, m.B, definition),
		Cause:      "a live migration overrides allow-two-primaries",
		Correction: "End it with 'resource unmake-available' on the node that does not use the resource."}}
}
