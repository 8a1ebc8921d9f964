package api

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func withDisk(e *env) { e.Dir, e.Export = e.t.TempDir(), dbadmin.ExportOpen }

// unpacked gives the files of a support report without their top folder.
func unpacked(t *testing.T, archive []byte) map[string]string {
	t.Helper()
	zip, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for r := tar.NewReader(zip); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(h.Name, "/")
		out[name] = string(text)
	}
}

// TestSupportReportHasNoSecrets fills the cluster with secrets of every kind, and finds none of
// them in what is handed to others.
func TestSupportReportHasNoSecrets(t *testing.T) {
	const secret = "GEHEIM"
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		m := e.Node("n1").Machine
		m.MakeDir("/etc/drbd.d")
		m.MakeDir("/etc/app.d")
		if err := m.WriteFile(t.Context(), hostio.File{Path: "/etc/drbd.d/old.res", Data: []byte("resource old { net { shared-secret \"" + secret + "\"; } }")}); err != nil {
			t.Fatal(err)
		}
		e.ok("POST", "/v1/encryption/passphrase", `{"new_passphrase":"`+secret+`"}`)
		e.ok("PUT", "/v1/key-value-store/plugin", `{"override_props":{"anything":"`+secret+`"}}`)
		e.ok("PUT", "/v1/resource-definitions/data", `{"override_props":{"Aux/password":"`+secret+`","DrbdOptions/Net/shared-secret":"`+secret+`"}}`)
		e.ok("PUT", "/v1/files/%2Fetc%2Fapp.d%2Fx", `{"content":"`+base64.StdEncoding.EncodeToString([]byte(secret))+`"}`)
		e.ok("POST", "/v1/remotes/s3", `{"remote_name":"store","endpoint":"s3.example.com","bucket":"b","region":"r","access_key":"`+secret+`","secret_key":"`+secret+`"}`)

		r := e.ok("GET", "/v1/sos-report/download", "")
		if !strings.Contains(r.header.Get("Content-Disposition"), "filename=sos_") {
			t.Errorf("the name is %q", r.header.Get("Content-Disposition"))
		}
		files := unpacked(t, r.body)
		for _, want := range []string{"query-params", "_Controller/node-list.json", "_Controller/dbexport.json", "_Controller/linstorInfo", "n1/extTools", "n1/drbd.d/old.res", "n2/extTools"} {
			if files[want] == "" {
				t.Errorf("the report lacks %s", want)
			}
		}
		for name, text := range files {
			if strings.Contains(text, secret) || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(secret))) {
				t.Errorf("%s has a secret: %s", name, text)
			}
		}
		if !strings.Contains(files["_Controller/dbexport.json"], `"DATA"`) {
			t.Error("the masked database names no object any more")
		}

		// On the controller's host, of one node.
		rc := e.ok("GET", "/v1/sos-report?nodes=n2&include-ctrl=false", "").wantStatus(http.StatusCreated).first()
		data, err := os.ReadFile(rc.ObjRefs["path"])
		if err != nil {
			t.Fatal(err)
		}
		for name := range unpacked(t, data) {
			if name != "query-params" && !strings.HasPrefix(name, "n2/") {
				t.Errorf("%s was not asked for", name)
			}
		}
		e.send("GET", "/v1/sos-report?nodes=nope", "").wantFault(404, v1.FailNotFoundNode, "nope")
		e.send("GET", "/v1/sos-report?since=gestern", "").wantFault(400, v1.FailInvalidRequest, "since")
	}, withDisk)
}

// TestDatabaseCopy: the copy is whole, nobody else can read it, and it replaces nothing.
func TestDatabaseCopy(t *testing.T) {
	run(t, 1, func(e *env) {
		file := e.ok("POST", "/v1/controller/backup/db", `{"backup_name":"before-upgrade"}`).wantStatus(http.StatusCreated).first().ObjRefs["path"]
		data, err := os.ReadFile(file)
		info, err2 := os.Stat(file)
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		var doc struct {
			Format  string
			Records []struct{ Kind string }
		}
		if err := json.Unmarshal(data, &doc); err != nil || doc.Format == "" || len(doc.Records) < 5 || info.Mode().Perm() != 0o600 || path.Base(file) != "before-upgrade.json" {
			t.Errorf("%s %v: %v, %d records", file, info.Mode(), err, len(doc.Records))
		}
		e.send("POST", "/v1/controller/backup/db", `{"backup_name":"before-upgrade"}`).wantFault(500, v1.FailInvalidRequest, "before-upgrade")
		e.send("POST", "/v1/controller/backup/db", `{"backup_name":"../../etc/passwd"}`).wantFault(500, v1.FailInvalidRequest, "backup_name")
		e.ok("POST", "/v1/controller/database/export", "").wantStatus(http.StatusCreated)
	}, withDisk)
}

// TestServicesOfNodes passes commands on to where services run.
func TestServicesOfNodes(t *testing.T) {
	const file = "/etc/drbd-reactor.d/web.toml"
	run(t, 2, func(e *env) {
		m := e.Node("n1").Machine
		simhost.NewServices(m, simhost.NewServiceTracker())
		m.MakeDir("/etc/drbd-reactor.d")
		if err := m.WriteFile(t.Context(), hostio.File{Path: file, Data: []byte("[[promoter]]\n[promoter.resources.web]\nstart = [\"web.service\"]\n")}); err != nil {
			t.Fatal(err)
		}
		e.stopSatellite("n2")
		got := into[[]v1.ReactorExecResponse](e.ok("POST", "/v1/nodes/exec/drbd-reactorctl/status", `{"nodes":["n1","n2"]}`))
		if len(got) != 2 || !strings.Contains(got[0].StdoutUtf8, `"drbd_resource":"web"`) || got[1].ExitCode == 0 || got[1].StderrUtf8 == "" {
			t.Errorf("%+v", got)
		}
		got = into[[]v1.ReactorExecResponse](e.ok("POST", "/v1/nodes/exec/drbd-reactorctl/disable", `{"nodes":["n1"],"config":"web"}`))
		if got[0].ExitCode != 0 || e.content("n1", file) != "-" || e.content("n1", file+".disabled") == "-" {
			t.Errorf("%+v", got)
		}
		if got = into[[]v1.ReactorExecResponse](e.ok("POST", "/v1/nodes/exec/drbd-reactorctl/enable", `{"nodes":["n1"],"config":"--force"}`)); got[0].ExitCode == 0 {
			t.Errorf("an option was taken for a name: %+v", got)
		}
		e.send("POST", "/v1/nodes/exec/drbd-reactorctl/rm", `{"nodes":["n1"],"config":"web"}`).wantFault(500, v1.FailInvalidRequest, "rm")
		e.send("POST", "/v1/nodes/exec/drbd-reactorctl/enable", `{"nodes":[],"config":"web"}`).wantFault(500, v1.FailInvalidRequest, "nodes")
	})
}
