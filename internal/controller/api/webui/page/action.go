package page

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/redact"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Action is a change that the web UI offers. It consists of a form and the API call that the form produces.
type Action struct {
	// Name is the path of the action below /do/.
	Name string
	// Button is the label of the submit button. Title returns the page title, including the name of the
	// object.
	Button string
	Title  func(url.Values) string
	Text   string
	// Fields returns the form fields. The object of the action is passed in hidden fields.
	Fields func(Facts, url.Values) []Field
	Call   func(url.Values) (Call, []FieldError)
	// Split divides a form that names several objects into one form for each call. If it is nil, the form
	// produces a single call.
	Split func(url.Values) []url.Values
	// Resolve, if set, adds what depends on the cluster to a copy of the form of one call.
	Resolve func(Facts, url.Values)
	// SkipPlan is set if the form contains a secret. No page repeats a secret, so a plan could not be
	// confirmed; the action is checked with a dry run and then executed immediately.
	SkipPlan bool
	// Warn, if set, returns a consequence of the action that the API's plan does not show.
	Warn func(Facts, url.Values) string
	// Confirm, if set, returns the text that the user must type to confirm a loss of data.
	Confirm func(Facts, url.Values) string
	// Back returns the link to the object of the action.
	Back func(url.Values) Link
	// Remainder, if set, says what is still to happen after the calls have succeeded, or returns "".
	Remainder func(Facts, url.Values) string
	// Related, if set, is a further link on the page with the result.
	Related Link
}

// Field is an input of a form.
type Field struct {
	Name, Label, Help string
	// Kind is text, size, hidden, select or password.
	Kind    string
	Value   string
	Options []Option
	// Error describes why the value is not valid.
	Error string
}

// isSecret reports whether the submitted value of the field must not appear in any page.
func (f Field) isSecret(v url.Values) bool {
	return f.Kind == "password" || redact.HasCredentials(f.Name, v.Get(f.Name))
}

// Option is a selectable value of a field.
type Option struct{ Value, Text string }

// FieldError is a validation error for a form field.
type FieldError struct{ Field, Message string }

// Call is an API request together with the equivalent command line.
type Call struct {
	Method, Path string
	Body         any
	Command      string
	// Next, if set, is sent once this call has succeeded. It has no plan, so this call must check that it is possible.
	Next *Call
}

// ActionPage is the page of an action: its form, the plan if it has been requested, and the result.
type ActionPage struct {
	Action, Title, Text, Button string
	Fields                      []Field
	// Confirm is the text that the user must type to confirm a loss of data. ConfirmInput is the text that
	// was typed, and ConfirmError is shown if it does not match.
	Confirm, ConfirmInput, ConfirmError string
	SkipPlan                            bool
	// Command is the equivalent command line, with one line for each call.
	Command string
	Plan    *Plan
	// Skipped contains the errors of the calls that are skipped while the other calls can proceed.
	Skipped []v1.ApiCallRc
	// Warning is a consequence of the action that the plan does not show.
	Warning string
	// PlanHash identifies the plan that was shown. If the plan has changed since then, it is shown again.
	PlanHash    string
	PlanChanged bool
	// Revision is the revision of the state that the page shows. ConcurrentChanges lists the changes that
	// other users made to the same objects after the previous page was shown.
	Revision          int64
	ConcurrentChanges []Change
	// Errors contains the messages of the calls that failed, and Results those of the calls that succeeded.
	Errors, Results []v1.ApiCallRc
	// Back links to the page on which the action started, and Next links to its result.
	Back, Next Link
	Related    Link
	// Remainder is the result of Action.Remainder.
	Remainder string
}

// Actions returns all actions of the web UI.
func Actions() []Action {
	return slices.Concat(volumeActions(), replicaActions(), nodeActions(), interfaceActions(),
		storageActions(), groupActions(), snapshotActions(), protectionActions(), exportActions(), settingActions(),
		operationActions(), notificationActions())
}

// FindAction returns the action with the given name.
func FindAction(name string) (Action, bool) {
	all := Actions()
	i := slices.IndexFunc(all, func(a Action) bool { return a.Name == name })
	if i < 0 {
		return Action{}, false
	}
	return all[i], true
}

// Form returns the page of an action, filled in with the given values.
func (a Action) Form(f Facts, v url.Values) ActionPage {
	// The object in the field "name" does not exist until the action has run.
	before := maps.Clone(v)
	delete(before, "name")
	out := ActionPage{
		Action:   a.Name,
		Title:    a.Title(v),
		Text:     a.Text,
		Button:   a.Button,
		SkipPlan: a.SkipPlan,
		Back:     a.Back(before),
		Next:     a.Back(v),
		Related:  a.Related,
	}
	for _, field := range a.Fields(f, v) {
		if got := v[field.Name]; field.Kind == "hidden" && len(got) > 0 {
			for _, value := range got {
				field.Value = value
				out.Fields = append(out.Fields, field)
			}
			continue
		}
		// A field that the user left empty stays empty, even if that differs from the current value.
		if got := v[field.Name]; len(got) > 0 && !field.isSecret(v) {
			field.Value = got[0]
		}
		out.Fields = append(out.Fields, field)
	}
	if a.Warn != nil {
		out.Warning = a.Warn(f, v)
	}
	if a.Confirm != nil {
		out.Confirm, out.ConfirmInput = a.Confirm(f, v), v.Get("confirm")
	}
	return out
}

// Calls returns the API calls for a submitted form.
func (a Action) Calls(f Facts, v url.Values) ([]Call, []FieldError) {
	forms := []url.Values{v}
	if a.Split != nil {
		forms = a.Split(v)
	}
	if len(forms) > maxCalls {
		return nil, []FieldError{
			{Message: "An action can change at most " + FormatCount(maxCalls, "object") + ". Select fewer objects."},
		}
	}
	out := make([]Call, 0, len(forms))
	for _, form := range forms {
		if a.Resolve != nil {
			form = maps.Clone(form)
			a.Resolve(f, form)
		}
		c, invalid := a.Call(form)
		if len(invalid) > 0 {
			return nil, invalid
		}
		isInvalidSegment := func(part string) bool { return part == "" || part == "." || part == ".." }
		if slices.ContainsFunc(strings.Split(c.Path, "/")[1:], isInvalidSegment) {
			return nil, []FieldError{
				{
					Message: "The URL of this page does not specify the object to change. " +
						"Start from the page of the object.",
				},
			}
		}
		if !safeToPaste(form) {
			c.Command = ""
		}
		out = append(out, c)
	}
	return out, nil
}

// maxCalls limits the number of calls for one form, because planning each call puts load on the satellites.
const maxCalls = 200

// SecretFields returns the names of the fields whose values must not appear in any page.
func (a Action) SecretFields(f Facts, v url.Values) []string {
	var out []string
	for _, field := range a.Fields(f, v) {
		if field.isSecret(v) {
			out = append(out, field.Name)
		}
	}
	return out
}

// SetFieldErrors shows each error next to its field, or above the form if the field is not visible.
func (p *ActionPage) SetFieldErrors(invalid []FieldError) {
	for _, w := range invalid {
		i := slices.IndexFunc(p.Fields, func(f Field) bool { return f.Name == w.Field && f.Kind != "hidden" })
		switch {
		case i >= 0:
			p.Fields[i].Error = w.Message
		case w.Field == "":
			p.Errors = append(p.Errors, v1.ApiCallRc{Message: w.Message})
		default:
			p.Errors = append(p.Errors,
				v1.ApiCallRc{
					Message: "The URL of this page does not specify a " + w.Field +
						". Start from the page of the object.",
				})
		}
	}
}

// AssignErrorsToFields shows each API error next to the fields that it names or whose values it quotes.
func (p *ActionPage) AssignErrorsToFields(errs []v1.ApiCallRc) {
	for i := range p.Fields {
		f := &p.Fields[i]
		if f.Kind == "hidden" || f.Value == "" {
			continue
		}
		for _, m := range errs {
			if (strings.Contains(m.Message+m.Cause, "'"+f.Value+"'") ||
				strings.Contains(m.Cause, "field '"+f.Name+"'")) && f.Error == "" {
				f.Error = strings.TrimSpace(m.Message + " " + m.Correction)
			}
		}
	}
}

// HasInputs reports whether the form has any visible fields.
func (p ActionPage) HasInputs() bool {
	return slices.ContainsFunc(p.Fields, func(f Field) bool { return f.Kind != "hidden" })
}

func hiddenField(name string) Field { return Field{Name: name, Kind: "hidden"} }

// apiPath builds an API path from unescaped segments.
func apiPath(parts ...string) string {
	out := "/v1"
	for _, p := range parts {
		out += "/" + url.PathEscape(p)
	}
	return out
}

const requiredMessage = "This field is required."

func checkRequired(v url.Values, fields ...string) []FieldError {
	var out []FieldError
	for _, f := range fields {
		if strings.TrimSpace(v.Get(f)) == "" {
			out = append(out, FieldError{f, requiredMessage})
		}
	}
	return out
}

// nodeOptions returns an option for each satellite node that matches.
func nodeOptions(w *model.World, match func(*model.Node) bool) []Option {
	var online, offline []Option
	for n := range w.Nodes.All {
		switch {
		case !n.Type.HasSatellite() || !match(n): // not a choice
		case w.Online(n.Name):
			online = append(online, Option{n.Name, n.Name})
		default:
			offline = append(offline, Option{n.Name, n.Name + " (offline)"})
		}
	}
	return append(online, offline...) // the first option is the default
}
