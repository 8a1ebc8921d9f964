package provider

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Explainer is a provider that knows what its tools complain about.
type Explainer interface {
	// Explain turns a step that ended with an unexpected code into a fault with
	// cause and correction; nil where the words of the tool mean nothing to it.
	Explain(c hostio.Cmd, r hostio.Result) error
}

// Unreadable is the fault of a device or pool whose line in a tool's output cannot be parsed.
func Unreadable(tool, object string) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "the state of %s is unknown", object).
		Because("%s prints an unusable value for it", tool).
		Fix("Run %s on the node and check its output for %s; the satellite retries.", tool, object)
}
