package volume

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

func runWith(t *testing.T, controller controllerFunc, command string) (code int, output string) {
	var out strings.Builder
	app := &cli.App{Prog: "holdfast", Commands: []*cli.Command{Command()}, Env: cli.Env{
		Out: &out, Err: &out, Transport: controller, Now: time.Now, Sleep: func(time.Duration) {},
		Getenv: func(string) string { return "" }, Files: cli.Files{Root: t.TempDir()}}}
	code = app.Run(t.Context(), strings.Fields("--disable-config "+command))
	return code, out.String()
}

func TestResizeWaitsForTheFileSystem(t *testing.T) {
	const growing = `"mounted": true, "file_system_growing": true`
	for finalState, wantCode := range map[string]int{
		`"mounted": true`: cli.ExitOK,
		growing:           cli.ExitTimeout,
		growing + `, "mount_problem": "Permission denied"`: cli.ExitAPI,
	} {
		state, request := growing, []byte{}
		code, out := runWith(t, func(r *http.Request) string {
			switch {
			case r.Method == http.MethodPut:
				request, _ = io.ReadAll(r.Body)
				return "[]"
			case r.URL.Path != "/v1/volumes/db":
				return `[{"volume_number": 0, "size_kib": 1024}]`
			}
			defer func() { state = finalState }()
			return `{"name": "db", "replicas": [{` + state + `}]}`
		}, "volume resize db +1M")
		if code != wantCode || !strings.Contains(string(request), `"expected_size_kib":1024`) {
			t.Errorf("%s: exit code %d, want %d; request %s; output:\n%s", finalState, code, wantCode, request, out)
		}
	}
}

func TestSetFailsWhileSurplusDisksRemain(t *testing.T) {
	const disks = `"replicas": [{"node": "a", "storage_pool": "p"}, {"node": "b", "storage_pool": "p"}]`
	kept := fmt.Sprintf(`[{"ret_code": %d, "obj_refs": {%q: "true"}}]`, v1.MaskWarn, v1.RefInProgress)
	// A disk whose deletion waits for its node is no longer desired, but one that the controller keeps is.
	for reply, desired := range map[string]int{"[]": 1, kept: 2} {
		code, out := runWith(t, func(r *http.Request) string {
			if r.Method == http.MethodPut {
				return reply
			}
			return fmt.Sprintf(`{"name": "db", "desired_replicas": %d, %s}`, desired, disks)
		}, "volume set db --replicas 1")
		if code != cli.ExitTimeout {
			t.Errorf("exit code %d after %s; output:\n%s", code, reply, out)
		}
	}
}

func TestDeleteSaysThatOnlyTheSnapshotsAreGone(t *testing.T) {
	snapshots := 1
	code, out := runWith(t, func(r *http.Request) string {
		switch {
		case r.Method == http.MethodPost:
			snapshots = 0
			return "[]"
		case r.Method == http.MethodDelete:
			return fmt.Sprintf(`[{"ret_code": %d, "message": "It is in use."}]`, v1.FailInUse)
		case r.URL.Path == "/v1/volumes/db":
			return fmt.Sprintf(`{"name": "db", "snapshots": %d}`, snapshots)
		}
		return `[{"name": "first"}]`
	}, "volume delete db --with-snapshots --yes")
	if code != cli.ExitAPI || !strings.Contains(out, "snapshots of 'db' have been deleted") {
		t.Errorf("exit code %d; output:\n%s", code, out)
	}
}

func TestShowHasTheMountProblem(t *testing.T) {
	_, out := runWith(t, func(*http.Request) string {
		return `{"name": "db", "replicas": [{"node": "a", "mount_problem": "Permission denied"}]}`
	}, "volume show db")
	if !strings.Contains(out, "Permission denied (on a)") {
		t.Errorf("output:\n%s", out)
	}
}

func TestDeleteSaysWhatIsDoneWhileANodeIsOffline(t *testing.T) {
	code, out := runWith(t, func(r *http.Request) string {
		switch {
		case r.Method == http.MethodDelete:
			return "[]"
		case r.URL.Path == "/v1/trash":
			return `[{"resource_uuid": "u"}]`
		}
		return `{"name": "db", "uuid": "u", "replicas": [{"node": "delta"}]}`
	}, "volume delete db --yes")
	if code != cli.ExitTimeout || !strings.Contains(out, "except delta") || !strings.Contains(out, "trash keeps") {
		t.Errorf("exit code %d; output:\n%s", code, out)
	}
}

func TestShowSaysWhatIsEncrypted(t *testing.T) {
	_, out := runWith(t, func(*http.Request) string { return `{"replication_tls": "yes"}` }, "volume show db")
	if !strings.Contains(out, "disks (LUKS): no; replication (TLS): yes") {
		t.Errorf("output:\n%s", out)
	}
}
