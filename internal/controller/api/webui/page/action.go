package page

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Action is a change that pages offer: a form, and the API's call that it stands for.
type Action struct {
	// Name is the action's address below /do/.
	Name string
	// Verb is what its button says, Title what its page does, with the object's name.
	Verb  string
	Title func(url.Values) string
	Text  string
	// Fields are what has to be said; the object that it is about is hidden among them.
	Fields func(Facts, url.Values) []Field
	Call   func(url.Values) (Call, []Wrong)
	// Each divides a form that names several objects into the forms of single calls; nil leaves
	// it whole.
	Each func(url.Values) []url.Values
	// AtOnce tells that the form takes a secret. No page repeats a secret, so that a plan could
	// not be confirmed: the change is tried without effect, and then made.
	AtOnce bool
	// Foresee says what follows that no plan of the API tells; nil for nothing.
	Foresee func(Facts, url.Values) string
	// Confirm gives what has to be typed once more where data is lost; nil asks for nothing.
	Confirm func(Facts, url.Values) string
	// Back leads to what was changed.
	Back func(url.Values) Link
}

// Field is one input of a form.
type Field struct {
	Name, Label, Help string
	// Kind is text, size, hidden, select or password.
	Kind    string
	Value   string
	Options []Option
	// Wrong says what is wrong with the value.
	Wrong string
}

// Option is one value of a field to choose from.
type Option struct{ Value, Text string }

// Wrong is what is wrong with a field.
type Wrong struct{ Field, Why string }

// Call is a call of the API with the command line that does the same.
type Call struct {
	Method, Path string
	Body         any
	Command      string
}

// Do is the page of an action: its form, the plan once it was asked for, and the answer.
type Do struct {
	Action, Title, Text, Verb string
	Fields                    []Field
	// Confirm is what has to be typed before data is lost; Confirmed what was.
	Confirm, Confirmed, Unconfirmed string
	AtOnce                          bool
	// Command is the same on the command line, with a line for each call.
	Command string
	Plan    *Plan
	// LeftOut are the messages of calls that are refused while others can be made.
	LeftOut []v1.ApiCallRc
	// Foreseen is what follows that the plan does not tell.
	Foreseen string
	// Print identifies the plan that was shown: what has changed since is shown again.
	Print   string
	Changed bool
	// Seen is the revision of the state that the page shows, Since what others have changed of
	// the same objects after the page before it was shown.
	Seen  int64
	Since []Change
	// Refused are the messages of a call that was not done, Answer those of one that was.
	Refused, Answer []v1.ApiCallRc
	// Back leads to where the change began, Next to what it has made.
	Back, Next Link
}

// Actions are all changes that pages offer.
func Actions() []Action {
	return slices.Concat(volumeActions(), replicaActions(), nodeActions(), interfaceActions(),
		storageActions(), groupActions(), snapshotActions(), protectionActions(), exportActions(), settingActions())
}

// FindAction finds an action by its name.
func FindAction(name string) (Action, bool) {
	all := Actions()
	i := slices.IndexFunc(all, func(a Action) bool { return a.Name == name })
	if i < 0 {
		return Action{}, false
	}
	return all[i], true
}

// Form is an action with the values that are known.
func (a Action) Form(f Facts, v url.Values) Do {
	// What the field "name" names does not exist before the change.
	before := maps.Clone(v)
	delete(before, "name")
	out := Do{Action: a.Name, Title: a.Title(v), Text: a.Text, Verb: a.Verb, AtOnce: a.AtOnce, Back: a.Back(before), Next: a.Back(v)}
	for _, field := range a.Fields(f, v) {
		if got := v[field.Name]; field.Kind == "hidden" && len(got) > 0 {
			for _, value := range got {
				field.Value = value
				out.Fields = append(out.Fields, field)
			}
			continue
		}
		// What was left empty stays so: it may differ from what holds now.
		if got := v[field.Name]; len(got) > 0 && field.Kind != "password" {
			field.Value = got[0]
		}
		out.Fields = append(out.Fields, field)
	}
	if a.Foresee != nil {
		out.Foreseen = a.Foresee(f, v)
	}
	if a.Confirm != nil {
		out.Confirm, out.Confirmed = a.Confirm(f, v), v.Get("confirm")
	}
	return out
}

// Calls are the calls of the API that a form stands for.
func (a Action) Calls(v url.Values) ([]Call, []Wrong) {
	forms := []url.Values{v}
	if a.Each != nil {
		forms = a.Each(v)
	}
	if len(forms) > mostCalls {
		return nil, []Wrong{{Why: "One change takes " + Count(mostCalls, "object") + " at most. Select fewer."}}
	}
	out := make([]Call, 0, len(forms))
	for _, form := range forms {
		c, wrong := a.Call(form)
		if len(wrong) > 0 {
			return nil, wrong
		}
		if slices.ContainsFunc(strings.Split(c.Path, "/")[1:], func(part string) bool { return part == "" || part == "." || part == ".." }) {
			return nil, []Wrong{{Why: "The address of this page does not name what is to be changed. Begin at the page of the object."}}
		}
		if !safeToPaste(form) {
			c.Command = ""
		}
		out = append(out, c)
	}
	return out, nil
}

// mostCalls bounds what one form has planned, which takes the time of satellites.
const mostCalls = 200

// Secrets are the fields of a form whose values no page may have.
func (a Action) Secrets(f Facts, v url.Values) []string {
	var out []string
	for _, field := range a.Fields(f, v) {
		if field.Kind == "password" {
			out = append(out, field.Name)
		}
	}
	return out
}

// Mark notes what is wrong beside the fields, or above the form where no field can be seen.
func (d *Do) Mark(wrong []Wrong) {
	for _, w := range wrong {
		i := slices.IndexFunc(d.Fields, func(f Field) bool { return f.Name == w.Field && f.Kind != "hidden" })
		switch {
		case i >= 0:
			d.Fields[i].Wrong = w.Why
		case w.Field == "":
			d.Refused = append(d.Refused, v1.ApiCallRc{Message: w.Why})
		default:
			d.Refused = append(d.Refused, v1.ApiCallRc{Message: "The address of this page names no " + w.Field + ". Begin at the page of the object."})
		}
	}
}

// Blame notes a refusal beside the fields that it names, or whose values it quotes.
func (d *Do) Blame(refused []v1.ApiCallRc) {
	for i := range d.Fields {
		f := &d.Fields[i]
		if f.Kind == "hidden" || f.Value == "" {
			continue
		}
		for _, m := range refused {
			if (strings.Contains(m.Message+m.Cause, "'"+f.Value+"'") || strings.Contains(m.Cause, "field '"+f.Name+"'")) && f.Wrong == "" {
				f.Wrong = strings.TrimSpace(m.Message + " " + m.Correction)
			}
		}
	}
}

// Asks tells whether there is anything to fill in.
func (d Do) Asks() bool {
	return slices.ContainsFunc(d.Fields, func(f Field) bool { return f.Kind != "hidden" })
}

func hidden(name string) Field { return Field{Name: name, Kind: "hidden"} }

// at makes a path of the API.
func at(parts ...string) string {
	out := "/v1"
	for _, p := range parts {
		out += "/" + url.PathEscape(p)
	}
	return out
}

func needed(v url.Values, fields ...string) []Wrong {
	var out []Wrong
	for _, f := range fields {
		if strings.TrimSpace(v.Get(f)) == "" {
			out = append(out, Wrong{f, "Please fill this in."})
		}
	}
	return out
}

// nodeOptions are the nodes that pass.
func nodeOptions(w *model.World, pass func(*model.Node) bool) []Option {
	var out []Option
	for n := range w.Nodes.All {
		if n.Type.HasSatellite() && pass(n) {
			out = append(out, Option{n.Name, n.Name})
		}
	}
	return out
}
