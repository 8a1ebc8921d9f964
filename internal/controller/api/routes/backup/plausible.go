package backup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/restoring"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// A description is written by whoever can write to the bucket, or by another cluster. What is taken
// from it passes the checks that a call of the API would.

// plausible refuses a description of volumes that cannot be made, before anything is fetched.
func plausible(b *backupmanifest.Backup) error {
	err := plausibleLayers(&b.Manifest)
	for _, nr := range b.Numbers() {
		if err == nil {
			err = plausibleVolume(&b.Manifest, nr)
		}
	}
	if err == nil {
		return nil
	}
	return apierror.New(v1.FailInvalidBackupConfig, "Backup '%s' cannot be restored.", b.ID()).Because("its description is not valid: %v", err).Fix("Choose a different backup.")
}

func plausibleLayers(m *backupmanifest.Manifest) error {
	if _, _, err := definition.CheckStack(m.Stack()); err != nil {
		return err
	}
	if l := m.Find(v1.LayerTypeDrbd); l != nil && l.PeerSlots != 0 {
		if f := name.CheckPeerSlots(l.PeerSlots); f != nil {
			return f
		}
	}
	return nil
}

func plausibleVolume(m *backupmanifest.Manifest, nr int) error {
	if f := name.CheckVolumeNumber(nr); f != nil {
		return f
	}
	storage, ok := m.Storage(nr)
	if !ok || storage.Pool == nil {
		return fmt.Errorf("it has no storage for volume %d", nr)
	}
	size := m.Definition.Volumes[volumeOf(nr)].SizeKiB
	if err := definition.CheckSize(size); err != nil {
		return err
	}
	if storage.SnapshotAllocated < 0 {
		return errors.New("field 'snapshotAllocatedSize' is negative")
	}
	return definition.CheckSize(max(size, storage.Usable))
}

// localName is what the snapshot of a backup is called here: the key of an object may have any text.
func localName(b *backupmanifest.Backup) string {
	if name.CheckSnapshot(b.SnapshotName()) != nil {
		return b.Time
	}
	return b.SnapshotName()
}

// fitting are the properties that can be set on an object of this cluster. What concerns backups
// belongs to the resource that was backed up, and external files are deployed by administrators only.
func fitting(class prop.Class, props map[string]string) map[string]string {
	out := restoring.CopyableProps(class, props)
	maps.DeleteFunc(out, func(key, value string) bool {
		namespace, _, _ := strings.Cut(key, "/")
		_, _, err := apicall.ModifyProps(class, nil, map[string]string{key: value}, nil, nil)
		return err != nil || slices.Contains([]string{"Schedule", "BackupShipping", "SnapshotShipping", "files"}, namespace)
	})
	return out
}
