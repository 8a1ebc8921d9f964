package rest

import (
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

var wildcardPattern = regexp.MustCompile(`\{([^}.]+)(?:\.\.\.)?\}`)

// newRequest decodes a request.
func (s *Server) newRequest(r *http.Request, rt *route.Route) (req *route.Request, err error) {
	req = &route.Request{Route: rt, Path: map[string]string{}, Query: r.URL.Query(), Caller: caller(r),
		Actor: actor(r), RemoteAddr: r.RemoteAddr, LastEventID: r.Header.Get("Last-Event-ID"),
		Now: s.cfg.Now(), Progress: s.cfg.Progress, Monitor: s.cfg.Monitor,
		Decode: func(into any) error { return decode(r, rt, into) }}
	for _, m := range wildcardPattern.FindAllStringSubmatch(rt.Pattern, -1) {
		req.Path[m[1]] = r.PathValue(m[1])
	}
	if err := route.CheckPage(req); err != nil {
		return nil, err
	}
	if rt.In != nil {
		req.Body = reflect.New(rt.In).Interface()
		if err := req.Decode(req.Body); err != nil {
			return nil, err
		}
	}
	if rt.HasDryRun {
		req.DryRun = isDryRun(r)
		req.Wait, err = parseWait(req.Query.Get("wait"), s.cfg.DefaultWait)
	}
	return req, err
}

// isDryRun reports whether the caller wants only a plan. An unrecognized value counts as true, so that a typo
// never applies a change.
func isDryRun(r *http.Request) bool {
	q := r.URL.Query()
	switch strings.ToLower(q.Get("dry_run")) {
	case "false", "0", "no":
		return false
	}
	return q.Has("dry_run")
}

// parseWait returns how long a request waits for satellites.
func parseWait(text string, fallback time.Duration) (time.Duration, error) {
	text = strings.ToLower(text)
	switch text {
	case "", "true":
		return fallback, nil
	case "false":
		return 0, nil
	}
	wait, err := time.ParseDuration(text)
	if err != nil || wait < 0 {
		return 0, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid timeout.", text).
			Because("query parameter 'wait' must be a duration").
			Fix("Use true, false, or a duration such as 30s.").WithStatus(http.StatusBadRequest)
	}
	return wait, nil
}
