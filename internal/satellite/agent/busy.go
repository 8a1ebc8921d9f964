package agent

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// busyTimeout is how long a device may be in use before that is reported as a failure. udev and monitoring
// tools can open devices briefly at any time.
const busyTimeout = 5 * time.Second

// transientTimeout is how long a transient error is retried before it is reported as a failure.
const transientTimeout = 30 * time.Second

// transientErrors returns the messages of errors that resolve without intervention. Opening a DRBD device
// fails with EAGAIN during a cluster-wide state change, and such changes can collide.
func transientErrors() []string {
	return []string{"Resource temporarily unavailable", "Interrupted system call",
		"Concurrent state changes detected", "In transient state, retry", "Interrupted state change"}
}

// gracePeriod returns how long a problem is retried before it is reported as a failure.
func gracePeriod(p *v1.ApiCallRc) time.Duration {
	if p == nil {
		return 0
	}
	text := p.Message + " " + p.Cause
	if slices.ContainsFunc(transientErrors(), func(e string) bool { return strings.Contains(text, e) }) {
		return transientTimeout
	}
	if code := p.RetCode.Number(); code == v1.FailInUse.Number() || code == v1.FailResourceBusy.Number() {
		return busyTimeout
	}
	return 0
}

// applyGracePeriod turns a failure into work in progress during its grace period.
func (it *workItem) applyGracePeriod(rep *link.ResourceReport, now time.Time) {
	p := rep.Problem
	grace := gracePeriod(p)
	if rep.Progress != progressFailed || grace == 0 {
		it.busySince = time.Time{}
		return
	}
	if it.busySince.IsZero() {
		it.busySince = now
	}
	if now.Sub(it.busySince) >= grace {
		return
	}
	rep.Progress, rep.Activity, rep.Problem = progressWorking, p.Message, nil
	if p.Cause != "" {
		rep.Activity += " (" + p.Cause + ")"
	}
}
