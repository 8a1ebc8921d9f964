package api

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/url"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	filePath   = "/v1/files/%2Fetc%2Fapp.d%2Fweb.conf"
	hostPath   = "/etc/app.d/web.conf"
	deployPath = "/v1/resource-definitions/data/files/%2Fetc%2Fapp.d%2Fweb.conf"
)

func withExtFileDirs(e *env) { e.ExtFileDirs = []string{"/etc/app.d"} }

// fileContent returns the content of a file on a node, or "-" if the file does not exist.
func (e *env) fileContent(node, path string) string {
	data, err := e.Node(node).Machine.ReadFile(context.Background(), path)
	if err != nil {
		return "-"
	}
	return string(data)
}

func fileBody(text string) string {
	return fmt.Sprintf(`{"content":%q,"alt_suffixes":[".disabled"]}`, base64.StdEncoding.EncodeToString([]byte(text)))
}

// TestFilesFollowTheirResource checks that an external file is deployed on exactly the nodes that have a
// resource that references it.
func TestFilesFollowTheirResource(t *testing.T) {
	run(t, 3, func(e *env) {
		for i := range 3 {
			e.Node(nodeName(i)).Machine.MakeDir("/etc/app.d")
		}
		e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"node_name_list":["n1","n2"]}}`)
		expectContents := func(n1, n2, n3 string) {
			t.Helper()
			time.Sleep(time.Second) // simulated time
			if got := [3]string{e.fileContent("n1", hostPath), e.fileContent("n2", hostPath),
				e.fileContent("n3", hostPath)}; got != [3]string{n1, n2, n3} {
				t.Errorf("file contents on the nodes = %q", got)
			}
		}
		e.mustSend("PUT", filePath, fileBody("one"))
		expectContents("-", "-", "-")
		e.mustSend("POST", deployPath, "")
		expectContents("one", "one", "-")
		if got := decode[v1.ExternalFile](e.mustSend("GET", filePath, "")); got.Path != hostPath ||
			got.Content != "b25l" || len(got.AltSuffixes) != 1 {
			t.Errorf("file = %+v", got)
		}
		if got := decode[[]v1.ExternalFile](e.mustSend("GET", "/v1/files", "")); len(got) != 1 || got[0].Content != "" {
			t.Errorf("file list = %+v", got)
		}
		if got := decode[[]v1.ExternalFile](e.mustSend("GET", "/v1/files?content=true&limit=0&offset=0",
			"")); len(got) != 1 || got[0].Content != "b25l" {
			t.Errorf("file list with contents = %+v", got)
		}
		e.mustSend("PUT", filePath, fileBody("two"))
		expectContents("two", "two", "-")
		if got := decode[v1.ExtFileStatusResult](e.mustSend("GET", filePath+"/status/n1",
			"")); got.ActualPath != hostPath || !got.ContentMatch {
			t.Errorf("file status on n1 = %+v", got)
		}

		// A new replica gets the file too, and a file that was disabled by renaming stays disabled.
		e.mustSend("POST", "/v1/resource-definitions/data/resources/n3",
			`{"resource":{"props":{"StorPoolName":"pool"}}}`)
		expectContents("two", "two", "two")
		m := e.Node("n1").Machine
		if err := m.WriteFile(t.Context(), hostio.File{Path: hostPath + ".disabled", Data: []byte("two")}); err != nil {
			t.Fatal(err)
		}
		if err := m.Remove(t.Context(), hostPath); err != nil {
			t.Fatal(err)
		}
		e.mustSend("PUT", filePath, fileBody("three"))
		expectContents("-", "three", "three")
		if got := e.fileContent("n1", hostPath+".disabled"); got != "three" {
			t.Errorf("the disabled file has %q", got)
		}

		// An offline node catches up when it returns.
		e.stopSatellite("n2")
		if _, ok := e.mustSend("DELETE", deployPath, "").findEntry(v1.WarnNotConnected); ok {
			t.Error("unexpected warning about an offline node from which the file is only removed")
		}
		e.startSatellite("n2")
		expectContents("-", "-", "-")
		e.mustSend("DELETE", filePath, "")
		e.send("GET", filePath, "").wantError(404, v1.FailNotFoundExternalFile, hostPath)
	}, withExtFileDirs)
}

// TestForeignFilesAreNotTouched checks that Holdfast writes neither to a directory that the host's
// administrator has not allowed nor to a file that it did not create.
func TestForeignFilesAreNotTouched(t *testing.T) {
	run(t, 1, func(e *env) {
		m := e.Node("n1").Machine
		m.MakeDir("/etc/app.d")
		m.MakeDir("/etc/cron.d")
		e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"place_count":1}}`)
		if err := m.WriteFile(t.Context(), hostio.File{Path: hostPath, Data: []byte("local")}); err != nil {
			t.Fatal(err)
		}
		e.mustSend("PUT", filePath, fileBody("cluster's"))
		if rc, ok := e.mustSend("POST", deployPath, "").findEntry(v1.WarnInvalidConfig); !ok || rc.Cause == "" ||
			e.fileContent("n1", hostPath) != "local" {
			t.Errorf("%+v; the file has %q", rc, e.fileContent("n1", hostPath))
		}
		e.mustSend("PUT", "/v1/files/%2Fetc%2Fcron.d%2Fx", fileBody("* * * * * root evil"))
		if rc, ok := e.mustSend("POST", "/v1/resource-definitions/data/files/%2Fetc%2Fcron.d%2Fx",
			"").findEntry(v1.WarnInvalidConfig); !ok || e.fileContent("n1", "/etc/cron.d/x") != "-" {
			t.Errorf("%+v", rc)
		}
		for path, allowed := range map[string]bool{
			hostPath:              true,
			"/etc/cron.d/x":       false,
			"/etc/app.d/deeper/x": false,
		} {
			if got := decode[v1.ExtFileCheckResult](e.mustSend("GET", "/v1/files/"+url.PathEscape(path)+"/check/n1",
				"")); got.Allowed != allowed {
				t.Errorf("%s: allowed %v", path, got.Allowed)
			}
		}
		m.Unlink(hostPath)
		e.mustSend("PUT", filePath, fileBody("cluster's newer"))
		if got := e.fileContent("n1", hostPath); got != "cluster's newer" {
			t.Fatalf("after the foreign file was removed, the file has %q, want the cluster's content", got)
		}
		// A file that was edited manually belongs to the host, even if Holdfast created it.
		if err := m.WriteFile(t.Context(), hostio.File{Path: hostPath, Data: []byte("edited")}); err != nil {
			t.Fatal(err)
		}
		_, warned := e.mustSend("PUT", filePath, fileBody("cluster's newest")).findEntry(v1.WarnInvalidConfig)
		if got := e.fileContent("n1", hostPath); got != "edited" || !warned {
			t.Errorf("the edited file has %q, warning %t; want it unchanged, with a warning", got, warned)
		}
	}, withExtFileDirs)
}

func TestBadFiles(t *testing.T) {
	run(t, 1, func(e *env) {
		e.send("PUT", filePath, `{}`).wantError(500, v1.FailInvalidExternalFile, "content")
		e.send("PUT", filePath, `{"content":"%%"}`).wantError(500, v1.FailInvalidExternalFile, "base64")
		e.send("PUT", filePath, `{"content":"b25l","alt_suffixes":["/../x"]}`).
			wantError(500, v1.FailInvalidExternalFile, "alt_suffixes")
		e.send("PUT", "/v1/files/%2Fetc%2F..%2Fshadow",
			fileBody("x")).wantError(500, v1.FailInvalidExternalFileName, "..")
		e.send("POST", "/v1/resource-definitions/nope/files/%2Fx",
			"").wantError(404, v1.FailNotFoundResourceDefinition, "nope")
		e.mustSend("DELETE", filePath, "").wantFirst(200, v1.WarnNotFound|v1.MaskExternalFiles|v1.MaskDelete)
	}, withExtFileDirs)
}
