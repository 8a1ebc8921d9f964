package share

import (
	"strings"
	"testing"
)

// TestAddress checks that the export URLs written by Holdfast's CSI driver and by LINSTOR's both resolve to
// the address of a per-volume Service.
func TestAddress(t *testing.T) {
	const id = "pvc-0b1a3c54-5a3f-4c77-9d5a-3e1f2a4b5c6d"
	for export, want := range map[string]string{
		URL("storage", id): "nfs-" + id + ".storage.svc:12049",
		"nfs://linstor-csi-nfs.piraeus-datastore.svc:1002/" + id: "nfs-" + id + ".piraeus-datastore.svc:12049",
		"nfs://server/" + id:              "",
		"http://a.b.svc/x":                "",
		"nfs://a.b.svc:port/" + id:        "",
		"linstor-csi-nfs.storage.svc:100": "",
	} {
		if got, err := Address(export, id); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v; want %q", export, got, err, want)
		}
	}
}

// TestName checks that every resource gets a unique name that is valid for a Service.
func TestName(t *testing.T) {
	seen := map[string]string{}
	for _, r := range []string{"pvc-1", "PVC-1", "Pvc-1", "shop_data", "shop-data", "a-", strings.Repeat("a", 48)} {
		n := Name(r)
		if !dnsLabel.MatchString(n) || len(n) > 63 || seen[n] != "" {
			t.Errorf("the name of %s is %s, which is invalid or also used by %q", r, n, seen[n])
		}
		seen[n] = r
		if parsed, ok := ParseServerHandle(ServerHandle(r)); parsed != r || !ok {
			t.Errorf("the server handle of %s is parsed as %s", r, parsed)
		}
	}
	if _, ok := ParseServerHandle("pvc-1"); ok {
		t.Error("a user's volume handle was parsed as a server handle")
	}
}
