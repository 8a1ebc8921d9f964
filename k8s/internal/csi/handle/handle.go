// Package handle builds and parses the handles by which Kubernetes identifies volumes and snapshots. Handles
// are stored in the objects of users' clusters, so their format must never change.
//
// The package performs no I/O.
package handle

import (
	"crypto/sha1"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

// Driver is the name of the CSI driver, which storage classes and volumes refer to.
const Driver = "linstor.csi.linbit.com"

var validName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9\-_]{1,47}$`)

// IsValidName reports whether name is a valid name for a resource or snapshot.
func IsValidName(name string) bool {
	return validName.MatchString(name) && !strings.EqualFold(name, "all")
}

// Resource returns the resource name of a volume handle, which is the part before the first slash.
func Resource(volume string) string {
	name, _, _ := strings.Cut(volume, "/")
	return name
}

// Split returns the resource name and the volume number of a handle, which is NAME or, for members of
// consistency groups, NAME/NUMBER. Any other text is returned whole as the name, so that it matches no
// volume.
func Split(volume string) (resource string, number int32) {
	name, rest, _ := strings.Cut(volume, "/")
	if n, err := strconv.ParseUint(rest, 10, 16); err == nil {
		return name, int32(n)
	}
	return volume, 0
}

// Join is the inverse of Split.
func Join(resource string, number int32) string {
	if number == 0 {
		return resource
	}
	return resource + "/" + fmt.Sprint(number)
}

// ConsistencyGroup returns the name of the resource that holds the claims of a consistency group in a
// namespace.
func ConsistencyGroup(namespace, group string) string {
	return "cg-" + HashUUID(Driver, namespace+"/"+group)
}

// VolumeName returns the resource name for a requested name. A valid name is returned unchanged.
func VolumeName(requested string) string { return validOrHashed("vol-", requested) }

// SnapshotName returns the snapshot name for a requested name. A valid name is returned unchanged.
func SnapshotName(requested string) string { return validOrHashed("snapshot-", requested) }

func validOrHashed(prefix, requested string) string {
	if IsValidName(requested) {
		return requested
	}
	return prefix + HashUUID(Driver, requested)
}

// HashUUID returns a version 5 UUID for text, in a namespace that is a string rather than a UUID.
func HashUUID(namespace, text string) string {
	sum := sha1.Sum([]byte(namespace + text)) //nolint:gosec // version 5 UUIDs are defined with SHA-1
	id := uuid.UUID(sum[:16])
	id[6] = id[6]&0x0f | 0x50
	id[8] = id[8]&0x3f | 0x80
	return id.String()
}

// Snapshot kinds.
const (
	// InCluster snapshots are stored next to their volume.
	InCluster = "InCluster"
	// S3 snapshots were shipped to a bucket.
	S3 = "S3"
	// Linstor snapshots were shipped to another storage cluster.
	Linstor = "Linstor"
)

// SnapshotID is a parsed snapshot handle. A handle is KIND://REMOTE/VOLUME/SNAPSHOT, or only the snapshot's
// name (a bare name).
type SnapshotID struct {
	// Kind is InCluster, S3 or Linstor. It is empty for a bare name.
	Kind string
	// Remote is the remote to which the snapshot was shipped, if any.
	Remote string
	// Resource is the resource of the source volume. It is empty for a bare name.
	Resource string
	Name     string
	// Number is the volume number in the resource.
	Number int32
}

// String returns the handle.
func (s SnapshotID) String() string {
	if s.Resource == "" {
		return s.Name
	}
	return fmt.Sprintf("%s://%s/%s/%s", s.Kind, s.Remote, Join(s.Resource, s.Number), s.Name)
}

// ParseSnapshot parses a snapshot handle. It also accepts a bare snapshot name.
func ParseSnapshot(id string) (SnapshotID, error) {
	kind, rest, ok := strings.Cut(id, "://")
	if !ok {
		if !IsValidName(id) {
			return SnapshotID{}, fmt.Errorf("%q is not a valid snapshot name", id)
		}
		return SnapshotID{Name: id}, nil
	}
	parts := strings.Split(rest, "/")
	var number int32
	if len(parts) == 4 {
		if resource, n := Split(parts[1] + "/" + parts[2]); resource == parts[1] {
			parts, number = slices.Delete(parts, 2, 3), n
		}
	}
	if len(parts) != 3 || parts[1] == "" || parts[2] == "" {
		return SnapshotID{}, fmt.Errorf("snapshot ID %q is not of the form KIND://REMOTE/VOLUME/SNAPSHOT", id)
	}
	for _, known := range []string{InCluster, S3, Linstor} {
		if strings.EqualFold(kind, known) {
			return SnapshotID{Kind: known, Remote: parts[0], Resource: parts[1], Name: parts[2], Number: number}, nil
		}
	}
	return SnapshotID{}, fmt.Errorf("snapshot ID %q has the unknown kind %q", id, kind)
}
