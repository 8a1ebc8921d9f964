package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/redact"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/sosreport"
)

const (
	// sosTimeout limits how long a node may take to collect its files for an SOS report.
	sosTimeout = 3 * time.Minute
	// sosDefaultSpan is how far back logs are collected by default.
	sosDefaultSpan = 24 * time.Hour
	// sosConcurrency is how many nodes are queried at a time. Their responses are held in memory.
	sosConcurrency = 4
)

// sosRequest selects the contents of an SOS report.
type sosRequest struct {
	nodes             []string
	since             time.Time
	includeController bool
	query             url.Values
}

func (s *Server) parseSOSRequest(r *http.Request) (sosRequest, error) {
	q := &route.Request{Query: r.URL.Query()}
	out := sosRequest{
		since:             s.cfg.Now().Add(-sosDefaultSpan),
		includeController: q.Bool("include-ctrl", true),
		query:             q.Query,
	}
	if text := q.Query.Get("since"); text != "" {
		ms, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return out, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid time.", text).
				Because("query parameter 'since' is not a number").
				Fix("Specify a Unix time in milliseconds.").WithStatus(http.StatusBadRequest)
		}
		out.since = time.UnixMilli(ms)
	}
	world := s.cfg.Engine.World()
	for _, n := range slices.Concat(q.List("nodes"), q.List("exclude")) {
		if _, ok := world.Nodes.Get(n); !ok {
			return out, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n)
		}
	}
	for _, d := range q.List("rscs") {
		if _, ok := world.Definitions.Get(d); !ok {
			return out, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(d), "RscDfn", d)
		}
	}
	out.nodes = sosNodes(world, q)
	return out, nil
}

// sosNodes returns the requested nodes and the nodes that have the requested resources, or all nodes if the
// request specifies neither.
func sosNodes(w *model.World, q *route.Request) (out []string) {
	named, excluded := route.NameFilter(q, "nodes"), route.NameFilter(q, "exclude")
	for n := range w.Nodes.All {
		wanted := (len(named) == 0 && len(q.List("rscs")) == 0) || named[model.Key(n.Name)]
		for _, d := range q.List("rscs") {
			_, has := w.Resources.Get(d, n.Name)
			wanted = wanted || has
		}
		if wanted && !excluded[model.Key(n.Name)] && n.Type.HasSatellite() {
			out = append(out, n.Name)
		}
	}
	return out
}

// createSOS writes an SOS report to the controller's log directory.
func (s *Server) createSOS(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskControllerConfig | v1.MaskCreate
	req, err := s.parseSOSRequest(r)
	if err == nil && s.cfg.LogDir == "" {
		err = apierror.New(v1.FailUnknownError, "Cannot write the report to a file.").
			Because("this controller stores no logs on disk").
			Fix("Use 'sos-report download'.")
	}
	now := s.cfg.Now()
	path := filepath.Join(s.cfg.LogDir, sosreport.Name(now))
	if err == nil && isDryRun(r) {
		s.respondOrPlan(w, r, mask, v1.ApiCallRc{
			RetCode: v1.Created,
			Message: "The report would be written to " + path + ".",
		})
		return
	}
	if err == nil {
		err = atomicfile.Create(path, func(to io.Writer) error { return s.writeSOS(r.Context(), to, req, now) })
	}
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	s.respondRCs(w, http.StatusCreated, mask, []v1.ApiCallRc{{
		RetCode: v1.Created,
		Message: "The report was written to " + path + " on the controller host.",
		Details: "Secrets in the report are masked.",
		ObjRefs: map[string]string{"path": path},
	}})
}

// downloadSOS streams an SOS report while it is generated.
func (s *Server) downloadSOS(w http.ResponseWriter, r *http.Request) {
	req, err := s.parseSOSRequest(r)
	if err != nil {
		s.fail(w, r, err, 0)
		return
	}
	now := s.cfg.Now()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment; filename="+sosreport.Name(now))
	w.WriteHeader(http.StatusOK)
	if err := s.writeSOS(r.Context(), w, req, now); err != nil {
		s.cfg.Log.Warn("cannot send an SOS report", "err", err)
		panic(http.ErrAbortHandler) // a partial report must not look complete
	}
}

func (s *Server) writeSOS(ctx context.Context, to io.Writer, req sosRequest, now time.Time) error {
	archive := sosreport.NewArchive(to, now)
	archive.Add("", wire.CollectedFile{
		Name: "query-params",
		Data: []byte(strings.ReplaceAll(req.query.Encode(), "&", "\n") + "\n"),
	})
	if req.includeController {
		archive.Add("_Controller", s.controllerFiles(ctx, req)...)
	}
	type result struct {
		node  string
		files []wire.CollectedFile
	}
	results, slots := make(chan result), make(chan struct{}, sosConcurrency)
	for _, n := range req.nodes {
		go func() {
			slots <- struct{}{}
			results <- result{n, s.nodeFiles(ctx, n, req.since)}
		}()
	}
	for range req.nodes {
		got := <-results
		archive.Add(got.node, got.files...)
		<-slots
	}
	return archive.Close()
}

// nodeFiles collects the files of a node. A failure is recorded in a separate file.
func (s *Server) nodeFiles(ctx context.Context, node string, since time.Time) []wire.CollectedFile {
	ctx, cancel := context.WithTimeout(ctx, sosTimeout)
	defer cancel()
	reports := s.reportFiles(node, since)
	peer, ok := s.cfg.Satellites.Peer(node)
	var err error
	var a wire.CollectResponse
	if ok {
		a, err = peer.Collect(ctx, wire.CollectRequest{Fence: s.cfg.Satellites.Fence(), Since: since})
	} else {
		err = offlineError(s.cfg.Engine.World(), node)
	}
	if err != nil {
		a.Files = append(a.Files, wire.CollectedFile{
			Name: "satellite.io_exc",
			Data: redact.Text([]byte(err.Error() + "\n")),
		})
	}
	return append(a.Files, reports...)
}

// reportFiles returns the error reports of a node, or those of the controller if node is empty.
func (s *Server) reportFiles(node string, since time.Time) (out []wire.CollectedFile) {
	for _, e := range s.cfg.Reports.List() {
		ofNode := strings.EqualFold(e.Module, "Satellite") && model.Key(e.NodeName) == model.Key(node)
		ofController := node == "" && !strings.EqualFold(e.Module, "Satellite")
		if (ofNode || ofController) && e.ErrorTime >= since.UnixMilli() {
			out = append(out, wire.CollectedFile{Name: "logs/" + e.Filename, Data: redact.Text([]byte(e.Text))})
		}
	}
	return out
}

// sosEndpoints maps file names in an SOS report to the endpoints whose responses they contain.
func sosEndpoints() map[string]string {
	return map[string]string{
		"node-list.json": "/nodes", "stor-pool-list.json": "/view/storage-pools",
		"resource-group-list.json":      "/resource-groups",
		"resource-definition-list.json": "/resource-definitions", "snapshot-list.json": "/view/snapshots",
		"backup-queue-list.json": "/view/backup/queue", "view-resources.json": "/view/resources",
		"schedule-list.json": "/schedules",
		"remote-list.json":   "/remotes", "controller-properties.json": "/controller/properties",
	}
}

// controllerFiles returns the controller's part of an SOS report.
func (s *Server) controllerFiles(ctx context.Context, req sosRequest) []wire.CollectedFile {
	out := s.reportFiles("", req.since)
	add := func(name string, v any, err error) {
		data := []byte(nil)
		if err == nil {
			data, err = redact.JSON(v)
		}
		if err != nil {
			name, data = name+".io_exc", redact.Text([]byte(err.Error()+"\n"))
		}
		out = append(out, wire.CollectedFile{Name: name, Data: data})
	}
	w := s.cfg.Engine.World()
	for name, path := range sosEndpoints() {
		i := slices.IndexFunc(s.cfg.Routes, func(rt route.Route) bool {
			return rt.Method == http.MethodGet && rt.Path == path
		})
		if i < 0 {
			add(name, nil, fmt.Errorf("no such endpoint: GET %s", path))
			continue
		}
		v, err := s.cfg.Routes[i].Read(w, &route.Request{
			Query: url.Values{"with_volume_definitions": {"true"}},
			Now:   s.cfg.Now(),
		})
		add(name, v, err)
	}
	add("linstorInfo", s.cfg.Version, nil)
	add("linstor.toml", s.settings(), nil)
	add("journal.json", s.cfg.Engine.Journal(), nil)
	add("timeInfo", map[string]any{"now": s.cfg.Now().UTC(), "revision": w.Rev, "epoch": s.cfg.Engine.Epoch()}, nil)
	add("dbexport.json", s.maskedDatabase(ctx), nil)
	if s.cfg.RecentLog != nil {
		out = append(out, wire.CollectedFile{Name: "controller.log", Data: redact.Text(s.cfg.RecentLog())})
	}
	return out
}

// maskedDatabase returns a database export without the data of record kinds that contain secrets.
func (s *Server) maskedDatabase(ctx context.Context) any {
	var text strings.Builder
	if s.cfg.Export == nil {
		return "the database cannot be exported"
	}
	if err := s.cfg.Export(ctx, &text); err != nil {
		return "cannot export the database: " + err.Error()
	}
	var doc map[string]any
	if err := json.Unmarshal([]byte(text.String()), &doc); err != nil {
		return "cannot parse the database export"
	}
	records, _ := doc["records"].([]any)
	for _, r := range records {
		rec, _ := r.(map[string]any)
		switch rec["kind"] {
		case "authority", "token", "web-session", "key-value-store", "external-file", "remote", "gateway-target":
			rec["data"] = "not shown"
		}
		rec["name"] = rec["key"] // redaction would mask a field named "key"
		delete(rec, "key")
	}
	return doc
}
