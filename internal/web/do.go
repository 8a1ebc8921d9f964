package web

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
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/web/page"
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
	do.Plan, do.LeftOut = &plan, refused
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
		do.Plan = nil
		do.Answer, do.Refused = s.change(r, calls)
	}
}

func commands(calls []page.Call) string {
	lines := make([]string, len(calls))
	for i, c := range calls {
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
		if status >= http.StatusBadRequest {
			refused = append(refused, messages(status, data)...)
			continue
		}
		done = append(done, messages(status, data)...)
	}
	return done, refused
}

func messages(status int, data []byte) []v1.ApiCallRc {
	var out []v1.ApiCallRc
	if json.Unmarshal(data, &out) == nil && len(out) > 0 {
		return out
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
