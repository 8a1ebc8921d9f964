// Package backupmanifest reads and writes LINSTOR's format for backups in a bucket: the object keys, and the
// JSON manifest that is stored next to the data. Holdfast and LINSTOR can each read the other's backups.
package backupmanifest

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// manifestSuffix is the suffix of a manifest's object key.
const manifestSuffix = ".meta"

// timeLayout is the format of the UTC timestamp in a backup name.
const timeLayout = "back_20060102_150405"

// SnapshotName returns the default name of a backup's snapshot.
func SnapshotName(at time.Time) string { return at.UTC().Format(timeLayout) }

// Name is the name of a backup. Its components appear in the keys of all of the backup's objects.
type Name struct {
	Resource string
	// Time is the timestamp, as formatted by SnapshotName.
	Time string
	// Suffix distinguishes clusters that share a bucket.
	Suffix string
	// Snapshot is the name of the snapshot if it differs from Time.
	Snapshot string
}

// ID returns the identifier of the backup at its remote.
func (n Name) ID() string { return n.Resource + "_" + n.tail() }

// ManifestKey returns the object key of the backup's manifest.
func (n Name) ManifestKey() string { return n.ID() + manifestSuffix }

// ReleaseKey returns the key of the object that marks the backup for deletion as soon as nothing needs it.
func (n Name) ReleaseKey() string { return n.ID() + ".released" }

// ClaimInfix follows the ID of a backup in the key of an object that exists while the backup is being uploaded.
const ClaimInfix = ".claim-"

// VolumeKey returns the key of the object that holds the data of a volume or of one of its auxiliary devices.
func (n Name) VolumeKey(layer string, number int) string {
	return fmt.Sprintf("%s%s_%05d_%s", n.Resource, layer, number, n.tail())
}

func (n Name) tail() string {
	if n.Snapshot == "" {
		return n.Time + n.Suffix
	}
	return n.Time + n.Suffix + "^" + n.Snapshot
}

// SnapshotName returns the name of the backup's snapshot.
func (n Name) SnapshotName() string {
	if n.Snapshot != "" {
		return n.Snapshot
	}
	return n.Time
}

var (
	manifestKeyPattern = regexp.MustCompile(`^([A-Za-z0-9_-]{2,48})_(back_[0-9]{8}_[0-9]{6})([^^]*?)(?:\^(.*))?\.meta$`)
	volumeKeyPattern   = regexp.MustCompile(
		`^([A-Za-z0-9_-]{2,48}?)(\..+)?_([0-9]{5})_(back_[0-9]{8}_[0-9]{6})([^^]*?)(?:\^(.*))?$`)
	// volumeInfix matches the part of a data object's key between the resource name and the timestamp.
	volumeInfix = regexp.MustCompile(`^(\.[a-z_-]+)?_[0-9]{5}_$`)
)

// ParseManifestKey parses the object key of a manifest.
func ParseManifestKey(key string) (Name, bool) {
	m := manifestKeyPattern.FindStringSubmatch(key)
	if m == nil {
		return Name{}, false
	}
	return Name{Resource: m[1], Time: m[2], Suffix: m[3], Snapshot: m[4]}, true
}

// ParseVolumeKey parses the key of a data object into the backup name, the layer suffix and the volume
// number.
func ParseVolumeKey(key string) (n Name, layer string, number int, ok bool) {
	m := volumeKeyPattern.FindStringSubmatch(key)
	if m == nil || strings.HasSuffix(key, manifestSuffix) {
		return Name{}, "", 0, false
	}
	number, err := strconv.Atoi(m[3])
	return Name{Resource: m[1], Time: m[4], Suffix: m[5], Snapshot: m[6]}, m[2], number, err == nil
}

// IDOf returns the backup ID for a manifest key.
func IDOf(manifestKey string) string { return strings.TrimSuffix(manifestKey, manifestSuffix) }
