package reconcile

import (
	"cmp"
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// waitingError describes what a pass is waiting for. It is not a failure.
type waitingError struct{ message string }

// Error returns the description.
func (w waitingError) Error() string { return w.message }

// queuedError reports that an evacuation has to wait, because the number of concurrent evacuations is
// limited. nodes names the nodes that are evacuated first.
type queuedError struct{ nodes string }

// Error returns a message that names the nodes that are evacuated first.
func (q queuedError) Error() string {
	return "maxConcurrentEvacuations is reached; the node will be evacuated after " + q.nodes
}

// setCondition sets a condition to true if err is nil, and otherwise to false with the text of err.
func setCondition(c *v1.Conditions, generation int64, conditionType string, err error, message string) {
	next := metav1.Condition{
		Type:               conditionType,
		Status:             metav1.ConditionTrue,
		Reason:             v1.ReasonAsExpected,
		Message:            cmp.Or(message, "as expected"),
		ObservedGeneration: generation,
	}
	if err != nil {
		next.Status, next.Reason, next.Message = metav1.ConditionFalse, v1.ReasonError, describeError(err)
		var (
			w waitingError
			q queuedError
		)
		switch {
		case errors.As(err, &w):
			next.Reason = v1.ReasonInProgress
		case errors.As(err, &q):
			next.Reason = v1.ReasonWaiting
		}
	}
	meta.SetStatusCondition(&c.Conditions, next)
}

// describeError returns the text of an error with its correction. If errors were joined with one per line,
// each gets its own correction.
func describeError(err error) string {
	if joined, ok := err.(interface{ Unwrap() []error }); ok &&
		len(joined.Unwrap()) == strings.Count(err.Error(), "\n")+1 {
		var lines []string
		for _, inner := range joined.Unwrap() {
			lines = append(lines, describeError(inner))
		}
		return strings.Join(lines, "\n")
	}
	if apiErr, ok := errors.AsType[*storage.APIError](err); ok {
		return strings.Replace(err.Error(), apiErr.Error(), apiErr.Detailed(), 1)
	}
	if apierrors.IsForbidden(err) {
		return err.Error() + "; reapply the operator's manifest or chart, which contains the required roles"
	}
	return err.Error()
}
