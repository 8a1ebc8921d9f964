package rest

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/space"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// registerRuntimeRoutes registers the endpoints that need more than the cluster state, because they query or
// change the running controller process or a satellite. handleJSON registers a function whose result is sent
// as JSON; s.handle registers a handler that writes its own response.
func (s *Server) registerRuntimeRoutes() {
	handleJSON := func(pattern string, f func(*http.Request) (any, error)) {
		method, path, _ := strings.Cut(pattern, " ")
		s.handle(method+" /v1"+path, func(w http.ResponseWriter, r *http.Request) {
			body, err := f(r)
			if err != nil {
				s.fail(w, r, err, 0)
				return
			}
			s.write(w, http.StatusOK, body)
		})
	}
	s.handle("GET /v1/controller/version", s.serveVersion)
	handleJSON("GET /controller/config", func(*http.Request) (any, error) { return s.settings(), nil })
	handleJSON("GET /controller/comparison", s.compare)
	s.handle("PUT /v1/controller/comparison", s.leaveSafeMode)
	s.handle("POST /v1/controller/recovery", s.recoverDatabase)
	s.handle("POST /v1/controller/rotate-ca", s.rotateAuthority)
	handleJSON("GET /error-reports", s.listReports)
	handleJSON("GET /journal", func(r *http.Request) (any, error) {
		return route.Page(&route.Request{Query: r.URL.Query()}, s.cfg.Engine.Journal()), nil
	})
	handleJSON("GET /error-reports/{reportid}", s.getReport)
	handleJSON("GET /stats/error-reports", func(*http.Request) (any, error) {
		return v1.ErrorReportStats{Count: int64(len(s.cfg.Reports.List()))}, nil
	})
	handleJSON("GET /physical-storage", s.listAllDevices)
	handleJSON("GET /physical-storage/{node}", s.listNodeDevices)
	handleJSON("GET /nodes/{node}/config", s.nodeConfig)
	handleJSON("GET /explain/resources/{resource}", s.explainResource)
	handleJSON("GET /explain/nodes/{node}", s.explainNode)
	handleJSON("GET /status", func(*http.Request) (any, error) { return status.Cluster(s.cfg.Engine.World()), nil })
	handleJSON("GET /resource-definitions/{resource}/snapshots/{snapshot}/extents/{volume}", s.snapshotExtents)
	handleJSON("POST /notifications/receivers/{receiver}/test", s.testReceiver)
	handleJSON("GET /doctor", s.diagnoseAll)
	handleJSON("GET /resource-definitions/{resource}/doctor", s.diagnoseResource)
	s.handle("PUT /v1/resource-definitions/{resource}/doctor", s.repairResource)
	handleJSON("GET /files/{file}/check/{node}", s.checkFile)
	handleJSON("GET /files/{file}/status/{node}", s.fileStatus)
	handleJSON("GET /space-report", func(*http.Request) (any, error) {
		return map[string]string{"reportText": space.Report(s.cfg.Engine.World(), s.cfg.Now())}, nil
	})
	handleJSON("POST /nodes/exec/drbd-reactorctl/{verb}", s.runReactorCommand)
	s.handle("GET /v1/openapi.json", serveOpenAPI)
	s.handle("GET /v1/sos-report", s.createSOS)
	s.handle("GET /v1/sos-report/download", s.downloadSOS)
	s.handle("POST /v1/controller/backup/db", s.backupDatabase)
	s.handle("POST /v1/controller/database/export", s.backupDatabase)
	s.handle("PUT /v1/controller/config", s.putConfig)
	s.handle("PATCH /v1/error-reports", s.deleteReports)
	s.handle("DELETE /v1/error-reports/{reportid}", s.deleteReport)
	s.handle("PUT /v1/nodes/{node}/reconnect", s.reconnect)
	s.handle("PUT /v1/nodes/{node}/leave", s.leaveCluster)
	s.handle("POST /v1/nodes/{node}/join-token", s.createJoinToken)
	s.handle("PUT /v1/nodes/{node}/config", s.putNodeConfig)
	s.handle("POST /v1/physical-storage/{node}", s.serveCreateDevicePool)
	s.handle("GET /metrics/scrape-target", s.serveScrapeTargets)
}

// respondOrPlan responds with rc to a request that affects only this process. For a dry run, it responds with
// a plan that contains rc.
func (s *Server) respondOrPlan(w http.ResponseWriter, r *http.Request, mask v1.Code, rc v1.ApiCallRc) {
	if isDryRun(r) {
		rc.RetCode = applyMask(rc.RetCode, mask)
		s.write(w, http.StatusOK, v1.Plan{Messages: []v1.ApiCallRc{rc}})
		return
	}
	s.respondRCs(w, http.StatusOK, mask, []v1.ApiCallRc{rc})
}

// deleteMatchingReports deletes the matching error reports and returns their number. A dry run only counts
// them.
func (s *Server) deleteMatchingReports(r *http.Request, match func(v1.ErrorReport) bool) int {
	if !isDryRun(r) {
		return s.cfg.Reports.Delete(match)
	}
	n := 0
	for _, e := range s.cfg.Reports.List() {
		if match(e) {
			n++
		}
	}
	return n
}

// timeRangeFilter builds a filter from the query parameters since and to, which are Unix times in
// milliseconds.
func timeRangeFilter(r *http.Request) (func(v1.ErrorReport) bool, error) {
	since, to := int64(0), int64(1<<62)
	for key, at := range map[string]*int64{"since": &since, "to": &to} {
		v := r.URL.Query().Get(key)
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

func (s *Server) listReports(r *http.Request) (any, error) {
	within, err := timeRangeFilter(r)
	if err != nil {
		return nil, err
	}
	node, withContent := r.URL.Query().Get("node"), strings.EqualFold(r.URL.Query().Get("withContent"), "true")
	out := []v1.ErrorReport{}
	for _, e := range s.cfg.Reports.List() {
		if !within(e) || (node != "" && !strings.EqualFold(node, e.NodeName)) {
			continue
		}
		if !withContent {
			e.Text = ""
		}
		out = append(out, e)
	}
	return route.Page(&route.Request{Query: r.URL.Query()}, out), nil
}

func reportHasID(e v1.ErrorReport, id string) bool {
	trim := func(n string) string {
		return strings.ToUpper(strings.TrimSuffix(strings.TrimPrefix(n, "ErrorReport-"), ".log"))
	}
	return trim(e.Filename) == trim(id)
}

// getReport returns a list with the requested report, or an empty list if it does not exist, as the API
// specifies.
func (s *Server) getReport(r *http.Request) (any, error) {
	id := r.PathValue("reportid")
	for _, e := range s.cfg.Reports.List() {
		if reportHasID(e, id) {
			return []v1.ErrorReport{e}, nil
		}
	}
	return []v1.ErrorReport{}, nil
}

func (s *Server) deleteReports(w http.ResponseWriter, r *http.Request) {
	var in v1.ErrorReportDelete
	if err := decode(r, &in, true); err != nil {
		s.fail(w, r, err, v1.MaskDelete)
		return
	}
	n := s.deleteMatchingReports(r, func(e v1.ErrorReport) bool { return matchesDeleteRequest(e, in) })
	s.respondOrPlan(w, r, v1.MaskDelete, apicall.Info(v1.Deleted, strconv.Itoa(n)+" error report(s) deleted."))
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
	if !idMatches || !nodeMatches {
		return false
	}
	inRange := afterStart && beforeEnd
	return inRange && exceptionMatches && versionMatches
}

func (s *Server) deleteReport(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("reportid")
	n := s.deleteMatchingReports(r, func(e v1.ErrorReport) bool { return reportHasID(e, id) })
	rc := apicall.Info(v1.Deleted, "Error report deleted.")
	if n == 0 {
		rc = apicall.Info(v1.InfoNoop, "Error report '"+id+"' does not exist.")
	}
	s.respondOrPlan(w, r, v1.MaskDelete, rc)
}

func (s *Server) findNode(r *http.Request) (*model.Node, error) {
	n := r.PathValue("node")
	if got, ok := s.cfg.Engine.World().Nodes.Get(n); ok {
		return got, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n)
}

func (s *Server) reconnect(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskNode | v1.MaskModify
	n, err := s.findNode(r)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	if n.Evicted {
		s.respondOrPlan(w, r, mask, v1.ApiCallRc{
			RetCode:    v1.WarnNodeEvicted,
			Message:    "Node '" + n.Name + "' is evicted and will not be reconnected.",
			Correction: "Use 'node restore " + n.Name + "' first.",
		})
		return
	}
	if !isDryRun(r) {
		s.cfg.Satellites.Reconnect(n.Name)
	}
	s.respondOrPlan(w, r, mask, apicall.Info(v1.Modified, "Node '"+n.Name+"' will be reconnected."))
}

func offlineError(w *model.World, n string) error {
	return apierror.New(v1.FailNotConnected, "No active connection to satellite '%s'.", n).
		Because("%s", describe.OfflineReason(w, n)).Fix("%s", describe.OfflineCorrection(w, n)).
		Ref("Node", n)
}

func (s *Server) serveScrapeTargets(w http.ResponseWriter, _ *http.Request) {
	const reactorMetricsPort = "9942" // default port of drbd-reactor's Prometheus plugin
	targets := []string{}
	for n := range s.cfg.Engine.World().Nodes.All {
		if i, ok := n.SatelliteAddress(); ok && n.Type.HasSatellite() && !n.Type.IsSpecial() {
			targets = append(targets, i.Address+":"+reactorMetricsPort)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode([]map[string][]string{{"targets": targets}})
}

// listDevicesTimeout limits how long listing devices may take.
const listDevicesTimeout = 30 * time.Second

// serveVersion also challenges a client that would gain permissions by authenticating; see RFC 9110, 11.6.1.
func (s *Server) serveVersion(w http.ResponseWriter, r *http.Request) {
	out := s.cfg.Version
	out.Version, out.HoldfastVersion = version.Linstor, out.Version
	if a := s.cfg.Engine.World().ClusterCA(); a != nil {
		out.Cluster = a.Cluster
	}
	if caller(r).Role != authz.Administrator {
		s.cfg.Authenticator.Challenge(w.Header(), r)
	}
	s.write(w, http.StatusOK, out)
}
