package backup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// A manifest is untrusted input: it comes from another cluster or from any client that can write to the
// bucket. Values taken from it must pass the same checks as an API request.

// validateManifest rejects a manifest whose volumes cannot be created, before any data is downloaded.
func validateManifest(b *backupmanifest.Backup) error {
	err := validateLayers(&b.Manifest)
	for _, nr := range b.VolumeNumbers() {
		if err == nil {
			err = validateVolume(&b.Manifest, nr)
		}
	}
	if err == nil {
		return nil
	}
	return apierror.New(v1.FailInvalidBackupConfig, "Backup '%s' cannot be restored.", b.ID()).
		Because("its manifest is not valid: %v", err).Fix("Choose a different backup.")
}

func validateLayers(m *backupmanifest.Manifest) error {
	if _, _, err := definition.CheckStack(m.Stack()); err != nil {
		return err
	}
	if l := m.FindLayer(v1.LayerTypeDrbd); l != nil && l.PeerSlots != 0 {
		if f := name.CheckPeerSlots(l.PeerSlots); f != nil {
			return f
		}
	}
	return nil
}

func validateVolume(m *backupmanifest.Manifest, nr int) error {
	if f := name.CheckVolumeNumber(nr); f != nil {
		return f
	}
	storage, ok := m.StorageVolume(nr)
	if !ok || storage.Pool == nil {
		return fmt.Errorf("it has no storage for volume %d", nr)
	}
	if _, err := bitmapBlockKiB(m, nr); err != nil {
		return err
	}
	size := m.Definition.Volumes[volumeKey(nr)].SizeKiB
	if err := definition.CheckSize(size); err != nil {
		return err
	}
	if storage.SnapshotAllocated < 0 {
		return errors.New("field 'snapshotAllocatedSize' is negative")
	}
	return definition.CheckSize(max(size, storage.Usable))
}

func bitmapBlockKiB(m *backupmanifest.Manifest, nr int) (int, error) {
	return drbdalloc.RecordedBitmapBlockKiB(m.Replica.Volumes[volumeKey(nr)].Props, m.Replica.Props)
}

// localSnapshotName returns the local snapshot name for a backup. An object key may contain characters that
// are not valid in a snapshot name.
func localSnapshotName(b *backupmanifest.Backup) string {
	if name.CheckSnapshot(b.SnapshotName()) != nil {
		return b.Time
	}
	return b.SnapshotName()
}

// restorableProps returns the properties that can be set on an object in this cluster. It omits backup
// settings, which belong to the original resource, and external files, which only administrators may deploy.
// If the properties are too large, it also omits the custom data, so that the volume can still be restored.
func restorableProps(class prop.Class, props map[string]string) map[string]string {
	out := restoring.CopyableProps(class, props)
	maps.DeleteFunc(out, func(key, value string) bool {
		namespace, _, _ := strings.Cut(key, "/")
		_, _, err := apicall.ModifyProps(class, nil, map[string]string{key: value}, nil, nil)
		return err != nil ||
			slices.Contains([]string{"Schedule", "BackupShipping", "SnapshotShipping", "files"}, namespace)
	})
	if prop.CheckSize(nil, out) != nil {
		maps.DeleteFunc(out, func(key, _ string) bool { return strings.HasPrefix(key, "Aux/") })
	}
	return out
}
