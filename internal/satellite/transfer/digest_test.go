package transfer_test

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/transfer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
)

const (
	kib, mib    = 1 << 10, 1 << 20
	volumeBytes = 25 * mib
	onePercent  = volumeBytes / 100
)

// pool holds snapshots in memory. It reports their differences in chunks, and counts the bytes that are read.
type pool struct {
	provider.Shipper
	isZFS      bool
	chunkBytes int64
	// omitted is an offset whose change the pool does not report, or -1.
	omitted   int64
	snapshots map[string][]byte
	read      atomic.Int64
	bucket    *shippingtest.Bucket
}

// newPool returns a pool with the snapshot "0", which starts with usedBytes of data.
func newPool(isZFS bool, chunkBytes, usedBytes int64) *pool {
	data := make([]byte, volumeBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data[:usedBytes])
	return &pool{isZFS: isZFS, chunkBytes: chunkBytes, omitted: -1, snapshots: map[string][]byte{"0": data},
		bucket: shippingtest.New()}
}

// change creates a snapshot that differs from its base in count evenly spread ranges.
func (p *pool) change(base, name string, count, length int64) {
	data := bytes.Clone(p.snapshots[base])
	for i := range count {
		start := i * (volumeBytes / count) / length * length
		for at := start; at < start+length; at++ {
			data[at]++
		}
	}
	p.snapshots[name] = data
}

func (p *pool) differences(snap, base string) (out []hostio.Extent) {
	current, old := p.snapshots[snap], make([]byte, len(p.snapshots[snap]))
	copy(old, p.snapshots[base])
	for at := int64(0); at < int64(len(current)); at += p.chunkBytes {
		end := min(at+p.chunkBytes, int64(len(current)))
		if !bytes.Equal(current[at:end], old[at:end]) && (base == "" || at != p.omitted) {
			out = append(out, hostio.Extent{Offset: at, Length: end - at})
		}
	}
	return out
}

func nameOf(d *provider.ObservedDevice) string {
	if d == nil {
		return ""
	}
	return d.Name
}

func (*pool) PlanRead(_ provider.Pool, snap provider.Volume, _ *provider.ObservedDevice) (provider.Access, error) {
	return provider.Access{Path: snap.Name}, nil
}

func (p *pool) PlanReceive(
	_ provider.Pool, _ provider.PoolState, snap provider.Volume, _ *provider.ObservedDevice,
) (provider.Access, error) {
	p.snapshots[snap.Name] = make([]byte, volumeBytes+mib) // pools round up
	return provider.Access{Path: snap.Name}, nil
}

func (p *pool) Differences(
	_ context.Context, _ hostio.Host, _ provider.Pool, snap, base *provider.ObservedDevice,
) ([]hostio.Extent, error) {
	return p.differences(snap.Name, nameOf(base)), nil
}

type zfsPool struct{ *pool }

func (zfsPool) SendCommand(
	_ context.Context, _ hostio.Host, _ provider.Pool, snap, base *provider.ObservedDevice,
) (*hostio.Cmd, int64, error) {
	return new(hostio.Command(snap.Name, nameOf(base))), mib, nil
}

// OpenOutput behaves like "zfs send": it first frees the end of the volume, and then also holes that have not changed.
func (p *pool) OpenOutput(_ context.Context, c hostio.Cmd) (io.ReadCloser, error) {
	data, changed := p.snapshots[c.Argv[0]], p.differences(c.Argv[0], c.Argv[1])
	allocated := p.differences(c.Argv[0], "")
	end := allocated[len(allocated)-1].Offset + p.chunkBytes
	changes := []zfsstream.Change{{Offset: end, Length: -1}}
	for e := (hostio.Extent{Length: p.chunkBytes}); e.Offset < end; e.Offset += e.Length {
		if !slices.Contains(allocated, e) {
			changes = append(changes, zfsstream.Change{Offset: e.Offset, Length: e.Length})
		} else if slices.Contains(changed, e) {
			changes = append(changes, zfsstream.Change{Offset: e.Offset, Data: data[e.Offset:][:e.Length]})
			p.read.Add(e.Length)
		}
	}
	return io.NopCloser(bytes.NewReader(zfsstream.Encode(c.Argv[1] != "", changes...))), nil
}

func (p *pool) OpenDisk(_ context.Context, path string, _ bool) (hostio.Disk, error) {
	return disk{p.snapshots[path], &p.read}, nil
}

type disk struct {
	data []byte
	read *atomic.Int64
}

func (d disk) ReadAt(b []byte, at int64) (int, error) {
	d.read.Add(int64(len(b)))
	return bytes.NewReader(d.data).ReadAt(b, at)
}

func (d disk) WriteAt(b []byte, at int64) (int, error)        { return copy(d.data[at:], b), nil }
func (d disk) ZeroRange(at, n int64) error                    { clear(d.data[at : at+n]); return nil }
func (d disk) DataRanges(yield func(int64, int64) bool) error { yield(0, d.Size()); return nil }
func (d disk) Size() int64                                    { return int64(len(d.data)) }
func (disk) Sync() error                                      { return nil }
func (disk) Close() error                                     { return nil }

func (p *pool) find(_ context.Context, _ string, _ link.ShipVolume, snapshot, _ string) (transfer.Device, error) {
	d := transfer.Device{Shipper: p, Snap: provider.Volume{Name: snapshot},
		Observed: &provider.ObservedDevice{Name: snapshot, SizeKiB: int64(len(p.snapshots[snapshot])) / kib}}
	if p.isZFS {
		d.Shipper = zfsPool{p}
	}
	return d, nil
}

// run executes a job for one volume to its end.
func (p *pool) run(t *testing.T, kind link.ShipKind, snapshot string, v link.ShipVolume) link.ShipReport {
	var wg sync.WaitGroup
	m := transfer.New(transfer.Config{
		Disks: p, FindSnapshot: p.find, Log: slog.New(slog.DiscardHandler), Lifetime: t.Context(),
		OpenRemote: func(link.Remote) (shipping.Store, error) { return p.bucket, nil },
		RunSteps:   func(context.Context, string, []provider.Step) error { return nil },
		WithRoom:   func(_ context.Context, _ string, f func() error) error { return f() },
		Problem:    func(err error) *v1.ApiCallRc { return &v1.ApiCallRc{Message: err.Error()} },
		Go:         func(f func()) error { wg.Go(f); return nil },
	})
	defer m.Ship(link.ShipRequest{})
	p.read.Store(0)
	req := link.ShipRequest{Jobs: []link.ShipJob{
		{ID: "job", Kind: kind, Digest: true, Snapshot: snapshot, Volumes: []link.ShipVolume{v}}}}
	m.Ship(req)
	wg.Wait()
	return m.Ship(req).Jobs[0]
}

// backUp uploads a snapshot. base is empty for a full backup.
func (p *pool) backUp(t *testing.T, snapshot, base string, of link.ShipVolumeReport) link.ShipVolumeReport {
	t.Helper()
	rep := p.run(t, link.ShipUpload, snapshot, link.ShipVolume{BaseSnapshot: base, BaseUUID: base, BaseSum: of.Sum,
		BaseUsed: of.Used, Objects: []link.ShipObject{{Key: snapshot}}})
	if !rep.Done {
		t.Fatalf("the backup of snapshot %s failed: %+v", snapshot, rep.Problem)
	}
	return rep.Volumes[0]
}

// restore applies the backups of some snapshots, and returns the error message.
func (p *pool) restore(t *testing.T, want link.ShipVolumeReport, original *link.ShipOriginal, chain ...string) string {
	v := link.ShipVolume{Digest: want.Digest, Sum: want.Sum, Original: original}
	for _, key := range chain {
		v.Objects = append(v.Objects, link.ShipObject{Key: key})
	}
	if rep := p.run(t, link.ShipDownload, "restored", v); !rep.Done {
		return rep.Problem.Message
	}
	return ""
}

func (p *pool) expectRestorable(t *testing.T, want link.ShipVolumeReport, chain ...string) {
	t.Helper()
	problem := p.restore(t, want, nil, chain...)
	if want.Sum == "" || problem != "" || !bytes.HasPrefix(p.snapshots["restored"], p.snapshots[chain[len(chain)-1]]) {
		t.Errorf("the restore of %v with sum %q has wrong data or failed: %s", chain, want.Sum, problem)
	}
}

func withPools(t *testing.T, test func(*testing.T, *pool)) {
	t.Run("thin", func(t *testing.T) { test(t, newPool(false, 64*kib, 4*mib)) })
	t.Run("ZFS", func(t *testing.T) { test(t, newPool(true, 16*kib, 4*mib)) })
}

// TestIncrementalReadsOnlyChanges changes 1 % of a volume, and counts the bytes read from both snapshots.
func TestIncrementalReadsOnlyChanges(t *testing.T) {
	for _, c := range []struct {
		name                           string
		isZFS                          bool
		chunk, used, write, maxPercent int64
	}{
		{"thin, contiguous", false, 64 * kib, volumeBytes, onePercent, 2},
		{"thin, scattered chunks", false, 64 * kib, volumeBytes, 64 * kib, 2},
		{"thin, scattered pages dirty 16 % of the chunks", false, 64 * kib, volumeBytes, 4 * kib, 32},
		{"reflink, scattered pages", false, 4 * kib, volumeBytes, 4 * kib, 2},
		{"reflink, blocks smaller than those of the sum", false, kib, volumeBytes, 4 * kib, 2},
		{"ZFS, contiguous", true, 16 * kib, volumeBytes, onePercent, 2},
		{"ZFS, scattered blocks", true, 16 * kib, volumeBytes, 16 * kib, 2},
		{"ZFS, scattered pages dirty 4 % of the blocks", true, 16 * kib, volumeBytes, 4 * kib, 8},
		{"ZFS, mostly holes", true, 16 * kib, 2 * mib, 16 * kib, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newPool(c.isZFS, c.chunk, c.used)
			full := p.backUp(t, "0", "", link.ShipVolumeReport{})
			p.change("0", "1", onePercent/c.write, c.write)
			incremental := p.backUp(t, "1", "0", full)
			if got := p.read.Load(); got > c.maxPercent*onePercent || incremental.Digest != "" {
				t.Errorf("read %.2f %% of the volume, want at most %d %%", float64(got)/onePercent, c.maxPercent)
			}
			p.expectRestorable(t, incremental, "0", "1")
		})
	}
}

func TestRestoreFindsBrokenChains(t *testing.T) {
	withPools(t, func(t *testing.T, p *pool) {
		last := p.backUp(t, "0", "", link.ShipVolumeReport{})
		p.change("0", "1", 7, 5000)
		last = p.backUp(t, "1", "0", last)
		p.change("1", "2", 3, 70000)
		clear(p.snapshots["2"][mib+100 : 2*mib+100])
		clear(p.snapshots["2"][20*mib:])
		last = p.backUp(t, "2", "1", last)
		p.expectRestorable(t, last, "0", "1", "2")
		for _, chain := range [][]string{{"0", "2"}, {"0", "1"}, {"1", "2"}, {"0", "2", "1"}} {
			if got := p.restore(t, last, nil, chain...); !strings.Contains(got, "differs from the snapshot") {
				t.Errorf("the restore of %v returned %q", chain, got)
			}
		}
	})
}

// TestOmittedChange shows what a derived sum does not prove, and that a comparison with the snapshot does.
func TestOmittedChange(t *testing.T) {
	withPools(t, func(t *testing.T, p *pool) {
		full := p.backUp(t, "0", "", link.ShipVolumeReport{})
		p.change("0", "1", 5, 4*kib)
		original := &link.ShipOriginal{Snapshot: "1"}
		if got := p.restore(t, p.backUp(t, "1", "0", full), original, "0", "1"); got != "" {
			t.Errorf("the restore test of a complete backup returned %q", got)
		}
		p.omitted = 0
		incomplete := p.backUp(t, "1", "0", full)
		if got := p.restore(t, incomplete, nil, "0", "1"); got != "" {
			t.Errorf("the restore returned %q", got)
		}
		if got := p.restore(t, incomplete, original, "0", "1"); !strings.Contains(got, "differs from the snapshot") {
			t.Errorf("the restore test returned %q", got)
		}
	})
}

// TestSumThatCannotBeDerived expects a read of the entire snapshot, after which the chain continues with sums.
func TestSumThatCannotBeDerived(t *testing.T) {
	for name, edit := range map[string]func(*pool, *link.ShipVolumeReport){
		"the base has only a digest": func(_ *pool, r *link.ShipVolumeReport) { r.Sum, r.Used = "", nil },
		"the sum has another format": func(_ *pool, r *link.ShipVolumeReport) { r.Sum = "other:00" },
		"the volume has grown": func(p *pool, _ *link.ShipVolumeReport) {
			p.snapshots["0"] = p.snapshots["0"][:8*mib]
		},
	} {
		t.Run(name, func(t *testing.T) {
			withPools(t, func(t *testing.T, p *pool) {
				last := p.backUp(t, "0", "", link.ShipVolumeReport{})
				p.change("0", "1", 5, 4*kib)
				p.change("1", "2", 3, 4*kib)
				edit(p, &last)
				if last = p.backUp(t, "1", "0", last); last.Digest == "" {
					t.Error("the first incremental has no digest")
				}
				p.expectRestorable(t, last, "0", "1")
				if last = p.backUp(t, "2", "1", last); last.Digest != "" {
					t.Error("the second incremental has read the entire snapshot")
				}
				p.expectRestorable(t, last, "0", "1", "2")
			})
		})
	}
}
