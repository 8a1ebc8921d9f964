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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func withControllerDir(e *env) { e.Dir, e.Export = e.t.TempDir(), dbadmin.ExportOpen }

// unpack returns the files in a support report by name, without the top-level directory.
func unpack(t *testing.T, archive []byte) map[string]string {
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

// TestSupportReportHasNoSecrets fills the cluster with every kind of secret and checks that none of them
// appears in the support report.
func TestSupportReportHasNoSecrets(t *testing.T) {
	const secret = "TOPSECRET"
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		m := e.Node("n1").Machine
		m.MakeDir("/etc/drbd.d")
		m.MakeDir("/etc/app.d")
		if err := m.WriteFile(t.Context(), hostio.File{
			Path: "/etc/drbd.d/old.res",
			Data: []byte("resource old { net { shared-secret \"" + secret + "\"; } }"),
		}); err != nil {
			t.Fatal(err)
		}
		e.mustSend("POST", "/v1/encryption/passphrase", `{"new_passphrase":"`+secret+`"}`)
		e.mustSend("PUT", "/v1/key-value-store/plugin", `{"override_props":{"anything":"`+secret+`"}}`)
		e.mustSend("PUT", "/v1/resource-definitions/data",
			`{"override_props":{"Aux/password":"`+secret+`","DrbdOptions/Net/shared-secret":"`+secret+`"}}`)
		e.mustSend("PUT", "/v1/files/%2Fetc%2Fapp.d%2Fx",
			`{"content":"`+base64.StdEncoding.EncodeToString([]byte(secret))+`"}`)
		e.mustSend("POST", "/v1/remotes/s3",
			`{"remote_name":"store","endpoint":"s3.example.com","bucket":"b","region":"r","access_key":"`+secret+
				`","secret_key":"`+secret+`"}`)

		r := e.mustSend("GET", "/v1/sos-report/download", "")
		if !strings.Contains(r.header.Get("Content-Disposition"), "filename=sos_") {
			t.Errorf("Content-Disposition = %q", r.header.Get("Content-Disposition"))
		}
		files := unpack(t, r.body)
		for _, want := range []string{"query-params", "_Controller/node-list.json", "_Controller/dbexport.json",
			"_Controller/linstorInfo", "n1/extTools", "n1/drbd.d/old.res", "n2/extTools"} {
			if files[want] == "" {
				t.Errorf("the report is missing %s", want)
			}
		}
		for name, text := range files {
			if strings.Contains(text, secret) ||
				strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(secret))) {
				t.Errorf("%s contains a secret: %s", name, text)
			}
		}
		if !strings.Contains(files["_Controller/dbexport.json"], `"DATA"`) {
			t.Error("the redacted database export no longer contains object names")
		}

		// Write a report for a single node to a file on the controller's host.
		rc := e.mustSend("GET", "/v1/sos-report?nodes=n2&include-ctrl=false", "").wantStatus(http.StatusCreated).
			firstEntry()
		data, err := os.ReadFile(rc.ObjRefs["path"])
		if err != nil {
			t.Fatal(err)
		}
		for name := range unpack(t, data) {
			if name != "query-params" && !strings.HasPrefix(name, "n2/") {
				t.Errorf("the report contains %s, which was not requested", name)
			}
		}
		e.send("GET", "/v1/sos-report?nodes=nope", "").wantError(404, v1.FailNotFoundNode, "nope")
		e.send("GET", "/v1/sos-report?since=yesterday", "").wantError(400, v1.FailInvalidRequest, "since")
	}, withControllerDir)
}

// TestDatabaseBackup checks that a database backup is complete, is readable only by its owner, and never
// overwrites an existing file.
func TestDatabaseBackup(t *testing.T) {
	run(t, 1, func(e *env) {
		file := e.mustSend("POST", "/v1/controller/backup/db", `{"backup_name":"before-upgrade"}`).
			wantStatus(http.StatusCreated).firstEntry().ObjRefs["path"]
		data, err := os.ReadFile(file)
		info, err2 := os.Stat(file)
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		var doc struct {
			Format  string
			Records []struct{ Kind string }
		}
		err = json.Unmarshal(data, &doc)
		complete := err == nil && doc.Format != "" && len(doc.Records) >= 5
		if !complete || info.Mode().Perm() != 0o600 || path.Base(file) != "before-upgrade.json" {
			t.Errorf("%s %v: %v, %d records", file, info.Mode(), err, len(doc.Records))
		}
		e.send("POST", "/v1/controller/backup/db", `{"backup_name":"before-upgrade"}`).
			wantError(500, v1.FailInvalidRequest, "before-upgrade")
		e.send("POST", "/v1/controller/backup/db", `{"backup_name":"../../etc/passwd"}`).
			wantError(500, v1.FailInvalidRequest, "backup_name")
		e.mustSend("POST", "/v1/controller/database/export", "").wantStatus(http.StatusCreated)
	}, withControllerDir)
}

// TestReactorExec checks that drbd-reactorctl commands are forwarded to the nodes.
func TestReactorExec(t *testing.T) {
	const file = "/etc/drbd-reactor.d/web.toml"
	run(t, 2, func(e *env) {
		m := e.Node("n1").Machine
		simhost.NewServices(m, simhost.NewServiceTracker())
		m.MakeDir("/etc/drbd-reactor.d")
		if err := m.WriteFile(t.Context(), hostio.File{
			Path: file,
			Data: []byte("[[promoter]]\n[promoter.resources.web]\nstart = [\"web.service\"]\n"),
		}); err != nil {
			t.Fatal(err)
		}
		e.stopSatellite("n2")
		got := decode[[]v1.ReactorExecResponse](e.mustSend("POST", "/v1/nodes/exec/drbd-reactorctl/status",
			`{"nodes":["n1","n2"]}`))
		offlineFailed := len(got) == 2 && got[1].ExitCode != 0 && got[1].StderrUtf8 != ""
		if !offlineFailed || !strings.Contains(got[0].StdoutUtf8, `"drbd_resource":"web"`) {
			t.Errorf("%+v", got)
		}
		got = decode[[]v1.ReactorExecResponse](e.mustSend("POST", "/v1/nodes/exec/drbd-reactorctl/disable",
			`{"nodes":["n1"],"config":"web"}`))
		if got[0].ExitCode != 0 || e.fileContent("n1", file) != "-" || e.fileContent("n1", file+".disabled") == "-" {
			t.Errorf("%+v", got)
		}
		if got = decode[[]v1.ReactorExecResponse](e.mustSend("POST", "/v1/nodes/exec/drbd-reactorctl/enable",
			`{"nodes":["n1"],"config":"--force"}`)); got[0].ExitCode == 0 {
			t.Errorf("an option was accepted as a configuration name: %+v", got)
		}
		e.send("POST", "/v1/nodes/exec/drbd-reactorctl/rm", `{"nodes":["n1"],"config":"web"}`).
			wantError(500, v1.FailInvalidRequest, "rm")
		e.send("POST", "/v1/nodes/exec/drbd-reactorctl/enable", `{"nodes":[],"config":"web"}`).
			wantError(500, v1.FailInvalidRequest, "nodes")
	})
}
