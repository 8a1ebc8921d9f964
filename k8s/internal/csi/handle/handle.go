// Package handle makes and reads the names by which Kubernetes knows volumes and
// snapshots. They are kept in objects of users' clusters, so they never change.
//
// The package is pure.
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

var valid = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9\-_]{1,47}$`)

// Valid tells whether a name can be that of a resource or snapshot.
func Valid(name string) bool { return valid.MatchString(name) && !strings.EqualFold(name, "all") }

// Resource is the name of the resource in a volume's handle: what stands before a slash.
func Resource(volume string) string {
	name, _, _ := strings.Cut(volume, "/")
	return name
}

// Split gives the resource and the volume number of a handle, which is NAME or, for members of
// consistency groups, NAME/NUMBER. Any other text is taken for a name, so that it finds no volume.
func Split(volume string) (resource string, number int32) {
	name, rest, _ := strings.Cut(volume, "/")
	if n, err := strconv.ParseUint(rest, 10, 16); err == nil {
		return name, int32(n)
	}
	return volume, 0
}

// Join is the reverse of Split.
func Join(resource string, number int32) string {
	if number == 0 {
		return resource
	}
	return resource + "/" + fmt.Sprint(number)
}

// ConsistencyGroup gives the resource of the claims in a namespace that have a group's label.
func ConsistencyGroup(namespace, group string) string {
	return "cg-" + Hashed(Driver, namespace+"/"+group)
}

// Volume gives the resource's name for a requested one: the same if possible.
func Volume(requested string) string { return fitting("vol-", requested) }

// Snapshot gives the snapshot's name for a requested one: the same if possible.
func Snapshot(requested string) string { return fitting("snapshot-", requested) }

func fitting(prefix, requested string) string {
	if Valid(requested) {
		return requested
	}
	return prefix + Hashed(Driver, requested)
}

// Hashed is a UUID of version 5 in a name space that is itself a text.
func Hashed(space, text string) string {
	sum := sha1.Sum([]byte(space + text)) //nolint:gosec // as above
	id := uuid.UUID(sum[:16])
	id[6] = id[6]&0x0f | 0x50
	id[8] = id[8]&0x3f | 0x80
	return id.String()
}

// Kinds of snapshots.
const (
	// InCluster lie next to their volume.
	InCluster = "InCluster"
	// S3 were sent to a bucket.
	S3 = "S3"
	// Linstor were sent to a different storage cluster.
	Linstor = "Linstor"
)

// SnapshotID is what a snapshot's handle says.
type SnapshotID struct {
	// Kind is InCluster, S3 or Linstor; empty for a bare name.
	Kind string
	// Remote is where a snapshot that was sent away is.
	Remote string
	// Resource is the volume; empty for a bare name.
	Resource string
	Name     string
	// Number is the volume number in the resource.
	Number int32
}

// String is the handle.
func (s SnapshotID) String() string {
	if s.Resource == "" {
		return s.Name
	}
	return fmt.Sprintf("%s://%s/%s/%s", s.Kind, s.Remote, Join(s.Resource, s.Number), s.Name)
}

// ParseSnapshot reads a handle; a name without anything else is one too.
func ParseSnapshot(id string) (SnapshotID, error) {
	kind, rest, ok := strings.Cut(id, "://")
	if !ok {
		if !Valid(id) {
			return SnapshotID{}, fmt.Errorf("%q is not a snapshot's name", id)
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
		return SnapshotID{}, fmt.Errorf("snapshot id %q is not of the form KIND://REMOTE/VOLUME/SNAPSHOT", id)
	}
	for _, known := range []string{InCluster, S3, Linstor} {
		if strings.EqualFold(kind, known) {
			return SnapshotID{Kind: known, Remote: parts[0], Resource: parts[1], Name: parts[2], Number: number}, nil
		}
	}
	return SnapshotID{}, fmt.Errorf("snapshot id %q begins with the unknown kind %q", id, kind)
}
