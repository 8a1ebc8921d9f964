package notifier

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// maxRetryAfter limits for how long a receiver can have its notifications paused.
const maxRetryAfter = time.Hour

// statusError is an HTTP response other than a success.
type statusError struct {
	code       int
	retryAfter time.Duration
}

func (e *statusError) Error() string {
	return fmt.Sprintf("HTTP status %d %s", e.code, http.StatusText(e.code))
}

// parseRetryAfter accepts seconds or a date (RFC 9110, 10.2.3), and returns 0 for anything else.
func parseRetryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(header); err == nil {
		return min(max(time.Until(at), 0), maxRetryAfter)
	}
	return 0
}

// isRefusal reports whether a receiver objects to the content of a notification.
func isRefusal(failure error) bool {
	status, ok := errors.AsType[*statusError](failure)
	refusals := []int{http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity}
	return (ok && slices.Contains(refusals, status.code)) || errors.Is(failure, errRefusedMail)
}

// attempts is what the earlier deliveries to a receiver mean for the next.
//
// A receiver that refuses a notification may be refusing everything until someone repairs it. The notification is
// therefore skipped at first, and dropped only if it is refused again just after a later one has been accepted.
type attempts struct {
	// skipped counts the refused notifications at the head of the queue.
	skipped          int
	hasAcceptedLater bool
	// notBefore is the end of the pause that the receiver has asked for.
	notBefore time.Time
}

// after returns the state after a delivery from queue, and the IDs of the notifications that are settled.
func (a attempts) after(failure error, queue []v1.Notification) (_ attempts, settled []string) {
	status, hasStatus := errors.AsType[*statusError](failure)
	switch {
	case hasStatus && !isRefusal(failure):
		a.notBefore = time.Now().Add(status.retryAfter)
		return a, nil
	case a.skipped >= len(queue): // it was only a reminder
		return attempts{}, nil
	case isRefusal(failure) && a.hasAcceptedLater:
		return attempts{}, []string{queue[0].ID}
	case isRefusal(failure):
		return attempts{skipped: (a.skipped + 1) % len(queue)}, nil
	case !isDelivered(failure):
		return attempts{}, nil
	}
	// The accepted notification supersedes the earlier ones about the same problem.
	for _, n := range queue[:a.skipped+1] {
		if n.Group == queue[a.skipped].Group {
			settled = append(settled, n.ID)
		}
	}
	return attempts{hasAcceptedLater: len(settled) <= a.skipped}, settled
}

func isDelivered(failure error) bool { return failure == nil || errors.Is(failure, errPartlyDelivered) }
