package backup

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Job is what the node of a transfer is told to do. A restore needs the backups at its remote.
func Job(w *model.World, t *model.Transfer, c *backupmanifest.Catalog) (link.ShipJob, error) {
	job := link.ShipJob{ID: t.ID, Kind: link.ShipUpload, Resource: t.Definition, Snapshot: t.Snapshot}
	var err error
	if job.Remote, err = storeOf(w, t); err != nil {
		return job, err
	}
	job.Remote.Ports = listenPorts(w)
	if t.To != nil {
		job.Kind = link.ShipOffer
	}
	if t.Kind == model.TransferVerify {
		job.Kind = link.ShipVerify
		job.Volumes, err = incoming(nil, t, c)
		return job, err
	}
	s, ok := w.Snapshots.Get(t.Definition, t.Snapshot)
	n, here := model.SnapshotNode{}, false
	if ok {
		n, here = s.On(t.Node)
	}
	if !here {
		return job, apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' is not on node '%s' any more.", t.Snapshot, t.Definition, t.Node)
	}
	if t.Kind == model.TransferRestore || t.Kind == model.TransferRestoreTest {
		job.Kind, job.Check = link.ShipDownload, t.Kind == model.TransferRestoreTest
		job.Volumes, err = incoming(n.Devices, t, c)
		based(w, t, job.Volumes)
		if t.From != nil && t.From.Linstor != nil {
			job.Remote.Listen = keysOf(job.Volumes)
		}
		return job, err
	}
	name, _ := backupmanifest.ParseManifestKey(backupmanifest.Name{Resource: t.Definition, Time: t.Backup[len(t.Definition)+1:]}.ManifestKey())
	for _, d := range n.Devices {
		job.Volumes = append(job.Volumes, link.ShipVolume{Number: d.Number, UUID: d.UUID, Pool: d.Pool, Objects: []link.ShipObject{{Key: name.Volume("", d.Number)}}})
	}
	based(w, t, job.Volumes)
	return job, nil
}

// Current completes a job by what may change while it runs: its bandwidth, and where its volumes go.
func Current(w *model.World, t *model.Transfer, job link.ShipJob) link.ShipJob {
	job.Deliver, job.RateKiB = delivery(t, job.Volumes), share(w, t.Remote)
	return job
}

func keysOf(volumes []link.ShipVolume) []string {
	var out []string
	for _, v := range volumes {
		for _, o := range v.Objects {
			out = append(out, o.Key)
		}
	}
	return out
}

// based names the devices of the earlier snapshot that a transfer rests on.
func based(w *model.World, t *model.Transfer, volumes []link.ShipVolume) {
	old, ok := w.Snapshots.Get(t.Definition, t.BaseSnapshot)
	if !ok {
		return
	}
	for i := range volumes {
		volumes[i].BaseSnapshot, volumes[i].BaseUUID = old.Name, baseDevice(old, t.Node, volumes[i].Number)
	}
}

// storeOf is where the data of a transfer goes to or comes from. What another cluster fetches has
// no place.
func storeOf(w *model.World, t *model.Transfer) (link.Remote, error) {
	switch {
	case t.To != nil:
		return link.Remote{}, nil
	case t.From != nil && t.From.Linstor != nil:
		return link.Remote{}, nil // see Job
	case t.From != nil:
		return link.Remote{Offer: &link.Offer{Addresses: t.From.Addresses, Port: t.From.Port, Fingerprint: t.From.Fingerprint, Token: t.From.Token}}, nil
	}
	rem, err := remote.Find(w, t.Remote, model.RemoteS3)
	if err != nil {
		return link.Remote{}, err
	}
	return remote.Open(w, rem)
}

func baseDevice(s *model.SnapshotDefinition, node string, number int) string {
	n, _ := s.On(node)
	for _, d := range n.Devices {
		if d.Number == number {
			return d.UUID
		}
	}
	return ""
}

// incoming are the volumes of a backup with the objects that they are made of. Without devices
// they are only read.
func incoming(devices []model.SnapshotDevice, t *model.Transfer, c *backupmanifest.Catalog) ([]link.ShipVolume, error) {
	b, ok := c.Find(t.Backup)
	if !ok {
		return nil, apierror.New(v1.FailNotFoundBackup, "Backup '%s' is not at remote '%s' any more.", t.Backup, t.Remote).Fix("Choose another one; see 'backup list %s'.", t.Remote)
	}
	if why := c.RestoreProblem(b); why != "" {
		return nil, apierror.New(v1.FailNotFoundBackup, "Backup '%s' cannot be restored.", t.Backup).Because("%s", why).Fix("Choose another one; see 'backup list %s'.", t.Remote)
	}
	chain, _ := c.Chain(b)
	var out []link.ShipVolume
	if devices == nil {
		for _, nr := range b.Numbers() {
			devices = append(devices, model.SnapshotDevice{Number: nr})
		}
	}
	for _, d := range devices {
		storage, _ := b.Manifest.Storage(d.Number)
		v := link.ShipVolume{Number: d.Number, UUID: d.UUID, Pool: d.Pool, SizeKiB: max(storage.Usable, b.Manifest.Definition.Volumes[volumeOf(d.Number)].SizeKiB)}
		for _, one := range chain {
			v.Objects = append(v.Objects, objectOf(one, d.Number)...)
		}
		out = append(out, v)
	}
	return out, nil
}

// objectOf is the object with the data of a volume; there is none where the volume came later. The
// metadata of layers is made anew.
func objectOf(b *backupmanifest.Backup, number int) []link.ShipObject {
	key, ok := b.Data(number)
	if !ok {
		return nil
	}
	o := link.ShipObject{Key: key, Bytes: b.Bytes[key]}
	for _, p := range b.Parts(key) {
		o.Parts = append(o.Parts, link.ShipPart{Bytes: p.Bytes, Sum: p.Sum})
	}
	return []link.ShipObject{o}
}
