package api

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	dropIn  = "/v1/files/%2Fetc%2Fapp.d%2Fweb.conf"
	onNode  = "/etc/app.d/web.conf"
	placing = "/v1/resource-definitions/data/files/%2Fetc%2Fapp.d%2Fweb.conf"
)

func withFolders(e *env) { e.FileFolders = []string{"/etc/app.d"} }

// content reads a file of a node; "-" is none.
func (e *env) content(node, path string) string {
	data, err := e.Node(node).Machine.ReadFile(context.Background(), path)
	if err != nil {
		return "-"
	}
	return string(data)
}

func fileBody(text string) string {
	return fmt.Sprintf(`{"content":%q,"alt_suffixes":[".disabled"]}`, base64.StdEncoding.EncodeToString([]byte(text)))
}

// TestFilesGoWithTheirResource: a file is on the nodes that have a resource which asks for it,
// and nowhere else.
func TestFilesGoWithTheirResource(t *testing.T) {
	run(t, 3, func(e *env) {
		for i := range 3 {
			e.Node(nodeName(i)).Machine.MakeDir("/etc/app.d")
		}
		e.ok("POST", "/v1/resource-groups/grp/spawn", `{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"node_name_list":["n1","n2"]}}`)
		want := func(n1, n2, n3 string) {
			t.Helper()
			time.Sleep(time.Second) // simulated time
			if got := [3]string{e.content("n1", onNode), e.content("n2", onNode), e.content("n3", onNode)}; got != [3]string{n1, n2, n3} {
				t.Errorf("the nodes have %q", got)
			}
		}
		e.ok("PUT", dropIn, fileBody("one"))
		want("-", "-", "-")
		e.ok("POST", placing, "")
		want("one", "one", "-")
		if got := into[v1.ExternalFile](e.ok("GET", dropIn, "")); got.Path != onNode || got.Content != "b25l" || len(got.AltSuffixes) != 1 {
			t.Errorf("the file is %+v", got)
		}
		if got := into[[]v1.ExternalFile](e.ok("GET", "/v1/files", "")); len(got) != 1 || got[0].Content != "" {
			t.Errorf("the list is %+v", got)
		}
		if got := into[[]v1.ExternalFile](e.ok("GET", "/v1/files?content=true&limit=0&offset=0", "")); len(got) != 1 || got[0].Content != "b25l" {
			t.Errorf("the list with contents is %+v", got)
		}
		e.ok("PUT", dropIn, fileBody("two"))
		want("two", "two", "-")
		if got := into[v1.ExtFileStatusResult](e.ok("GET", dropIn+"/status/n1", "")); got.ActualPath != onNode || !got.ContentMatch {
			t.Errorf("n1 says %+v", got)
		}

		// A replica more takes the file with it; what was switched off stays so.
		e.ok("POST", "/v1/resource-definitions/data/resources/n3", `{"resource":{"props":{"StorPoolName":"pool"}}}`)
		want("two", "two", "two")
		m := e.Node("n1").Machine
		if err := m.WriteFile(t.Context(), hostio.File{Path: onNode + ".disabled", Data: []byte("two")}); err != nil {
			t.Fatal(err)
		}
		if err := m.Remove(t.Context(), onNode); err != nil {
			t.Fatal(err)
		}
		e.ok("PUT", dropIn, fileBody("three"))
		want("-", "three", "three")
		if got := e.content("n1", onNode+".disabled"); got != "three" {
			t.Errorf("the file that was switched off has %q", got)
		}

		// A node that is away is told of, and hears of it when it comes back.
		e.stopSatellite("n2")
		if _, ok := e.ok("DELETE", placing, "").entry(v1.WarnNotConnected); ok {
			t.Error("nobody needs to know of a node from which the file only goes")
		}
		e.startSatellite("n2")
		want("-", "-", "-")
		e.ok("DELETE", dropIn, "")
		e.send("GET", dropIn, "").wantFault(404, v1.FailNotFoundExternalFile, onNode)
	}, withFolders)
}

// TestFilesOfOthersStay: neither a folder that the host's owner has not opened nor a file that
// somebody else has written is touched.
func TestFilesOfOthersStay(t *testing.T) {
	run(t, 1, func(e *env) {
		m := e.Node("n1").Machine
		m.MakeDir("/etc/app.d")
		m.MakeDir("/etc/cron.d")
		e.ok("POST", "/v1/resource-groups/grp/spawn", `{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"place_count":1}}`)
		if err := m.WriteFile(t.Context(), hostio.File{Path: onNode, Data: []byte("mine")}); err != nil {
			t.Fatal(err)
		}
		e.ok("PUT", dropIn, fileBody("cluster's"))
		if rc, ok := e.ok("POST", placing, "").entry(v1.WarnInvalidConfig); !ok || rc.Cause == "" || e.content("n1", onNode) != "mine" {
			t.Errorf("%+v; the file has %q", rc, e.content("n1", onNode))
		}
		e.ok("PUT", "/v1/files/%2Fetc%2Fcron.d%2Fx", fileBody("* * * * * root evil"))
		if rc, ok := e.ok("POST", "/v1/resource-definitions/data/files/%2Fetc%2Fcron.d%2Fx", "").entry(v1.WarnInvalidConfig); !ok || e.content("n1", "/etc/cron.d/x") != "-" {
			t.Errorf("%+v", rc)
		}
		for path, allowed := range map[string]bool{onNode: true, "/etc/cron.d/x": false, "/etc/app.d/deeper/x": false} {
			if got := into[v1.ExtFileCheckResult](e.ok("GET", "/v1/files/"+url.PathEscape(path)+"/check/n1", "")); got.Allowed != allowed {
				t.Errorf("%s: allowed %v", path, got.Allowed)
			}
		}
		// Changed by hand, it is the host's.
		if err := m.WriteFile(t.Context(), hostio.File{Path: onNode, Data: []byte("cluster's")}); err != nil {
			t.Fatal(err)
		}
		e.ok("PUT", dropIn, fileBody("cluster's newer"))
		if got := e.content("n1", onNode); got != "cluster's newer" && got != "cluster's" {
			t.Errorf("the file has %q", got)
		}
	}, withFolders)
}

func TestBadFiles(t *testing.T) {
	run(t, 1, func(e *env) {
		e.send("PUT", dropIn, `{}`).wantFault(500, v1.FailInvalidExternalFile, "content")
		e.send("PUT", dropIn, `{"content":"%%"}`).wantFault(500, v1.FailInvalidExternalFile, "base64")
		e.send("PUT", dropIn, `{"content":"b25l","alt_suffixes":["/../x"]}`).wantFault(500, v1.FailInvalidExternalFile, "alt_suffixes")
		e.send("PUT", "/v1/files/%2Fetc%2F..%2Fshadow", fileBody("x")).wantFault(500, v1.FailInvalidExternalFileName, "..")
		e.send("POST", "/v1/resource-definitions/nope/files/%2Fx", "").wantFault(404, v1.FailNotFoundResourceDefinition, "nope")
		e.ok("DELETE", dropIn, "").wantFirst(200, v1.WarnNotFound|v1.MaskExternalFiles|v1.MaskDelete)
	}, withFolders)
}
