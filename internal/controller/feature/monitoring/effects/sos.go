package effects

import (
	"context"
	"encoding/json"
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

func (s *Service) parseSOSRequest(q *route.Request) (sosRequest, error) {
	out := sosRequest{
		since:             time.Now().Add(-sosDefaultSpan),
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
	world := s.World()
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
func (s *Service) createSOS(ctx context.Context, r *route.Request, _ *route.NoBody) (v1.Plan, error) {
	req, err := s.parseSOSRequest(r)
	if err == nil && s.LogDir == "" {
		err = apierror.New(v1.FailUnknownError, "Cannot write the report to a file.").
			Because("this controller stores no logs on disk").
			Fix("Use 'sos-report download'.")
	}
	now := time.Now()
	path := filepath.Join(s.LogDir, sosreport.Name(now))
	if err == nil && r.DryRun {
		return route.Reply(v1.ApiCallRc{
			RetCode: v1.Created,
			Message: "The report would be written to " + path + ".",
		}), nil
	}
	if err == nil {
		err = atomicfile.Create(path, func(to io.Writer) error { return s.writeSOS(ctx, to, req, now) })
	}
	if err != nil {
		return v1.Plan{}, err
	}
	return v1.Plan{Messages: []v1.ApiCallRc{{
		RetCode: v1.Created,
		Message: "The report was written to " + path + " on the controller host.",
		Details: "Secrets in the report are masked.",
		ObjRefs: map[string]string{"path": path},
	}}}, nil
}

// downloadSOS streams an SOS report while it is generated.
func (s *Service) downloadSOS(ctx context.Context, r *route.Request) (route.Download, error) {
	req, err := s.parseSOSRequest(r)
	write := func(to io.Writer) error { return s.writeSOS(ctx, to, req, r.Now) }
	return route.Download{Name: sosreport.Name(r.Now), Write: write}, err
}

func (s *Service) writeSOS(ctx context.Context, to io.Writer, req sosRequest, now time.Time) error {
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
func (s *Service) nodeFiles(ctx context.Context, node string, since time.Time) []wire.CollectedFile {
	ctx, cancel := context.WithTimeout(ctx, sosTimeout)
	defer cancel()
	reports := s.reportFiles(node, since)
	peer, ok := s.Satellites.Peer(node)
	var err error
	var a wire.CollectResponse
	if ok {
		a, err = peer.Collect(ctx, wire.CollectRequest{Fence: s.Satellites.Fence(), Since: since})
	} else {
		err = apicall.OfflineError(s.World(), node)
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
func (s *Service) reportFiles(node string, since time.Time) (out []wire.CollectedFile) {
	for _, e := range s.Reports.List() {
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
		"schedule-list.json": "/schedules", "linstor.toml": "/controller/config",
		"remote-list.json": "/remotes", "controller-properties.json": "/controller/properties",
	}
}

// controllerFiles returns the controller's part of an SOS report.
func (s *Service) controllerFiles(ctx context.Context, req sosRequest) []wire.CollectedFile {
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
	w := s.World()
	for name, path := range sosEndpoints() {
		v, err := s.Get(ctx, "/v1"+path, url.Values{"with_volume_definitions": {"true"}})
		add(name, v, err)
	}
	add("linstorInfo", s.Version, nil)
	add("journal.json", s.Engine.Journal(), nil)
	add("timeInfo", map[string]any{"now": time.Now().UTC(), "revision": w.Rev, "epoch": s.Engine.Epoch()}, nil)
	add("dbexport.json", s.maskedDatabase(ctx), nil)
	if s.RecentLog != nil {
		out = append(out, wire.CollectedFile{Name: "controller.log", Data: redact.Text(s.RecentLog())})
	}
	return out
}

// maskedDatabase returns a database export without the data of record kinds that contain secrets.
func (s *Service) maskedDatabase(ctx context.Context) any {
	var text strings.Builder
	if s.Export == nil {
		return "the database cannot be exported"
	}
	if err := s.Export(ctx, &text); err != nil {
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
