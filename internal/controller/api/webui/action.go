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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
)

// A form may be at most maxFormBytes long and must arrive within formTimeout, because its sender may be
// unauthenticated.
const (
	maxFormBytes = 64 << 10
	formTimeout  = 30 * time.Second
)

// bufferBody reads the entire request body into memory.
func bufferBody(w http.ResponseWriter, r *http.Request) error {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	conn := http.NewResponseController(w)
	// Ignore the error, because not every connection supports deadlines.
	_ = conn.SetReadDeadline(time.Now().Add(formTimeout))
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxFormBytes))
	_ = conn.SetReadDeadline(time.Time{})
	if err != nil {
		return fmt.Errorf("cannot read a form: %w", err)
	}
	r.Body = io.NopCloser(bytes.NewReader(data))
	return nil
}

// serveAction serves the form of an action, shows its plan, and executes it.
func (s *Site) serveAction(w http.ResponseWriter, r *http.Request) {
	a, ok := page.FindAction(r.PathValue("action"))
	if !ok {
		s.notFound(w, r, "/", r.PathValue("action"))
		return
	}
	if err := r.ParseForm(); err != nil {
		http.Error(w, "Cannot read the form: "+err.Error(), http.StatusBadRequest)
		return
	}
	f := s.facts()
	p := a.Form(f, r.Form)
	journal := s.cfg.State.Journal()
	if len(journal) > 0 {
		p.Revision = journal[0].Revision
	}
	if revision, err := strconv.ParseInt(r.PostForm.Get("revision"), 10, 64); err == nil {
		p.ConcurrentChanges = page.ChangesSince(f.World, journal, r.Form, revision)
	}
	if r.Method == http.MethodPost || !p.HasInputs() {
		s.planAndExecute(r, f, a, &p)
	}
	status := http.StatusOK
	if len(p.Errors) > 0 && len(p.Results) == 0 {
		status = http.StatusConflict
	}
	s.render(w, r, status, "action", page.Frame{Title: p.Title, Section: sectionOf(p.Back.Href), Body: p})
}

func sectionOf(href string) string {
	for _, l := range page.Nav() {
		if l.Href != "/" && len(href) >= len(l.Href) && href[:len(l.Href)] == l.Href {
			return l.Href
		}
	}
	return ""
}

// planAndExecute plans an action, and executes it if the user has confirmed a plan that is still current.
func (s *Site) planAndExecute(r *http.Request, f page.Facts, a page.Action, p *page.ActionPage) {
	calls, invalid := a.Calls(f, r.Form)
	if len(invalid) > 0 {
		p.SetFieldErrors(invalid)
		return
	}
	feasible, plan, errs := s.planAll(r, calls)
	if len(feasible) == 0 {
		p.Command, p.Errors = commandLines(calls), errs
		p.AssignErrorsToFields(errs)
		return
	}
	calls, p.Command = feasible, commandLines(feasible)
	p.Plan, p.Skipped = page.BuildPlan(plan), errs
	if !a.SkipPlan {
		// Actions with secrets get no hash, so that no page contains anything derived from a secret.
		p.PlanHash = planHash(calls, plan)
	}
	if r.Method != http.MethodPost || r.PostForm.Get("step") != "do" {
		return
	}
	switch {
	case !a.SkipPlan && (r.PostForm.Get("plan_hash") != p.PlanHash || len(p.ConcurrentChanges) > 0):
		p.PlanChanged = true
	case p.Confirm != "" && p.ConfirmInput != p.Confirm:
		p.ConfirmError = fmt.Sprintf("Type %s to confirm.", p.Confirm)
	default:
		p.Plan, p.PlanHash = nil, ""
		p.Results, p.Errors = s.execute(r, calls)
		p.AssignErrorsToFields(p.Errors)
		if a.Remainder != nil && len(p.Results) > 0 {
			p.Remainder = a.Remainder(f, r.Form)
		}
	}
}

// commandLines returns the equivalent command lines for all calls. It returns "" if any call has none, because a
// partial list would not be equivalent.
func commandLines(calls []page.Call) string {
	lines := make([]string, len(calls))
	for i, c := range calls {
		if c.Command == "" {
			return ""
		}
		lines[i] = c.Command
	}
	return strings.Join(lines, "\n")
}

// planHash identifies a plan by its changes, ignoring the steps that the nodes take.
func planHash(calls []page.Call, p v1.Plan) string {
	data, _ := json.Marshal([]any{calls, p.Changes, p.Redundancy})
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// planConcurrency limits the number of concurrent plan requests, to limit the load on the satellites.
const planConcurrency = 8

// planAll performs a dry run of each call. It returns the calls that would succeed, their combined plan, and the
// errors of the other calls.
func (s *Site) planAll(
	r *http.Request, calls []page.Call,
) (feasible []page.Call, combined v1.Plan, errs []v1.ApiCallRc) {
	plans, callErrs := make([]v1.Plan, len(calls)), make([][]v1.ApiCallRc, len(calls))
	var group errgroup.Group
	group.SetLimit(planConcurrency)
	for i, c := range calls {
		group.Go(func() error {
			plans[i], callErrs[i] = s.planOne(r, c)
			return nil
		})
	}
	_ = group.Wait() // The goroutines never return an error.
	for i, c := range calls {
		if len(callErrs[i]) > 0 {
			errs = append(errs, callErrs[i]...)
			continue
		}
		feasible, combined = append(feasible, c), page.MergePlans(combined, plans[i])
	}
	return feasible, combined, errs
}

func (s *Site) planOne(r *http.Request, call page.Call) (v1.Plan, []v1.ApiCallRc) {
	status, data := s.callAPI(r, call, url.Values{"dry_run": {"true"}})
	var plan v1.Plan
	if status < http.StatusBadRequest && json.Unmarshal(data, &plan) == nil {
		for _, msg := range plan.Messages {
			if msg.RetCode.IsError() {
				return plan, []v1.ApiCallRc{msg}
			}
		}
		return plan, nil
	}
	if status < http.StatusBadRequest {
		return plan, []v1.ApiCallRc{
			{Message: fmt.Sprintf("The API returned %d %s without a plan.", status, http.StatusText(status))},
		}
	}
	return plan, parseMessages(status, data)
}

// execute performs the calls and returns their success and error messages. With more than one call it does
// not wait for the satellites, which continue in the background.
func (s *Site) execute(r *http.Request, calls []page.Call) (done, errs []v1.ApiCallRc) {
	wait := "5s"
	if len(calls) > 1 {
		wait = "false"
	}
	for _, c := range calls {
		status, data := s.callAPI(r, c, url.Values{"wait": {wait}})
		all := parseMessages(status, data)
		failed := slices.ContainsFunc(all, isError)
		for _, msg := range all {
			// A change that was committed and then failed on a node has both kinds of messages.
			if isError(msg) || (!failed && status >= http.StatusMultipleChoices) {
				errs = append(errs, msg)
			} else {
				done = append(done, msg)
			}
		}
		if c.Next != nil && len(errs) == 0 {
			nextDone, nextErrs := s.execute(r, []page.Call{*c.Next})
			done, errs = append(done, nextDone...), nextErrs
		}
	}
	return done, errs
}

func isError(msg v1.ApiCallRc) bool { return msg.RetCode.IsError() }

// parseMessages extracts the messages from an API response. Most endpoints return a list, the clone endpoint
// returns the list inside an object, and gateway endpoints return a single message or the target.
func parseMessages(status int, data []byte) []v1.ApiCallRc {
	var list []v1.ApiCallRc
	if json.Unmarshal(data, &list) == nil && len(list) > 0 {
		return list
	}
	var object struct {
		Message  string
		Messages []v1.ApiCallRc
	}
	_ = json.Unmarshal(data, &object) // Other responses contain no message.
	switch {
	case len(object.Messages) > 0:
		return object.Messages
	case object.Message != "":
		return []v1.ApiCallRc{{Message: object.Message}}
	case status < http.StatusMultipleChoices:
		return []v1.ApiCallRc{{Message: "Done."}}
	}
	return []v1.ApiCallRc{{Message: fmt.Sprintf("The API returned %d %s.", status, http.StatusText(status))}}
}

// proxy returns a handler that forwards a request to an API path with the credentials of the session.
func (s *Site) proxy(path string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		in := r.Clone(r.Context())
		in.URL = &url.URL{Path: path, RawQuery: r.URL.RawQuery}
		in.RequestURI = in.URL.RequestURI()
		s.addCredentials(in.Header, r)
		s.cfg.API.ServeHTTP(w, in)
	}
}

// callAPI sends a request to the API on behalf of the user, with the user's permissions and under the user's
// name in the journal.
func (s *Site) callAPI(r *http.Request, call page.Call, query url.Values) (int, []byte) {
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
	s.addCredentials(in.Header, r)
	out := &responseBuffer{header: http.Header{}, status: http.StatusOK}
	s.cfg.API.ServeHTTP(out, in)
	return out.status, out.body.Bytes()
}

// responseBuffer is an http.ResponseWriter that stores an API response in memory.
type responseBuffer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (b *responseBuffer) Header() http.Header         { return b.header }
func (b *responseBuffer) WriteHeader(status int)      { b.status = status }
func (b *responseBuffer) Write(p []byte) (int, error) { return b.body.Write(p) }
