package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// BuildJob returns the job for the node of a transfer. A restore and an incremental backup to a bucket require the
// catalog of their remote.
func BuildJob(w *model.World, t *model.Transfer, c *backupmanifest.Catalog) (link.ShipJob, error) {
	job, err := describeJob(w, t, c)
	rem, ok := w.Remotes.Get(t.Remote)
	if !ok || job.Remote.Bucket == "" {
		return job, err
	}
	if d, ok := w.Definitions.Get(t.Definition); ok && t.Kind != model.TransferVerify {
		job.Digest = t.Kind == model.TransferRestoreTest || !prop.IsFalse(inheritedProp(w, d, prop.KeyBackupDigest))
	}
	job.Segments, job.Encrypt = true, rem.EncryptionKey != ""
	if rem.IsExtended() || rem.Capabilities.WriteOnce || hasSegments(job.Volumes) {
		job.Kind += link.ShipExtended
	}
	return job, err
}

func hasSegments(volumes []link.ShipVolume) bool {
	return slices.ContainsFunc(volumes, func(v link.ShipVolume) bool {
		return slices.ContainsFunc(v.Objects, func(o link.ShipObject) bool {
			return len(o.Parts) > 0 && o.Parts[len(o.Parts)-1].Segment > 0
		})
	})
}

func describeJob(w *model.World, t *model.Transfer, c *backupmanifest.Catalog) (link.ShipJob, error) {
	job := link.ShipJob{ID: t.ID, Kind: link.ShipUpload, Resource: t.Definition, Snapshot: t.Snapshot}
	var err error
	if job.Remote, err = jobRemote(w, t); err != nil {
		return job, err
	}
	job.Remote.Ports = desired.ListenPorts(w)
	if t.To != nil {
		job.Kind = link.ShipOffer
	}
	if t.Kind == model.TransferMove {
		job.Kind, job.Volumes = link.ShipOffer, backingup.MoveVolumes(w, t)
		if t.From != nil {
			job.Kind = link.ShipDownload
		}
		return job, nil
	}
	if t.Kind == model.TransferVerify {
		job.Kind = link.ShipVerify
		job.Volumes, err = volumesToRead(nil, t, c)
		return job, err
	}
	s, ok := w.Snapshots.Get(t.Definition, t.Snapshot)
	n, onNode := model.SnapshotNode{}, false
	if ok {
		n, onNode = s.OnNode(t.Node)
	}
	if !onNode {
		return job, apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' is no longer on node '%s'.",
			t.Snapshot, t.Definition, t.Node)
	}
	if t.Kind == model.TransferRestore || t.Kind == model.TransferRestoreTest {
		job.Kind, job.CheckFileSystem = link.ShipDownload, t.Kind == model.TransferRestoreTest
		job.Volumes, err = volumesToRead(n.Devices, t, c)
		setBaseDevices(w, t, job.Volumes)
		setOriginals(w, t, job.Volumes)
		if t.From != nil && t.From.Linstor != nil {
			job.Remote.Listen, job.Remote.Senders = objectKeys(job.Volumes), linstorSenders(w)
		}
		return job, err
	}
	name, _ := backupmanifest.ParseManifestKey(backupmanifest.Name{
		Resource: t.Definition,
		Time:     t.Backup[len(t.Definition)+1:],
	}.ManifestKey())
	for _, d := range n.Devices {
		job.Volumes = append(job.Volumes, link.ShipVolume{
			Number:  d.Number,
			UUID:    d.UUID,
			Pool:    d.Pool,
			Objects: []link.ShipObject{{Key: name.VolumeKey("", d.Number)}},
		})
	}
	setBaseDevices(w, t, job.Volumes)
	setBaseSums(w, t, c, job.Volumes)
	return job, nil
}

// RefreshJob updates the fields of a job that may change while it runs: its bandwidth limit and the
// destination of its volumes.
func RefreshJob(w *model.World, t *model.Transfer, job link.ShipJob) link.ShipJob {
	job.Deliver, job.RateKiB = deliveryAddress(t, job.Volumes), bandwidthShareKiB(w, t.Remote)
	return job
}

func objectKeys(volumes []link.ShipVolume) []string {
	var out []string
	for _, v := range volumes {
		for _, o := range v.Objects {
			out = append(out, o.Key)
		}
	}
	return out
}

// setBaseDevices sets the devices of the base snapshot for an incremental transfer.
func setBaseDevices(w *model.World, t *model.Transfer, volumes []link.ShipVolume) {
	old, ok := w.Snapshots.Get(t.Definition, t.BaseSnapshot)
	if !ok {
		return
	}
	for i := range volumes {
		volumes[i].BaseSnapshot, volumes[i].BaseUUID = old.Name, deviceUUID(old, t.Node, volumes[i].Number)
	}
}

// jobRemote returns the destination or source of a transfer's data. It is empty if another cluster fetches
// the data.
func jobRemote(w *model.World, t *model.Transfer) (link.Remote, error) {
	switch {
	case t.To != nil, t.Kind == model.TransferMove && t.From == nil:
		return link.Remote{}, nil
	case t.From != nil && t.From.Linstor != nil:
		return link.Remote{}, nil // the node listens for the data; see BuildJob
	case t.From != nil:
		return link.Remote{Offer: &link.Offer{
			Addresses:   t.From.Addresses,
			Port:        t.From.Port,
			Fingerprint: t.From.Fingerprint,
			Token:       t.From.Token,
		}}, nil
	}
	rem, err := remote.Find(w, t.Remote, model.RemoteS3)
	if err != nil {
		return link.Remote{}, err
	}
	return remote.S3Settings(w, rem)
}

func deviceUUID(s *model.SnapshotDefinition, node string, number int) string {
	n, _ := s.OnNode(node)
	for _, d := range n.Devices {
		if d.Number == number {
			return d.UUID
		}
	}
	return ""
}

// volumesToRead returns the volumes of a backup with the objects that contain their data. If devices is nil,
// the objects are read but not written to a device.
func volumesToRead(
	devices []model.SnapshotDevice, t *model.Transfer, c *backupmanifest.Catalog,
) ([]link.ShipVolume, error) {
	b, ok := c.Find(t.Backup)
	if !ok {
		return nil, apierror.New(v1.FailNotFoundBackup, "Backup '%s' no longer exists on remote '%s'.",
			t.Backup, t.Remote).Fix("Choose another backup; see 'backup list %s'.", t.Remote)
	}
	if reason := c.RestoreProblem(b); reason != "" {
		return nil, apierror.New(v1.FailNotFoundBackup, "Backup '%s' cannot be restored.", t.Backup).
			Because("%s", reason).Fix("Choose another backup; see 'backup list %s'.", t.Remote)
	}
	chain, _ := c.Chain(b)
	var out []link.ShipVolume
	if devices == nil {
		for _, nr := range b.VolumeNumbers() {
			devices = append(devices, model.SnapshotDevice{Number: nr})
		}
	}
	for _, d := range devices {
		storage, _ := b.Manifest.StorageVolume(d.Number)
		v := link.ShipVolume{
			Number:  d.Number,
			UUID:    d.UUID,
			Pool:    d.Pool,
			Digest:  b.Manifest.Extended().Digests[volumeKey(d.Number)],
			Sum:     b.Manifest.Extended().Sums[volumeKey(d.Number)],
			SizeKiB: max(storage.Usable, b.Manifest.Definition.Volumes[volumeKey(d.Number)].SizeKiB),
		}
		for _, member := range chain {
			v.Objects = append(v.Objects, dataObjects(member, d.Number)...)
		}
		out = append(out, v)
	}
	return out, nil
}

// dataObjects returns the object that contains the data of a volume, or nil if the volume was added after
// this backup. Layer metadata is not restored but recreated.
func dataObjects(b *backupmanifest.Backup, number int) []link.ShipObject {
	key, ok := b.DataKey(number)
	if !ok {
		return nil
	}
	o := link.ShipObject{Key: key, Bytes: b.ObjectBytes[key], DataKey: b.Manifest.Extended().DataKeys[key]}
	for _, p := range b.Parts(key) {
		o.Parts = append(o.Parts, link.ShipPart(p))
	}
	return []link.ShipObject{o}
}
