package cli

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// report is the one document that a command prints with --json; see docs/operations/scripting.md.
type report struct {
	OK       bool      `json:"ok"`
	Messages []message `json:"messages"`
	Result   any       `json:"result"`

	// out is the real output, and text is what the command has printed instead.
	out  io.Writer
	text bytes.Buffer
}

type message struct {
	// Severity is error, warning, info or success.
	Severity   string            `json:"severity"`
	Message    string            `json:"message"`
	Cause      string            `json:"cause,omitempty"`
	Correction string            `json:"correction,omitempty"`
	Details    string            `json:"details,omitempty"`
	Refs       map[string]string `json:"refs,omitempty"`
}

// wantsJSON reports whether a command line has the option --json, which may be abbreviated. It cannot rely on the
// parser, because the parser's errors are reported as JSON too.
func wantsJSON(words []string) bool {
	if end := slices.Index(words, "--"); end >= 0 {
		words = words[:end]
	}
	return slices.ContainsFunc(words, func(w string) bool {
		return strings.HasPrefix(w, "--j") && strings.HasPrefix("--json", w)
	})
}

// startReport diverts the output into a report.
func (a *App) startReport() {
	a.report = &report{Messages: []message{}, out: a.Env.Out}
	a.Env.Out, a.Env.OutTTY = &a.report.text, false
}

// dropReport undoes startReport, if it was called.
func (a *App) dropReport() {
	if a.report != nil {
		a.Env.Out, a.report = a.report.out, nil
	}
}

// finishReport prints the report, if there is one, and returns the exit code.
func (a *App) finishReport(code int) int {
	r := a.report
	if r == nil {
		return code
	}
	a.dropReport()
	r.OK = code == ExitOK
	if r.Result == nil && r.text.Len() > 0 {
		r.Result = r.text.String()
	}
	if err := printJSON(a.Env.Out, r); err != nil {
		return a.reportResult(nil, err)
	}
	return code
}

func (r *report) add(rc v1.ApiCallRc) {
	r.Messages = append(r.Messages, message{Severity: severityOf(rc), Message: rc.Message, Cause: rc.Cause,
		Correction: rc.Correction, Details: rc.Details, Refs: rc.ObjRefs})
}

// addFailure adds an error that did not come from the controller as a message.
func (r *report) addFailure(err error) {
	if exit, ok := errors.AsType[*Exit](err); ok && exit.Msg == "" {
		return // the messages or the result have the cause
	}
	text, correction, _ := strings.Cut(strings.TrimPrefix(err.Error(), "Error: "), CorrectionPrefix)
	r.add(v1.ApiCallRc{RetCode: v1.MaskError, Message: text, Correction: correction})
}
