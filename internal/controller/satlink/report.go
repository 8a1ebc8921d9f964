package satlink

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func hostInfo(w wire.Welcome) *model.HostInfo {
	h := &model.HostInfo{
		Session:              w.Session,
		Uname:                w.Uname,
		OS:                   w.OS,
		Version:              w.Program,
		Providers:            w.Providers,
		Layers:               w.Layers,
		UnsupportedProviders: w.UnsupportedProviders,
		UnsupportedLayers:    w.UnsupportedLayers,
		Warnings:             w.Warnings,
		HashAlgorithms:       w.HashAlgorithms,
		Versions:             w.Versions,
		MinXFSKiB:            w.MinXFSKiB,
		Protocol:             w.Version,
		CanCopy:              w.CanCopy,
		CanRotate:            w.CanRotate,
		CanTrackWrites:       w.CanTrackWrites,
		CanWriteBack:         w.CanWriteBack,
		CanSwitchTLS:         w.CanSwitchTLS,
		Plaintext:            w.Plain,
		Leftovers:            w.Running,
		LayerSet:             map[v1.LayerType]bool{},
		ProviderSet:          map[v1.ProviderKind]bool{},
		UnsupportedReasons:   map[string]string{},
	}
	for _, l := range w.Layers {
		h.LayerSet[l] = true
	}
	for _, p := range w.Providers {
		h.ProviderSet[p] = true
	}
	for _, m := range []map[string][]string{w.UnsupportedProviders, w.UnsupportedLayers} {
		for kind, why := range m {
			h.UnsupportedReasons[kind] = strings.Join(why, "; ")
		}
	}
	return h
}

// setState records the state of the connection. If host is nil, the previous host information is kept.
func (s *session) setState(ctx context.Context, c connStatus, host *model.HostInfo) {
	attempts := s.attempts
	err := s.record(ctx, "connection state", func(tx *model.Tx) error {
		n, ok := tx.Nodes.Get(s.node.Name)
		if !ok {
			return nil
		}
		if host != nil {
			host = filterLeftovers(tx, n.Name, host)
		}
		next := model.NodeStatus{
			Node:       n.Name,
			State:      c.state,
			Reason:     c.reason,
			Correction: c.fix,
			Since:      tx.Now,
			Attempts:   attempts,
			Host:       host,
		}
		if old, ok := tx.NodeStatus.Get(n.Name); ok {
			if old.State == c.state {
				next.Since = old.Since
			}
			if c.state == model.ConnOnline {
				next.NodeFiles = old.NodeFiles // reported since the handshake
			}
			if host == nil {
				next.Host = old.Host
			} else if old.Host != nil && old.Host.Session != host.Session {
				invalidateReports(tx, n.Name)
			}
		}
		tx.SetNodeStatus(&next)
		if host != nil && host.Uname != "" && n.Props[model.KeyHostName] != host.Uname {
			setUname(tx, n, host.Uname)
		}
		return nil
	})
	if err != nil {
		s.m.cfg.Log.Error("failed to record a satellite's connection state", "node", s.node.Name, "err", err)
		return
	}
	s.m.cfg.Log.Info("satellite connection changed", "node", s.node.Name, "state", c.state, "reason", c.reason)
}

// filterLeftovers removes the cluster's own resources from the DRBD resources that run on a host, and adds a
// warning about the remaining ones.
func filterLeftovers(tx *model.Tx, node string, host *model.HostInfo) *model.HostInfo {
	own := map[string]bool{}
	for r := range tx.ResourcesOn(node) {
		own[model.Key(r.Definition)] = true
	}
	next := *host
	next.Leftovers = slices.DeleteFunc(slices.Clone(host.Leftovers), func(r wire.DRBDRunning) bool {
		return own[model.Key(r.Name)]
	})
	if text := render.LeftoversWarning(next.Leftovers); text != "" {
		next.Warnings = append(slices.Clone(host.Warnings), text)
	}
	return &next
}

// invalidateReports resets the status that the satellite reported before its restart, because a reboot may
// have removed the devices. Sizes are kept, since the space is still in use.
func invalidateReports(tx *model.Tx, node string) {
	for _, r := range slices.Collect(tx.ResourcesOn(node)) {
		st, ok := tx.ResourceStatus.Get(r.Definition, node)
		if !ok {
			continue
		}
		next := *st
		next.PredatesRestart = true
		if st.DRBD != nil {
			report := *st.DRBD
			report.ConfigApplied, next.DRBD = false, &report
		}
		next.Volumes = slices.Clone(st.Volumes)
		for i := range next.Volumes {
			if next.Volumes[i].DiskState == drbd.DiskFailed {
				next.Volumes[i].DiskState = "" // the disk may have been repaired
			}
		}
		next.Progress, next.Waiting, next.Since = model.ProgressWorking, false, tx.Now
		next.Activity, next.Problem = "the satellite has restarted and is scanning its devices", nil
		tx.SetResourceStatus(&next)
	}
}

func setUname(tx *model.Tx, n *model.Node, uname string) {
	next := *n
	next.Props = map[string]string{model.KeyHostName: uname}
	for k, v := range n.Props {
		if k != model.KeyHostName {
			next.Props[k] = v
		}
	}
	tx.PutNode(&next)
}

// applyReport stores a satellite's report as status. It returns an error if the report is invalid.
func (s *session) applyReport(ctx context.Context, rep wire.Report) error {
	rep, err := checkReport(s.m.cfg.Engine.World(), s.node.Name, rep)
	if err != nil {
		return err
	}
	for _, e := range rep.Errors {
		if s.m.cfg.OnErrorReport != nil {
			s.m.cfg.OnErrorReport(s.node.Name, e)
		}
	}
	if err := s.applyFileReport(ctx, rep); err != nil || len(rep.Pools)+len(rep.Resources) == 0 {
		return err
	}
	return s.record(ctx, "report", func(tx *model.Tx) error {
		for _, p := range rep.Pools {
			applyPoolReport(tx, s.node.Name, p)
		}
		for _, r := range rep.Resources {
			if definition, isSnapshots := wire.ParseInstructionName(r.Name); isSnapshots {
				applySnapshotReport(tx, s.node.Name, definition, r)
				continue
			}
			applyResourceReport(tx, s.node.Name, r)
		}
		return nil
	})
}

// recordRetryDelay is the delay before a failed status update is retried.
const recordRetryDelay = time.Second

// record applies a status update. The rules may turn it into a durable change, which can fail. The satellite
// does not repeat its reports, so record retries until it succeeds. It fails only if the update causes a panic.
func (s *session) record(ctx context.Context, op string, fn func(*model.Tx) error) error {
	for {
		_, err := s.m.cfg.Engine.Do(ctx, "satellite "+s.node.Name, fn)
		if err == nil || ctx.Err() != nil || s.m.cfg.Engine.Deposed() {
			return nil
		}
		if p, ok := errors.AsType[*engine.PanicError](err); ok {
			s.m.cfg.Log.Error("a satellite's status caused a panic", "node", s.node.Name, "err", err, "stack", p.Stack)
			return violationf("the controller cannot process its report: %v", err)
		}
		s.m.cfg.Log.Error("failed to record a satellite's status", "op", op, "node", s.node.Name, "err", err)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(recordRetryDelay):
		}
	}
}

// maxDisksPerPool bounds the alerts that one report can raise.
const maxDisksPerPool = 256

func applyPoolReport(tx *model.Tx, node string, p wire.PoolReport) {
	pool, ok := tx.Pools.Get(node, p.Name)
	if !ok {
		return
	}
	if p.Problem == nil && p.Identity != "" && pool.Props[model.KeyPoolIdentity] == "" {
		next := *pool
		next.Props = maps.Clone(pool.Props)
		if next.Props == nil {
			next.Props = map[string]string{}
		}
		next.Props[model.KeyPoolIdentity] = p.Identity
		tx.PutPool(&next)
	}
	trash.ApplyReports(tx, pool.Location(), p.Trash)
	next := model.PoolStatus{
		Node:           node,
		Pool:           p.Name,
		Known:          p.Problem == nil,
		FreeKiB:        p.FreeKiB,
		TotalKiB:       p.TotalKiB,
		DataPercent:    p.DataPercent,
		MetaPercent:    p.MetaPercent,
		GranularityKiB: p.GranularityKiB,
		ChunkKiB:       p.ChunkKiB,
		MinIOSizeBytes: p.MinIOSizeBytes,
		FullCopyReason: p.FullCopyReason,
		Leftovers:      p.LeftoverResources,
		Orphans:        recovery.ValidOrphans(p.Orphans),
		Problem:        p.Problem,
		DegradedReason: p.Degraded,
		Unzeroed:       p.Unzeroed,
		Disks:          p.Disks[:min(len(p.Disks), maxDisksPerPool)],
	}
	if old, ok := tx.PoolStatus.Get(node, p.Name); !ok || !reflect.DeepEqual(*old, next) {
		tx.SetPoolStatus(&next)
		if ok && (old.Known != next.Known || !slices.Equal(old.Disks, next.Disks)) {
			revisitRemovals(tx, pool)
		}
	}
}

// revisitRemovals makes the rules evaluate the pending removals of disks that depend on the health of a pool.
func revisitRemovals(tx *model.Tx, pool *model.Pool) {
	for r := range tx.ResourcesIn(pool.Node, pool.Name) {
		for o := range tx.Resources.Under(r.Definition) {
			if o.Deleting != nil || o.Toggle != model.ToggleNone {
				tx.Revisit(r.Definition)
			}
		}
	}
}

func applySnapshotReport(tx *model.Tx, node, definition string, r wire.ResourceReport) {
	if _, has := desired.Snapshots(tx.World, definition, node); !has {
		return
	}
	tx.SetSnapshotStatus(&model.SnapshotStatus{Definition: definition, Node: node, Fingerprint: r.Fingerprint,
		Progress: model.Progress(r.Progress), Problem: r.Problem, Snapshots: r.Snapshots})
}

func applyResourceReport(tx *model.Tx, node string, r wire.ResourceReport) {
	if _, ok := tx.Resources.Get(r.Name, node); !ok {
		return
	}
	next := model.ResourceStatus{
		Definition:   r.Name,
		Node:         node,
		Fingerprint:  r.Fingerprint,
		Progress:     model.Progress(r.Progress),
		Activity:     r.Activity,
		Waiting:      r.Waiting,
		Problem:      r.Problem,
		InUse:        r.InUse,
		LinkDir:      r.LinkDir,
		MountProblem: r.MountProblem,
		FilledKiB:    r.FilledKiB,
		DRBD:         r.DRBD,
		Since:        tx.Now,
	}
	for _, v := range r.Volumes {
		vs := model.VolumeStatus{
			Number:           v.Number,
			DevicePath:       v.DevicePath,
			AllocatedKiB:     v.AllocatedKiB,
			UsableKiB:        v.UsableKiB,
			DiskState:        v.DiskState,
			StorageFault:     v.StorageFault,
			Deleted:          v.Deleted,
			StorageDestroyed: v.Dropped,
			Trashed:          v.Trashed,
			FileSystem:       v.FileSystem,
			Identity:         v.Identity,
			LayerIDs:         v.LayerIDs,
			Copy:             v.Copy,
			DRBD:             v.DRBD,
		}
		for _, l := range v.Layers {
			vs.Layers = append(vs.Layers, model.LayerStatus(l))
		}
		next.Volumes = append(next.Volumes, vs)
	}
	if r.InUse != nil && *r.InUse {
		next.InUseSince = &tx.Now
	}
	old, known := tx.ResourceStatus.Get(r.Name, node)
	next.StandAloneSince = standAloneSince(old, r.DRBD, tx.Now)
	next.LinkDownSince, next.LinkDownOverdue = linkDownState(old, r.DRBD, tx.Now)
	if known {
		if old.Progress == next.Progress {
			next.Since = old.Since
		}
		if next.InUseSince != nil && old.InUseSince != nil {
			next.InUseSince = old.InUseSince
		}
		if reflect.DeepEqual(*old, next) {
			return
		}
	}
	tx.SetResourceStatus(&next)
}
