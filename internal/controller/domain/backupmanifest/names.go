// Package backupmanifest reads and writes how LINSTOR describes backups in a bucket: the names of
// objects, and the JSON beside the data. Backups of either program are understood by the other.
package backupmanifest

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// metaSuffix ends the name of the object that describes a backup.
const metaSuffix = ".meta"

// stamp is how the names of backups have their time, in UTC.
const stamp = "back_20060102_150405"

// SnapshotName is what the snapshot of a backup is called unless the user names it.
func SnapshotName(at time.Time) string { return at.UTC().Format(stamp) }

// Name is a backup's name: its parts are in the names of all its objects.
type Name struct {
	Resource string
	// Time is the moment, as SnapshotName writes it.
	Time string
	// Suffix tells clusters apart that share a bucket.
	Suffix string
	// Snapshot is the name of the snapshot where it is not Time.
	Snapshot string
}

// ID is the backup's identity at its remote.
func (n Name) ID() string { return n.Resource + "_" + n.tail() }

// Meta is the name of the object that describes the backup.
func (n Name) Meta() string { return n.ID() + metaSuffix }

// Volume is the name of the object with the data of a volume, or of one of its parts.
func (n Name) Volume(layer string, number int) string {
	return fmt.Sprintf("%s%s_%05d_%s", n.Resource, layer, number, n.tail())
}

func (n Name) tail() string {
	if n.Snapshot == "" {
		return n.Time + n.Suffix
	}
	return n.Time + n.Suffix + "^" + n.Snapshot
}

// SnapshotName is the name of the backup's snapshot.
func (n Name) SnapshotName() string {
	if n.Snapshot != "" {
		return n.Snapshot
	}
	return n.Time
}

var (
	metaName   = regexp.MustCompile(`^([A-Za-z0-9_-]{2,48})_(back_[0-9]{8}_[0-9]{6})([^^]*?)(?:\^(.*))?\.meta$`)
	volumeName = regexp.MustCompile(`^([A-Za-z0-9_-]{2,48}?)(\..+)?_([0-9]{5})_(back_[0-9]{8}_[0-9]{6})([^^]*?)(?:\^(.*))?$`)
	// volumeInfix is what the name of an object with data has between the resource and the time.
	volumeInfix = regexp.MustCompile(`^(\.[a-z_-]+)?_[0-9]{5}_$`)
)

// ParseMeta reads the name of an object that describes a backup.
func ParseMeta(key string) (Name, bool) {
	m := metaName.FindStringSubmatch(key)
	if m == nil {
		return Name{}, false
	}
	return Name{Resource: m[1], Time: m[2], Suffix: m[3], Snapshot: m[4]}, true
}

// ParseVolume reads the name of an object with data: the backup, the layer and the volume.
func ParseVolume(key string) (n Name, layer string, number int, ok bool) {
	m := volumeName.FindStringSubmatch(key)
	if m == nil || strings.HasSuffix(key, metaSuffix) {
		return Name{}, "", 0, false
	}
	number, err := strconv.Atoi(m[3])
	return Name{Resource: m[1], Time: m[4], Suffix: m[5], Snapshot: m[6]}, m[2], number, err == nil
}

// IDOf is the identity of a backup from the name of the object that describes it.
func IDOf(meta string) string { return strings.TrimSuffix(meta, metaSuffix) }
