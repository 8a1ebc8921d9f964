package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// ShowChange prints the reply to one modifying request and returns the command's result.
func (c *Call) ShowChange(r *client.Reply, err error) error {
	return c.ChangeEach([]string{""}, func(string) (*client.Reply, error) { return r, err })
}

// ChangeEach calls change once per name and prints all replies together. An error response to one change does
// not prevent the remaining changes.
func (c *Call) ChangeEach(names []string, change func(name string) (*client.Reply, error)) error {
	var rcs []v1.ApiCallRc
	var raw []json.RawMessage
	for _, name := range names {
		r, err := change(name)
		var api *client.APIError
		switch {
		case errors.As(err, &api) && len(api.RCs) > 0:
			rcs = append(rcs, api.RCs...)
			raw = append(raw, rawList(api.Raw)...)
		case err != nil:
			if showErr := c.showReplies(rcs, raw); showErr != nil && len(rcs) > 0 {
				return errors.Join(showErr, err)
			}
			return err
		case c.Globals.Curl: // the request was only printed
		case r.Plan != nil:
			if err := c.showPlan(r.Plan, r.Raw); err != nil {
				return err
			}
		default:
			rcs = append(rcs, r.RCs...)
			raw = append(raw, rawList(r.Raw)...)
		}
	}
	if c.Globals.Curl || (c.Globals.DryRun && len(rcs) == 0) {
		return nil
	}
	return c.showReplies(rcs, raw)
}

func rawList(raw []byte) []json.RawMessage {
	var list []json.RawMessage
	if json.Unmarshal(raw, &list) != nil {
		return nil
	}
	return list
}

// showAPIError prints a failed request and returns the exit code.
func (c *Call) showAPIError(e *client.APIError) int {
	if e.Status == http.StatusUnauthorized && c.tokenFileErr != nil {
		fmt.Fprintf(c.Env.Err, "Error: No token was sent: %s.\n", c.tokenFileErr)
	}
	if len(e.RCs) == 0 {
		fmt.Fprintf(c.Env.Err, "Error: HTTP-Status(%d)/%s\n", e.Status, e.Error())
		return ExitUnknown
	}
	return c.App.reportResult(c, c.showReplies(e.RCs, rawList(e.Raw)))
}

// showReplies prints messages. It returns an Exit if they include an error or, with --warn-as-error, a
// warning.
func (c *Call) showReplies(rcs []v1.ApiCallRc, raw []json.RawMessage) error {
	if !c.Globals.MachineReadable || c.App.report != nil {
		for _, rc := range rcs {
			c.ShowReply(rc)
		}
		return c.exitFor(rcs)
	}
	// The linstor client exits with 0 whenever it prints JSON.
	if err := c.PrintJSON(append([]json.RawMessage{}, raw...)); err != nil || c.IsLinstor() {
		return err
	}
	return c.exitFor(rcs)
}

// ShowProblems prints only the warnings and errors among messages, for a command that describes its success itself.
// It returns an Exit if they include an error or, with --warn-as-error, a warning.
func (c *Call) ShowProblems(rcs []v1.ApiCallRc) error {
	for _, rc := range rcs {
		if isProblem(rc) {
			c.ShowReply(rc)
		}
	}
	return c.exitFor(rcs)
}

func isProblem(rc v1.ApiCallRc) bool { return rc.RetCode.IsError() || rc.RetCode.IsWarning() }

func (c *Call) exitFor(rcs []v1.ApiCallRc) error {
	if v1.HasError(rcs) || (c.Globals.WarnAsError && slices.ContainsFunc(rcs, isProblem)) {
		return &Exit{Code: ExitAPI}
	}
	return nil
}

// ShowReply prints one message.
func (c *Call) ShowReply(rc v1.ApiCallRc) {
	switch {
	case c.IsLinstor():
		c.showLinstorReply(rc)
	case isProblem(rc):
		c.writeReply(c.Env.Err, rc)
	case c.App.report == nil:
		c.writeReply(c.Env.Out, rc)
	}
	if c.App.report != nil {
		c.App.report.add(rc)
	}
}

func severityOf(rc v1.ApiCallRc) string {
	switch {
	case rc.RetCode.IsError():
		return "error"
	case rc.RetCode.IsWarning():
		return "warning"
	case rc.RetCode.IsInfo():
		return "info"
	}
	return "success"
}

// writeReply writes a message with one line for each of its parts. It omits details that only give a UUID.
func (c *Call) writeReply(w io.Writer, rc v1.ApiCallRc) {
	prefix := map[string]string{
		"error":   c.Paint("Error:", table.Red) + " ",
		"warning": c.Paint("Warning:", table.Yellow) + " ",
	}[severityOf(rc)]
	fmt.Fprintf(w, "%s%s\n", prefix, rc.Message)
	if hasOnlyUUID(rc) {
		rc.Details = ""
	}
	rc.Correction = c.App.withProgName(rc.Correction)
	parts := [][2]string{{"Cause: ", rc.Cause}, {"Correction: ", rc.Correction}, {"", rc.Details}}
	if severityOf(rc) == "success" { // there is nothing to correct, so it is advice
		parts[1], parts[2] = parts[2], [2]string{"", rc.Correction}
	}
	for _, part := range parts {
		if part[1] != "" {
			fmt.Fprintf(w, "  %s%s\n", part[0], strings.ReplaceAll(strings.TrimSpace(part[1]), "\n", "\n  "))
		}
	}
	if len(rc.ErrorReportIDs) > 0 {
		fmt.Fprintf(w, "  Report: %s error-reports show %s\n", c.Prog(), strings.Join(rc.ErrorReportIDs, " "))
	}
}

// hasOnlyUUID reports whether a message confirms the change of an object, with its UUID as the only detail.
func hasOnlyUUID(rc v1.ApiCallRc) bool {
	uuid := rc.ObjRefs["UUID"]
	return uuid != "" && strings.HasSuffix(rc.Details, ": "+uuid)
}

func (c *Call) showLinstorReply(rc v1.ApiCallRc) {
	tag, color := "SUCCESS", table.Lime
	switch {
	case rc.RetCode.IsError():
		tag, color = "ERROR", table.Red
	case rc.RetCode.IsWarning():
		tag, color = "WARNING", table.Yellow
	case rc.RetCode.IsInfo():
		tag, color = "INFO", table.Blue
	}
	// The newline is inside the colored part, as in the linstor client, because scripts compare this exact
	// text.
	c.Printf("%s", c.Paint(tag+":\n", color))
	if rc.Cause != "" || rc.Correction != "" || rc.Details != "" {
		c.Printf("Description:\n")
	}
	c.Printf("%s\n", indent(rc.Message))
	for _, part := range [][2]string{{"Cause:", rc.Cause}, {"Correction:", rc.Correction}, {"Details:", rc.Details}} {
		if part[1] != "" {
			c.Printf("%s\n%s\n", part[0], indent(part[1]))
		}
	}
	if len(rc.ErrorReportIDs) > 0 {
		c.Printf("Show reports:\n%s\n", indent(c.Prog()+" error-reports show "+strings.Join(rc.ErrorReportIDs, " ")))
	}
}

func indent(s string) string {
	return "    " + strings.ReplaceAll(strings.TrimRight(s, "\n"), "\n", "\n    ")
}

var quotedCommand = regexp.MustCompile(`'([a-z-]+) ([a-z-]+)`)

// withProgName makes the commands in a text ready to paste. The controller omits the name, which it does not know.
func (a *App) withProgName(text string) string {
	return quotedCommand.ReplaceAllStringFunc(text, func(start string) string {
		list := a.Commands
		for word := range strings.SplitSeq(start[1:], " ") {
			i := slices.IndexFunc(list, func(c *Command) bool { return c.Name == word })
			if i < 0 {
				return start
			}
			list = list[i].Sub
		}
		return "'" + a.Prog + " " + start[1:]
	})
}
