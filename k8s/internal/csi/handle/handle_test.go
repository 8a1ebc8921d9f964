package handle

import (
	"strings"
	"testing"
)

// TestVolumeName pins the resource names by which the volumes of existing installations are found.
func TestVolumeName(t *testing.T) {
	for requested, want := range map[string]string{
		"pvc-0c3a1a4e-4b0b-4b0e-9d1f-0d4f4a3d2a11": "pvc-0c3a1a4e-4b0b-4b0e-9d1f-0d4f4a3d2a11",
		"_x":                    "_x",
		"all":                   "vol-" + HashUUID(Driver, "all"),
		"a.b":                   "vol-" + HashUUID(Driver, "a.b"),
		strings.Repeat("a", 49): "vol-" + HashUUID(Driver, strings.Repeat("a", 49)),
	} {
		if got := VolumeName(requested); got != want || !IsValidName(got) {
			t.Errorf("VolumeName(%q) = %q, want %q", requested, got, want)
		}
	}
}

func TestSnapshotID(t *testing.T) {
	for id, want := range map[string]SnapshotID{
		"InCluster:///pvc-1/snap-1":  {Kind: InCluster, Resource: "pvc-1", Name: "snap-1"},
		"incluster:///pvc-1/snap-1":  {Kind: InCluster, Resource: "pvc-1", Name: "snap-1"},
		"S3://backup/pvc-1/back_2":   {Kind: "S3", Remote: "backup", Resource: "pvc-1", Name: "back_2"},
		"snapshot-1":                 {Name: "snapshot-1"},
		"Linstor://other/pvc-1/snap": {Kind: "Linstor", Remote: "other", Resource: "pvc-1", Name: "snap"},
	} {
		got, err := ParseSnapshot(id)
		if err != nil || got != want || !strings.EqualFold(got.String(), id) {
			t.Errorf("%q is parsed as %+v (%v) and formatted as %q", id, got, err, got)
		}
	}
	for _, bad := range []string{"", "a b", "InCluster://x", "InCluster:////", "Tape://a/b/c", "InCluster:///a/b/c/d"} {
		if got, err := ParseSnapshot(bad); err == nil {
			t.Errorf("ParseSnapshot(%q) = %+v, want an error", bad, got)
		}
	}
}
