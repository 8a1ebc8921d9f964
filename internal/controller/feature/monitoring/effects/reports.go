package effects

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

func (s *Service) listReports(_ context.Context, r *route.Request) ([]v1.ErrorReport, error) {
	within, err := timeRangeFilter(r)
	if err != nil {
		return nil, err
	}
	node, withContent := r.Query.Get("node"), strings.EqualFold(r.Query.Get("withContent"), "true")
	out := []v1.ErrorReport{}
	for _, e := range s.Reports.List() {
		if !within(e) || (node != "" && !strings.EqualFold(node, e.NodeName)) {
			continue
		}
		if !withContent {
			e.Text = ""
		}
		out = append(out, e)
	}
	return route.Page(r, out), nil
}

func (s *Service) countReports(context.Context, *route.Request) (v1.ErrorReportStats, error) {
	return v1.ErrorReportStats{Count: int64(len(s.Reports.List()))}, nil
}

// timeRangeFilter builds a filter from the query parameters since and to, which are Unix times in
// milliseconds.
func timeRangeFilter(r *route.Request) (func(v1.ErrorReport) bool, error) {
	since, to := int64(0), int64(1<<62)
	for key, at := range map[string]*int64{"since": &since, "to": &to} {
		v := r.Query.Get(key)
		if v == "" {
			continue
		}
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil {
			return nil, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid time.", v).
				Because("query parameter '%s' must be a Unix time in milliseconds", key).
				Fix("Specify a number.").WithStatus(http.StatusBadRequest)
		}
		*at = n
	}
	return func(e v1.ErrorReport) bool { return e.ErrorTime >= since && e.ErrorTime <= to }, nil
}

func reportHasID(e v1.ErrorReport, id string) bool {
	trim := func(n string) string {
		return strings.ToUpper(strings.TrimSuffix(strings.TrimPrefix(n, "ErrorReport-"), ".log"))
	}
	return trim(e.Filename) == trim(id)
}

// getReport returns a list with the requested report, or an empty list if it does not exist, as the API
// specifies.
func (s *Service) getReport(_ context.Context, r *route.Request) ([]v1.ErrorReport, error) {
	id := r.Param("reportid")
	for _, e := range s.Reports.List() {
		if reportHasID(e, id) {
			return []v1.ErrorReport{e}, nil
		}
	}
	return []v1.ErrorReport{}, nil
}

func (s *Service) deleteReports(_ context.Context, r *route.Request, in *v1.ErrorReportDelete) (v1.Plan, error) {
	n := s.deleteMatchingReports(r, func(e v1.ErrorReport) bool { return matchesDeleteRequest(e, *in) })
	return route.Reply(apicall.Info(v1.Deleted, strconv.Itoa(n)+" error report(s) deleted.")), nil
}

func (s *Service) deleteReport(_ context.Context, r *route.Request, _ *route.NoBody) (v1.Plan, error) {
	id := r.Param("reportid")
	n := s.deleteMatchingReports(r, func(e v1.ErrorReport) bool { return reportHasID(e, id) })
	rc := apicall.Info(v1.Deleted, "Error report deleted.")
	if n == 0 {
		rc = apicall.Info(v1.InfoNoop, "Error report '"+id+"' does not exist.")
	}
	return route.Reply(rc), nil
}

// deleteMatchingReports deletes the matching error reports and returns their number. A dry run only counts
// them.
func (s *Service) deleteMatchingReports(r *route.Request, match func(v1.ErrorReport) bool) int {
	if !r.DryRun {
		return s.Reports.Delete(match)
	}
	n := 0
	for _, e := range s.Reports.List() {
		if match(e) {
			n++
		}
	}
	return n
}

func matchesDeleteRequest(e v1.ErrorReport, in v1.ErrorReportDelete) bool {
	anyOf := func(list []string, is func(string) bool) bool {
		return len(list) == 0 || slices.ContainsFunc(list, is)
	}
	idMatches := anyOf(in.IDs, func(id string) bool { return reportHasID(e, id) })
	nodeMatches := anyOf(in.Nodes, func(n string) bool { return strings.EqualFold(n, e.NodeName) })
	afterStart := in.Since == 0 || e.ErrorTime >= in.Since
	beforeEnd := in.To == 0 || e.ErrorTime <= in.To
	exceptionMatches := in.Exception == "" || e.Exception == in.Exception
	versionMatches := in.Version == "" || e.Version == in.Version
	return idMatches && nodeMatches && afterStart && beforeEnd && exceptionMatches && versionMatches
}
