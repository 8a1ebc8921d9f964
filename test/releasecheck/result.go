package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"
)

type status string

const (
	passed        status = "passed"
	passedOnRetry status = "passed only on retry"
	failed        status = "FAILED"
	notRun        status = "not run"
)

// interruptedLine ends the part of a log that counts. Later failures are caused by the interruption.
const interruptedLine = "release-check: interrupted"

// goLogPrefix is the position that package testing puts before a message.
const goLogPrefix = `(?m)^[ \t]*(?:\w+\.go:\d+: )?`

var (
	failureLine   = regexp.MustCompile(goLogPrefix + `(?:--- )?FAIL\b`)
	retryableLine = regexp.MustCompile(goLogPrefix + `RETRYABLE: (.*)`)
	skipLine      = regexp.MustCompile(`(?m)^[ \t]*--- SKIP|no tests to run`)
	skipReason    = regexp.MustCompile(goLogPrefix + `not run: (.*)`)
	missLine      = regexp.MustCompile(goLogPrefix + `MISS:? +(.*)`)
)

// result summarizes all attempts of a scenario.
type result struct {
	status status
	detail string
	// isFinal is set if no further attempt may be made.
	isFinal  bool
	duration time.Duration
	misses   []string
}

func (r result) formatDuration() string {
	if r.duration == 0 {
		return "-"
	}
	return r.duration.Round(time.Second).String()
}

// evaluate decides the result of a scenario. A failure counts regardless of the inputs, so that changing them does
// not clear it.
func evaluate(s *scenario, attempts []attempt) result {
	pending := "not started"
	var pass, firstFailure *result
	for _, a := range attempts {
		r := evaluateAttempt(a)
		switch {
		case r.status == failed:
			if r.isFinal || firstFailure != nil {
				r.isFinal = true
				return r
			}
			firstFailure, pass = &r, nil
		case r.status == notRun:
			pending = r.detail
		case slices.Equal(a.record.Inputs, s.inputs):
			pass = &r
		default:
			pending = "passed only with other modules, tools or FROM; see " + recordPath(a.logPath)
		}
	}
	if pass != nil && firstFailure != nil {
		pass.status, pass.detail = passedOnRetry, firstFailure.detail
	}
	return *cmp.Or(pass, firstFailure, &result{status: notRun, detail: cmp.Or(s.blocker, pending)})
}

func evaluateAttempt(a attempt) (r result) {
	log, _, _ := strings.Cut(a.log, interruptedLine)
	hasFailed := failureLine.MatchString(log)
	if a.record != nil {
		hasFailed = hasFailed || !a.record.Succeeded
		r.duration = a.record.Ended.Sub(a.record.Started)
	}
	for _, match := range missLine.FindAllStringSubmatch(log, -1) {
		r.misses = append(r.misses, match[1])
	}
	seeLog := "see " + a.logPath
	switch reason := firstMatch(retryableLine, log); {
	case hasFailed && reason != "":
		r.status, r.detail = failed, reason+"; "+seeLog
	case hasFailed:
		r.status, r.detail, r.isFinal = failed, seeLog, true
	case a.record == nil:
		r.status, r.detail = notRun, "interrupted, or still running"
	case skipLine.MatchString(log):
		r.status, r.detail = notRun, cmp.Or(firstMatch(skipReason, log), "skipped; "+seeLog)
	default:
		r.status, r.isFinal = passed, true
	}
	return r
}

func firstMatch(pattern *regexp.Regexp, text string) string {
	if match := pattern.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}
