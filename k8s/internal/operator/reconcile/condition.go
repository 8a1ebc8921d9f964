package reconcile

import (
	"cmp"
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// waiting says what a pass waits for; it is no fault.
type waiting struct{ what string }

// Error names what is awaited.
func (w waiting) Error() string { return w.what }

// queued says which nodes are evacuated first, because their number is limited.
type queued struct{ nodes string }

// Error names them.
func (q queued) Error() string {
	return "maxConcurrentEvacuations is reached; the node is evacuated after " + q.nodes
}

// set writes a condition: true without an error, else with its text.
func set(c *v1.Conditions, generation int64, kind string, err error, message string) {
	next := metav1.Condition{Type: kind, Status: metav1.ConditionTrue, Reason: v1.ReasonAsExpected, Message: cmp.Or(message, "as expected"), ObservedGeneration: generation}
	if err != nil {
		next.Status, next.Reason, next.Message = metav1.ConditionFalse, v1.ReasonError, explained(err)
		var (
			w waiting
			q queued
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

// explained is an error's text with its correction. Errors that are joined line by line each get their own.
func explained(err error) string {
	if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) == strings.Count(err.Error(), "\n")+1 {
		var lines []string
		for _, one := range joined.Unwrap() {
			lines = append(lines, explained(one))
		}
		return strings.Join(lines, "\n")
	}
	if refusal, ok := errors.AsType[*storage.APIError](err); ok {
		return strings.Replace(err.Error(), refusal.Error(), refusal.Explained(), 1)
	}
	if apierrors.IsForbidden(err) {
		return err.Error() + "; apply the operator's manifest or chart again, which has the roles that it needs"
	}
	return err.Error()
}
