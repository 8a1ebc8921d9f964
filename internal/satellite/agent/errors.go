package agent

import (
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Limits for error reports. At most maxQueuedErrors reports wait for a controller, and at most errorBurst are
// created per errorWindow, since repeated failures add no information. Each text is truncated to
// maxTextBytes.
const (
	maxQueuedErrors = 32
	errorWindow     = 10 * time.Minute
	errorBurst      = 10
	maxTextBytes    = 8 << 10
)

// errorReporter creates error reports for unexpected failures. A report contains only the problem that the
// user sees, so it has no secrets.
type errorReporter struct {
	node, version string
	startTime     int64
	nextNumber    int
	// recent holds the times of the latest reports, oldest first.
	recent []time.Time
}

// isUnexpected reports whether a problem is an unknown or internal error rather than one that the user
// caused.
func isUnexpected(p *v1.ApiCallRc) bool {
	switch p.RetCode.Number() {
	case v1.FailUnknownError.Number(), v1.FailImplementationError.Number():
		return true
	}
	return false
}

// report creates an error report for a resource, or for the node if name is empty. It returns false if the
// rate limit is exceeded.
func (r *errorReporter) report(name, operation string, p *v1.ApiCallRc, now time.Time) (rep link.ErrorReport, ok bool) {
	for len(r.recent) > 0 && now.Sub(r.recent[0]) >= errorWindow {
		r.recent = r.recent[1:]
	}
	if len(r.recent) >= errorBurst {
		return rep, false
	}
	if r.startTime == 0 {
		r.startTime = now.Unix()
	}
	r.recent = append(r.recent, now)
	h := fnv.New32a()
	_, _ = h.Write([]byte(r.node))
	rep = link.ErrorReport{
		ID:         fmt.Sprintf("%08X-%05X-%06d", r.startTime, h.Sum32()&0xFFFFF, r.nextNumber),
		TimeMS:     now.UnixMilli(),
		Version:    r.version,
		Operation:  operation,
		Resource:   name,
		Message:    truncate(p.Message),
		Cause:      truncate(p.Cause),
		Correction: truncate(p.Correction),
		Details:    truncate(p.Details),
	}
	r.nextNumber++
	return rep, true
}

func truncate(text string) string {
	if len(text) <= maxTextBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxTextBytes], "") + " …"
}

// recordError creates an error report if a resource fails in a new way. It attaches the report's ID to the
// problem for as long as the failure stays the same. The caller must hold mu.
func (a *Agent) recordError(it *workItem, rep *link.ResourceReport) {
	if rep.Progress != progressFailed || rep.Problem == nil || !isUnexpected(rep.Problem) {
		if rep.Progress == progressReady || rep.Progress == progressDeleted {
			it.failure, it.errorID = "", ""
		}
		return
	}
	if failure := rep.Problem.Message + "\n" + rep.Problem.Cause; failure != it.failure {
		it.failure, it.errorID = failure, ""
		if e, ok := a.errorReporter.report(rep.Name, "reconcile the resource", rep.Problem, time.Now()); ok {
			it.errorID = e.ID
			a.outbox.addError(e)
		}
	}
	if it.errorID != "" {
		p := *rep.Problem
		p.ErrorReportIDs = []string{it.errorID}
		rep.Problem = &p
	}
}
