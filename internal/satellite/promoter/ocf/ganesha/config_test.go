package ganesha

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// TestConfiguration: each export is for the allowed clients alone, and no value becomes a statement.
func TestConfiguration(t *testing.T) {
	const line = "ocf:heartbeat:ganesha-nfs nfs nfs_ip=10.0.0.9 server_scope=10.0.0.9 recovery_dir=/r squash=All_Squash anonuid=0 anongid=0 export_path=/a;/b "
	for rest, valid := range map[string]bool{"export_id=1;2 clients=10.0.0.0/24": true, "export_id=1 clients=*": false, "export_id=1;2": false, "export_id=1;2 clients=*;}": false} {
		e, err := snippet.Entry(line + rest)
		if err != nil {
			t.Fatal(err)
		}
		text, err := configuration(e.Agent)
		if (err == nil) != valid || valid && (strings.Count(text, "Clients = 10.0.0.0/24;") != 2 || strings.Contains(text, "%!")) {
			t.Errorf("%s: %v\n%s", rest, err, text)
		}
	}
}
