package backup

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// chosen finds the backup that a request means: by its id, or the newest of a resource.
func chosen(r *routes.Request, id, resource, snapshot string) (*backupmanifest.Backup, error) {
	rem := r.Param("remote")
	if id == "" && resource == "" && snapshot == "" {
		return nil, apierror.New(v1.FailInvalidRequest, "The request does not say which backup is meant.").
			Because("fields 'last_backup', 'src_rsc_name' and 'src_snap_name' are all empty").Fix("Name a backup's id, or a resource for its newest backup.")
	}
	for _, b := range slices.Backward(r.Catalogue.Backups) {
		right := id == "" || b.ID() == backupmanifest.IDOf(id)
		if right && (resource == "" || model.Key(b.Resource) == model.Key(resource)) && (snapshot == "" || model.Key(b.SnapshotName()) == model.Key(snapshot)) {
			return &b, nil
		}
	}
	return nil, apierror.New(v1.FailNotFoundBackup, "Remote '%s' has no such backup.", rem).
		Because("nothing there fits to id '%s', resource '%s' and snapshot '%s'", id, resource, snapshot).Fix("See 'backup list %s'.", rem).Ref("Remote", rem)
}

// chosenToRestore is chosen for a restore. Without DRBD each node has different data, so the newest
// backup is not necessarily of the disk that the user means.
func chosenToRestore(r *routes.Request, id, resource, snapshot string) (*backupmanifest.Backup, error) {
	b, err := chosen(r, id, resource, snapshot)
	if err != nil || id != "" || diskOf(b) == "" {
		return b, err
	}
	newest := map[string]string{}
	for _, o := range r.Catalogue.ForResource(b.Resource, snapshot) {
		if disk := diskOf(o); disk != "" {
			newest[disk] = "'" + o.ID() + "' of node '" + o.Manifest.Node + "'"
		}
	}
	if len(newest) < 2 {
		return b, nil
	}
	return nil, apierror.New(v1.FailInvalidRequest, "Resource '%s' has backups of different disks.", b.Resource).
		Because("it is not replicated, so each node has different data; the newest backups are %s",
			strings.Join(slices.Sorted(maps.Values(newest)), ", ")).
		Fix("Choose a backup with --id; 'backup list %s --show-id' shows all of them.", r.Param("remote")).
		Ref("Remote", r.Param("remote"))
}

// diskOf returns the key of the node whose unreplicated disk a backup contains; empty with DRBD.
func diskOf(b *backupmanifest.Backup) string {
	if b.Manifest.Find(v1.LayerTypeDrbd) != nil {
		return ""
	}
	return model.Key(b.Manifest.Node)
}

// info tells what restoring a backup would fetch, and whether there is room for it.
func info(w *model.World, r *routes.Request) (any, error) {
	in := r.Body.(*v1.BackupInfoRequest)
	b, err := chosenToRestore(r, in.LastBackup, in.SrcRscName, in.SrcSnapName)
	if err != nil {
		return nil, err
	}
	if err := checkRenamed(b, in.StorPoolMap); err != nil {
		return nil, err
	}
	chain, missing := r.Catalogue.Chain(b)
	if missing != "" {
		return nil, broken(r.Param("remote"), b, "backup '"+missing+"', on which it rests, is not there")
	}
	out := v1.BackupInfo{Rsc: b.Resource, Snap: b.SnapshotName(), Full: chain[0].Name.ManifestKey(), Latest: b.ID(), Count: int32(len(chain)), Storpools: []v1.BackupInfoStorPool{}}
	for _, nr := range b.Numbers() {
		v, ok := b.Manifest.Storage(nr)
		if !ok || v.Pool == nil {
			continue
		}
		i := slices.IndexFunc(out.Storpools, func(p v1.BackupInfoStorPool) bool { return p.Name == v.Pool.Name })
		if i < 0 {
			i = len(out.Storpools)
			out.Storpools = append(out.Storpools, v1.BackupInfoStorPool{Name: v.Pool.Name, ProviderKind: v.Pool.Provider})
		}
		p := &out.Storpools[i]
		for j, one := range slices.Backward(chain) {
			for _, o := range objectOf(one, nr) {
				row := v1.BackupInfoVolume{Name: o.Key, LayerType: v1.LayerTypeStorage, DlSizeKiB: kib(one.Bytes[o.Key])}
				if j == len(chain)-1 {
					row.AllocSizeKiB, row.UsableSizeKiB = v.SnapshotAllocated, v.Usable
				}
				out.DlSizeKiB, out.AllocSizeKiB = out.DlSizeKiB+row.DlSizeKiB, out.AllocSizeKiB+row.AllocSizeKiB
				p.Vlms = append(p.Vlms, row)
			}
		}
	}
	return out, room(w, in, &out)
}

func kib(bytes int64) int64 { return (bytes + 1023) / 1024 }

// room tells what would be left in the pools of a node.
func room(w *model.World, in *v1.BackupInfoRequest, out *v1.BackupInfo) error {
	if in.NodeName == "" {
		return nil
	}
	for i := range out.Storpools {
		p := &out.Storpools[i]
		pool, err := target(w, in.NodeName, p.Name, in.StorPoolMap)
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

func broken(rem string, b *backupmanifest.Backup, why string) error {
	return apierror.New(v1.FailNotFoundBackup, "Backup '%s' cannot be restored.", b.ID()).Because("%s", why).
		Fix("Choose another one; 'backup list %s' shows which can be restored.", rem).Ref("Remote", rem)
}

// volumeOf is a volume's number as descriptions have it.
func volumeOf(nr int) string { return strconv.Itoa(nr) }
