package ganesha

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// TestRenderConfig checks that each export is restricted to the allowed clients, and that no value can inject
// a statement.
func TestRenderConfig(t *testing.T) {
	const line = "ocf:heartbeat:ganesha-nfs nfs nfs_ip=10.0.0.9 server_scope=10.0.0.9 recovery_dir=/r " +
		"squash=All_Squash anonuid=0 anongid=0 export_path=/a;/b "
	for rest, valid := range map[string]bool{
		"export_id=1;2 clients=10.0.0.0/24": true,
		"export_id=1 clients=*":             false,
		"export_id=1;2":                     false,
		"export_id=1;2 clients=*;}":         false,
	} {
		e, err := snippet.ParseEntry(line + rest)
		if err != nil {
			t.Fatal(err)
		}
		text, err := renderConfig(e.Agent)
		malformed := strings.Count(text, "Clients = 10.0.0.0/24;") != 2 || strings.Contains(text, "%!")
		if (err == nil) != valid || (valid && malformed) {
			t.Errorf("%s: %v\n%s", rest, err, text)
		}
	}
}
