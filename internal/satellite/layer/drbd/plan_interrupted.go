package drbd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// restartInterruptedResync makes a disk that was detached in the middle of a resync receive all data again.
//
// DRBD 9.3.3 counts a block as resynced without flushing it. A power cut loses what is in a write cache, and the blocks
// that a thin pool has allocated within the last second. If the resync just continued, the disk would become UpToDate
// without them. The metadata does not tell a power cut from a shutdown. It reports whether it invalidates the disk.
func (p *planner) restartInterruptedResync(v Volume, m Metadata) bool {
	mayResume := func(peer int) bool { return !slices.Contains(m.FullSync, peer) }
	hasBegun := m.Current.WithoutRoleBit() != drbd.JustCreated
	if !m.Inconsistent || !hasBegun || !slices.ContainsFunc(m.Slots, mayResume) {
		return false
	}
	p.addCommand(provider.EffectModify,
		fmt.Sprintf("restart the interrupted resync of volume %d, whose last blocks may be lost", v.Number),
		p.metaCommand(v, "invalidate")...)
	return true
}

// flushResyncs covers the end of a resync on a disk with external metadata. DRBD then flushes only the metadata, so
// after a power cut the disk can be UpToDate without its last blocks. A record exists from before a resync can begin
// until the data has been flushed. A disk that has crashed with that record must be compared with its peers.
func (p *planner) flushResyncs() error {
	for _, v := range p.w.Resource.volumes() {
		if p.w.Preview || v.MetaPath == "" {
			continue
		}
		isRecorded, m := p.o.ResyncRecords[v.Number], p.o.Lower[v.Number].Meta
		if isRecorded && !p.isAttached(v.Number) && m.Unclean && !m.Inconsistent {
			p.out.IsUnverified = true
		}
		switch mayBeTarget := p.mayBeSyncTarget(v.Number); {
		case mayBeTarget && !isRecorded:
			p.out.Steps = append(p.out.Steps, provider.Step{
				Write:  &hostio.File{Path: p.w.resyncRecordPath(v.Number), Mode: 0o600},
				Effect: provider.EffectModify, RecordOnly: true,
				Why: fmt.Sprintf("record that volume %d may be resynced", v.Number),
			})
		case !mayBeTarget && isRecorded && p.isAttached(v.Number):
			why := fmt.Sprintf("flush the resynced blocks of volume %d", v.Number)
			p.addCommand(provider.EffectModify, why, "sync", v.BackingPath, v.MetaPath)
			p.removeResyncRecord(v.Number)
		}
	}
	return nil
}

func (p *planner) mayBeSyncTarget(volume int) bool {
	if len(p.diskfulPeers()) == 0 {
		return false
	}
	if d, exists := p.device(volume); !exists || d.Disk != drbd.DiskUpToDate {
		return true
	}
	return p.o.State.Role != drbd.RolePrimary && len(p.o.peersWithData(volume)) == 0
}

func (p *planner) removeResyncRecord(volume int) {
	p.out.Steps = append(p.out.Steps, provider.Step{
		Remove: p.w.resyncRecordPath(volume), Effect: provider.EffectModify, RecordOnly: true,
		Why: fmt.Sprintf("remove the resync record of volume %d", volume),
	})
}

func (w *DesiredState) resyncRecordPath(volume int) string {
	return filepath.Join(w.Dir, ".backup", fmt.Sprintf("%s.%d.resync", w.Resource.FullName(), volume))
}

// findRecords returns the volumes that have a file at the given path.
func findRecords(ctx context.Context, h hostio.Host, d *link.DRBD, path func(volume int) string) (map[int]bool, error) {
	if d == nil {
		return nil, nil
	}
	out := map[int]bool{}
	for _, v := range d.Volumes {
		record, err := readFile(ctx, h, path(v.Number))
		if err != nil {
			return nil, err
		}
		if record != nil {
			out[v.Number] = true
		}
	}
	return out, nil
}
