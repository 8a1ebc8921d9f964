package webui

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
)

// A form has at most maxForm bytes and arrives within formTime: somebody unknown may have sent it.
const (
	maxForm  = 64 << 10
	formTime = 30 * time.Second
)

// receive reads the whole form of a request.
func receive(w http.ResponseWriter, r *http.Request) error {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	conn := http.NewResponseController(w)
	// Where the connection knows no deadline there is none to be kept.
	_ = conn.SetReadDeadline(time.Now().Add(formTime))
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxForm))
	_ = conn.SetReadDeadline(time.Time{})
	if err != nil {
		return fmt.Errorf("read a form: %w", err)
	}
	r.Body = io.NopCloser(bytes.NewReader(data))
	return nil
}

// action serves the form of a change, its plan, and the change itself.
func (s *Site) action(w http.ResponseWriter, r *http.Request) {
	a, ok := page.FindAction(r.PathValue("action"))
	if !ok {
		s.missing(w, r, "/", r.PathValue("action"))
		return
	}
	if err := r.ParseForm(); err != nil {
		http.Error(w, "The form could not be read: "+err.Error(), http.StatusBadRequest)
		return
	}
	f := s.facts()
	do := a.Form(f, r.Form)
	journal := s.cfg.State.Journal()
	if len(journal) > 0 {
		do.Seen = journal[0].Revision
	}
	if seen, err := strconv.ParseInt(r.PostForm.Get("seen"), 10, 64); err == nil {
		do.Since = page.Since(f.World, journal, r.Form, seen)
	}
	if r.Method == http.MethodPost || !do.Asks() {
		s.work(r, a, &do)
	}
	status := http.StatusOK
	if len(do.Refused) > 0 && len(do.Answer) == 0 {
		status = http.StatusConflict
	}
	s.show(w, r, status, "do", page.Frame{Title: do.Title, Section: section(do.Back.Href), Body: do})
}

func section(href string) string {
	for _, l := range page.Nav() {
		if l.Href != "/" && len(href) >= len(l.Href) && href[:len(l.Href)] == l.Href {
			return l.Href
		}
	}
	return ""
}

// work plans a change, and makes it if the plan that was confirmed is still the same.
func (s *Site) work(r *http.Request, a page.Action, do *page.Do) {
	calls, wrong := a.Calls(r.Form)
	if len(wrong) > 0 {
		do.Mark(wrong)
		return
	}
	able, plan, refused := s.plan(r, calls)
	if len(able) == 0 {
		do.Command, do.Refused = commands(calls), refused
		do.Blame(refused)
		return
	}
	calls, do.Command = able, commands(able)
	do.Plan, do.LeftOut = page.ShowPlan(plan), refused
	if !a.AtOnce {
		// No page has a trace of a secret.
		do.Print = fingerprint(calls, plan)
	}
	if r.Method != http.MethodPost || r.PostForm.Get("step") != "do" {
		return
	}
	switch {
	case !a.AtOnce && (r.PostForm.Get("print") != do.Print || len(do.Since) > 0):
		do.Changed = true
	case do.Confirm != "" && do.Confirmed != do.Confirm:
		do.Unconfirmed = fmt.Sprintf("Type %s to go on.", do.Confirm)
	default:
		do.Plan, do.Print = nil, ""
		do.Answer, do.Refused = s.change(r, calls)
		do.Blame(do.Refused)
	}
}

// commands gives the lines for all calls, or none: a part would not be the same.
func commands(calls []page.Call) string {
	lines := make([]string, len(calls))
	for i, c := range calls {
		if c.Command == "" {
			return ""
		}
		lines[i] = c.Command
	}
	return strings.Join(lines, "\n")
}

// fingerprint tells plans apart by what they change, not by how the nodes go about it.
func fingerprint(calls []page.Call, p v1.Plan) string {
	data, _ := json.Marshal([]any{calls, p.Changes, p.Redundancy})
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// plansAtOnce is how many calls are planned at a time: satellites have other things to do.
const plansAtOnce = 8

// plan asks what calls would do. It answers those that can be made, what they do together, and
// why the others are refused.
func (s *Site) plan(r *http.Request, calls []page.Call) (able []page.Call, all v1.Plan, refused []v1.ApiCallRc) {
	plans, refusals := make([]v1.Plan, len(calls)), make([][]v1.ApiCallRc, len(calls))
	var at errgroup.Group
	at.SetLimit(plansAtOnce)
	for i, c := range calls {
		at.Go(func() error {
			plans[i], refusals[i] = s.planOne(r, c)
			return nil
		})
	}
	_ = at.Wait() // None of them fails.
	for i, c := range calls {
		if len(refusals[i]) > 0 {
			refused = append(refused, refusals[i]...)
			continue
		}
		able, all = append(able, c), page.Join(all, plans[i])
	}
	return able, all, refused
}

func (s *Site) planOne(r *http.Request, call page.Call) (v1.Plan, []v1.ApiCallRc) {
	status, data := s.call(r, call, url.Values{"dry_run": {"true"}})
	var plan v1.Plan
	if status < http.StatusBadRequest && json.Unmarshal(data, &plan) == nil {
		for _, m := range plan.Messages {
			if m.RetCode.IsError() {
				return plan, []v1.ApiCallRc{m}
			}
		}
		return plan, nil
	}
	if status < http.StatusBadRequest {
		return plan, []v1.ApiCallRc{{Message: fmt.Sprintf("The API answered %d %s, and gave no plan.", status, http.StatusText(status))}}
	}
	return plan, messages(status, data)
}

// change makes calls and answers what was done, and what was refused. Satellites go on working on
// what takes long; nobody waits for many calls, one after the other.
func (s *Site) change(r *http.Request, calls []page.Call) (done, refused []v1.ApiCallRc) {
	wait := "5s"
	if len(calls) > 1 {
		wait = "false"
	}
	for _, c := range calls {
		status, data := s.call(r, c, url.Values{"wait": {wait}})
		all := messages(status, data)
		failed := slices.ContainsFunc(all, isError)
		for _, m := range all {
			// A change that was stored, and has then failed on a node, has messages of both kinds.
			if isError(m) || !failed && status >= http.StatusMultipleChoices {
				refused = append(refused, m)
			} else {
				done = append(done, m)
			}
		}
	}
	return done, refused
}

func isError(m v1.ApiCallRc) bool { return m.RetCode.IsError() }

// messages reads an answer: most calls give a list, a clone has it within an object, and the
// gateway's calls give one message or the target.
func messages(status int, data []byte) []v1.ApiCallRc {
	var list []v1.ApiCallRc
	if json.Unmarshal(data, &list) == nil && len(list) > 0 {
		return list
	}
	var object struct {
		Message  string
		Messages []v1.ApiCallRc
	}
	_ = json.Unmarshal(data, &object) // Any other answer has no words of its own.
	switch {
	case len(object.Messages) > 0:
		return object.Messages
	case object.Message != "":
		return []v1.ApiCallRc{{Message: object.Message}}
	case status < http.StatusMultipleChoices:
		return []v1.ApiCallRc{{Message: "It is done."}}
	}
	return []v1.ApiCallRc{{Message: fmt.Sprintf("The API answered %d %s.", status, http.StatusText(status))}}
}

// pass lets the one who asks read something of the API itself, with the rights of the session.
func (s *Site) pass(path string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		in := r.Clone(r.Context())
		in.URL = &url.URL{Path: path, RawQuery: r.URL.RawQuery}
		in.RequestURI = in.URL.RequestURI()
		s.credentials(in.Header, r)
		s.cfg.API.ServeHTTP(w, in)
	}
}

// call makes a call of the API for the one who asks: with the same rights, and under the
// same name in the journal.
func (s *Site) call(r *http.Request, call page.Call, query url.Values) (int, []byte) {
	var body []byte
	if call.Body != nil {
		var err error
		if body, err = json.Marshal(call.Body); err != nil {
			return http.StatusInternalServerError, nil
		}
	}
	u, err := url.Parse(call.Path)
	if err != nil {
		return http.StatusBadRequest, nil
	}
	merged := u.Query()
	maps.Copy(merged, query)
	u.RawQuery = merged.Encode()
	in := r.Clone(r.Context())
	in.Method, in.URL, in.RequestURI, in.Form, in.PostForm = call.Method, u, u.RequestURI(), nil, nil
	in.Body, in.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	in.Header.Set("Content-Type", "application/json")
	in.Header.Del("Accept-Encoding")
	s.credentials(in.Header, r)
	out := &memory{header: http.Header{}, status: http.StatusOK}
	s.cfg.API.ServeHTTP(out, in)
	return out.status, out.body.Bytes()
}

// memory takes an answer of the API.
type memory struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (m *memory) Header() http.Header         { return m.header }
func (m *memory) WriteHeader(status int)      { m.status = status }
func (m *memory) Write(p []byte) (int, error) { return m.body.Write(p) }
