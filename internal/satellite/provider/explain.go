package provider

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Explainer is implemented by providers that can interpret the error output of their tools.
type Explainer interface {
	// Explain converts the result of a command that exited with an unexpected code into an error with a cause
	// and a correction. It returns nil if it does not recognize the output.
	Explain(c hostio.Cmd, r hostio.Result) error
}

// UnparsableError returns the error for a device or pool whose line in a tool's output cannot be parsed.
func UnparsableError(tool, object string) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "the state of %s is unknown", object).
		Because("%s reports a value for it that cannot be parsed", tool).
		Fix("Run %s on the node and check its output for %s. The satellite retries automatically.", tool, object)
}
