package backup

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// selectBackup returns the backup that a request refers to, either by ID or as the newest backup of a
// resource.
func selectBackup(r *route.Request, id, resource, snapshot string) (*backupmanifest.Backup, error) {
	rem := r.Param("remote")
	if id == "" && resource == "" && snapshot == "" {
		return nil, apierror.New(v1.FailInvalidRequest, "The request does not specify a backup.").
			Because("fields 'last_backup', 'src_rsc_name' and 'src_snap_name' are all empty").
			Fix("Specify a backup ID, or a resource to select its newest backup.")
	}
	if err := unreadableError(r, id, resource); err != nil && snapshot == "" {
		return nil, err
	}
	for _, b := range slices.Backward(r.Catalog.Backups) {
		idMatches := id == "" || b.ID() == backupmanifest.IDOf(id)
		resourceMatches := resource == "" || model.Key(b.Resource) == model.Key(resource)
		snapshotMatches := snapshot == "" || model.Key(b.SnapshotName()) == model.Key(snapshot)
		if idMatches && resourceMatches && snapshotMatches {
			return &b, nil
		}
	}
	return nil, apierror.New(v1.FailNotFoundBackup, "Remote '%s' has no such backup.", rem).
		Because("no backup matches ID '%s', resource '%s' and snapshot '%s'", id, resource, snapshot).
		Fix("See 'backup list %s'.", rem).Ref("Remote", rem)
}

// unreadableError returns an error if the backup with an ID, or else the newest backup of a resource, cannot be read.
// An older backup must not silently take its place.
func unreadableError(r *route.Request, id, resource string) error {
	if id = backupmanifest.IDOf(id); id == "" {
		newest := ""
		for _, b := range r.Catalog.ForResource(resource, "") {
			newest = max(newest, b.Time)
		}
		for _, other := range slices.Sorted(maps.Keys(r.Catalog.Unreadable)) {
			if n := nameOf(other); strings.EqualFold(n.Resource, resource) && n.Time > newest {
				id = other
			}
		}
	}
	reason, isUnreadable := r.Catalog.Unreadable[id]
	if !isUnreadable {
		return nil
	}
	return apierror.New(v1.FailNotFoundBackup, "Cannot read backup '%s'.", id).Because("%s", reason).
		Fix("Restore another backup by its ID. If only the key is missing, append it to your current key file, and "+
			"run 'remote modify s3 %s --encryption-key-file FILE'.", r.Param("remote"))
}

func nameOf(id string) backupmanifest.Name {
	n, _ := backupmanifest.ParseManifestKey(id + ".meta")
	return n
}

// selectForRestore is like selectBackup but rejects an ambiguous choice. Without DRBD, each node has
// different data, so the newest backup is not necessarily of the disk that the user wants.
func selectForRestore(r *route.Request, id, resource, snapshot string) (*backupmanifest.Backup, error) {
	b, err := selectBackup(r, id, resource, snapshot)
	if err != nil || id != "" {
		return b, err
	}
	rem, candidates := r.Param("remote"), r.Catalog.ForResource(b.Resource, snapshot)
	return b, cmp.Or(checkSingleResource(rem, candidates), checkSingleDisk(rem, b, candidates))
}

func checkSingleDisk(rem string, b *backupmanifest.Backup, candidates []*backupmanifest.Backup) error {
	isPredecessor := func(o *backupmanifest.Backup) bool {
		id := o.Manifest.Identity()
		return id != b.Manifest.Identity() && slices.Contains(b.Manifest.Lineage(), id)
	}
	newest := map[string]string{}
	for _, o := range candidates {
		if disk := unreplicatedNodeKey(o); disk != "" && !isPredecessor(o) {
			newest[disk] = "'" + o.ID() + "' of node '" + o.Manifest.Node + "'"
		}
	}
	if len(newest) < 2 || unreplicatedNodeKey(b) == "" {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "Resource '%s' has backups of different disks.", b.Resource).
		Because("it is not replicated, so each node has different data; the newest backups are %s",
			strings.Join(slices.Sorted(maps.Values(newest)), ", ")).
		Fix("Choose a backup with --id; 'backup list %s --show-id' shows all of them.", rem).Ref("Remote", rem)
}

// unreplicatedNodeKey returns the key of the node whose unreplicated disk a backup contains, or "" for a DRBD
// resource.
func unreplicatedNodeKey(b *backupmanifest.Backup) string {
	if b.Manifest.FindLayer(v1.LayerTypeDrbd) != nil {
		return ""
	}
	return model.Key(b.Manifest.Node)
}

// restoreInfo reports what restoring a backup would download and whether there is enough space for it.
func restoreInfo(w *model.World, r *route.Request, in *v1.BackupInfoRequest) (v1.BackupInfo, error) {
	b, err := selectForRestore(r, in.LastBackup, in.SrcRscName, in.SrcSnapName)
	if err != nil {
		return v1.BackupInfo{}, err
	}
	if err := checkRenamed(b, in.StorPoolMap); err != nil {
		return v1.BackupInfo{}, err
	}
	chain, missing := r.Catalog.Chain(b)
	if missing != "" {
		return v1.BackupInfo{}, notRestorableError(r.Param("remote"), b, "its base backup '"+missing+"' is missing")
	}
	out := v1.BackupInfo{
		Rsc:       b.Resource,
		Snap:      b.SnapshotName(),
		Full:      chain[0].ManifestKey(),
		Latest:    b.ID(),
		Count:     int32(len(chain)),
		Storpools: []v1.BackupInfoStorPool{},
	}
	for _, nr := range b.VolumeNumbers() {
		v, ok := b.Manifest.StorageVolume(nr)
		if !ok || v.Pool == nil {
			continue
		}
		i := slices.IndexFunc(out.Storpools, func(p v1.BackupInfoStorPool) bool { return p.Name == v.Pool.Name })
		if i < 0 {
			i = len(out.Storpools)
			out.Storpools = append(out.Storpools, v1.BackupInfoStorPool{
				Name:         v.Pool.Name,
				ProviderKind: v.Pool.Provider,
			})
		}
		p := &out.Storpools[i]
		for j, member := range slices.Backward(chain) {
			for _, o := range dataObjects(member, nr) {
				row := v1.BackupInfoVolume{
					Name:      o.Key,
					LayerType: v1.LayerTypeStorage,
					DlSizeKiB: bytesToKiB(member.ObjectBytes[o.Key]),
				}
				if j == len(chain)-1 {
					row.AllocSizeKiB, row.UsableSizeKiB = v.SnapshotAllocated, v.Usable
				}
				out.DlSizeKiB, out.AllocSizeKiB = out.DlSizeKiB+row.DlSizeKiB, out.AllocSizeKiB+row.AllocSizeKiB
				p.Vlms = append(p.Vlms, row)
			}
		}
	}
	return out, addRemainingSpace(w, in, &out)
}

func bytesToKiB(bytes int64) int64 { return (bytes + 1023) / 1024 }

// addRemainingSpace computes the space that would remain in the storage pools of the requested node.
func addRemainingSpace(w *model.World, in *v1.BackupInfoRequest, out *v1.BackupInfo) error {
	if in.NodeName == "" {
		return nil
	}
	for i := range out.Storpools {
		p := &out.Storpools[i]
		pool, err := targetPool(w, in.NodeName, p.Name, in.StorPoolMap)
		if err != nil {
			return err
		}
		p.TargetName = pool.Name
		if st, ok := w.PoolStatus.Get(pool.Node, pool.Name); ok {
			p.RemainingSpaceKiB = st.FreeKiB
		}
		for _, v := range p.Vlms {
			p.RemainingSpaceKiB -= v.AllocSizeKiB
		}
	}
	return nil
}

func notRestorableError(rem string, b *backupmanifest.Backup, reason string) *apierror.Error {
	return apierror.New(v1.FailNotFoundBackup, "Backup '%s' cannot be restored.", b.ID()).Because("%s", reason).
		Fix("Choose another backup; 'backup list %s' shows which are restorable.", rem).Ref("Remote", rem)
}

// volumeKey returns the key of a volume in a manifest.
func volumeKey(nr int) string { return strconv.Itoa(nr) }
