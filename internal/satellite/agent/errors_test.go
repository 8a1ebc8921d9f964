package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func failedReport(message string, code v1.Code) *link.ResourceReport {
	return &link.ResourceReport{
		Name:     "web",
		Progress: progressFailed,
		Problem:  &v1.ApiCallRc{RetCode: code, Message: message, Cause: "why"},
	}
}

// TestErrorReports checks that an unchanged failure creates one report, which the problem refers to. Problems
// that the user can fix create no report.
func TestErrorReports(t *testing.T) {
	a := New(Config{Node: "n1", Version: "1"})
	r := a.outbox.open()
	it := &workItem{}
	record := func(rep *link.ResourceReport) (id string, created int) {
		t.Helper()
		a.recordError(it, rep)
		if rep.Problem != nil && len(rep.Problem.ErrorReportIDs) == 1 {
			id = rep.Problem.ErrorReportIDs[0]
		}
		return id, len(r.Take().Errors)
	}
	first, created := record(failedReport("a", v1.FailUnknownError))
	if first == "" || created != 1 {
		t.Errorf("the first failure: id %q, %d reports", first, created)
	}
	if again, created := record(failedReport("a", v1.FailUnknownError)); again != first || created != 0 {
		t.Errorf("the same failure: id %q, %d reports", again, created)
	}
	if other, created := record(failedReport("b", v1.FailImplementationError)); other == "" || other == first ||
		created != 1 {
		t.Errorf("another failure: id %q, %d reports", other, created)
	}
	if id, created := record(failedReport("c", v1.FailInUse)); id != "" || created != 0 {
		t.Errorf("device in use: id %q, %d reports", id, created)
	}
	if id, created := record(&link.ResourceReport{Name: "web", Progress: progressReady}); id != "" || created != 0 {
		t.Errorf("no failure: id %q, %d reports", id, created)
	}
}

// TestErrorReportsAreBounded checks the limits on the rate, size and backlog of error reports.
func TestErrorReportsAreBounded(t *testing.T) {
	b := errorReporter{node: "n1"}
	now := time.Unix(1_800_000_000, 0)
	seen := map[string]bool{}
	for i := range 100 {
		rep, ok := b.report("web", "work", &v1.ApiCallRc{Message: strings.Repeat("x", 1<<20)},
			now.Add(time.Duration(i)*time.Second))
		invalid := ok && (len(rep.Message) > maxTextBytes+10 || seen[rep.ID])
		if ok != (i < errorBurst) || invalid {
			t.Fatalf("report %d: created %v, %d bytes, id %s", i, ok, len(rep.Message), rep.ID)
		}
		seen[rep.ID] = true
	}
	if _, ok := b.report("web", "work", &v1.ApiCallRc{}, now.Add(errorWindow+time.Minute)); !ok {
		t.Error("no report was created after the window had passed")
	}
	o := newOutbox()
	for i := range 10 * maxQueuedErrors {
		o.addError(link.ErrorReport{TimeMS: int64(i)})
	}
	got := o.open().Take().Errors
	if len(got) != maxQueuedErrors || got[maxQueuedErrors-1].TimeMS != 10*maxQueuedErrors-1 {
		t.Errorf("%d reports are queued", len(got))
	}
}
