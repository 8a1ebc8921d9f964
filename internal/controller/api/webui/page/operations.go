package page

import (
	"net/url"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
)

// maxOperationRows limits the table of operations.
const maxOperationRows = 50

// OperationRow is a running or recent operation.
type OperationRow struct {
	v1.Operation
	At        time.Time
	Actor     string
	Remaining time.Duration
	// Action cancels or acknowledges the operation. It is empty if neither applies.
	Action Link
}

// operationRows returns the operations that match a filter: the running ones, and then the newest.
func operationRows(f Facts, filter ActivityFilter) []OperationRow {
	var running, ended []OperationRow
	for _, op := range status.Operations(f.World, f.Progress) {
		row := OperationRow{Operation: op, At: time.UnixMilli(op.Started), Actor: formatActors([]string{op.Requester})}
		if !filter.matches(op.Kind + " " + op.Subject + " " + row.Actor) {
			continue
		}
		if op.Progress != nil {
			row.Remaining = time.Duration(op.Progress.RemainingMS) * time.Millisecond
		}
		query := "?" + url.Values{"operation": {op.ID}}.Encode()
		if op.Alert {
			row.Action = Link{"Acknowledge", "/do/acknowledge-operation" + query}
		}
		if op.State == v1.OperationRunning {
			row.Action = Link{"Cancel", "/do/cancel-operation" + query}
			running = append(running, row)
		} else if !row.At.Before(filter.start(f.Now)) {
			ended = append(ended, row)
		}
	}
	all := slices.Concat(running, ended)
	return all[:min(len(all), maxOperationRows)]
}

func operationActions() []Action {
	return []Action{
		operationAction("cancel", "Cancel operation", "The operation stops, and its changes are undone."),
		operationAction("acknowledge", "Acknowledge failure", "The failure is no longer shown as an alert."),
	}
}

func operationAction(verb, button, text string) Action {
	return Action{
		Name:   verb + "-operation",
		Button: button,
		Title:  func(url.Values) string { return button },
		Back:   func(url.Values) Link { return Link{"Activity", "/activity"} },
		Text:   text,
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("operation")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "POST",
				Path:    apiPath("operations", v.Get("operation"), verb),
				Command: commandLine("holdfast", "operation", verb, v.Get("operation")),
			}, nil
		},
	}
}
