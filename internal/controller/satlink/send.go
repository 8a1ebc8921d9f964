package satlink

import (
	"context"
	"reflect"
	"slices"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// sendFull sends the node's complete desired state.
func (s *session) sendFull(ctx context.Context, peer link.Peer, fence wire.Fence) error {
	s.takeDirty()
	s.records.takeDirty()
	if err := s.m.cfg.Engine.CanInstruct(); err != nil {
		return err
	}
	w := s.m.cfg.Engine.World()
	s.sent, s.sentPools = map[string]sentInstruction{}, map[string]wire.Pool{}
	set := desired.Node(w, s.node.Name, fence)
	set.Base, set.Number = s.setNumber, s.setNumber+1
	s.addFileChanges(w, &set)
	set.Records = s.records.full(w, s.node)
	for _, d := range set.Pools {
		s.sentPools[d.Name] = d
	}
	for _, d := range set.Resources {
		s.sent[model.Key(d.Name)] = sentInstruction{d.Name, d.Fingerprint}
	}
	return s.apply(ctx, peer, w, set)
}

// apply sends a set that was derived from w. After an error, for example if the satellite does not have the set
// numbered set.Base, the session restarts with a full set.
func (s *session) apply(ctx context.Context, peer link.Peer, w *model.World, set wire.Set) error {
	set.Stamp = s.m.signedStamp(w, set.Fence.Epoch)
	set.StallTimeoutMS = desired.StallTimeoutMS(w, s.node.Name)
	began := s.m.cfg.Now()
	done, err := peer.Apply(ctx, set)
	s.m.recordDuration("Apply", s.node.Name, began)
	if err != nil {
		return err
	}
	s.setNumber, s.sentTimeoutMS = done.Number, set.StallTimeoutMS
	return nil
}

// takeDirty returns and clears everything that was marked as changed.
func (s *session) takeDirty() (resources map[string]bool, pools, all bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	resources, pools, all = s.dirtyResources, s.poolsDirty, s.allDirty
	s.dirtyResources, s.poolsDirty, s.allDirty = map[string]bool{}, false, false
	return resources, pools, all
}

// sendChanges sends the instructions that differ from those that were sent last.
func (s *session) sendChanges(ctx context.Context, peer link.Peer, fence wire.Fence) error {
	s.m.cfg.Engine.AwaitLease(ctx)
	marked, pools, all := s.takeDirty()
	files, records := s.filesDirty.Swap(false), s.records.takeDirty()
	if err := s.m.cfg.Engine.CanInstruct(); err != nil {
		return err
	}
	w := s.m.cfg.Engine.World()
	if all {
		for key := range s.sent {
			markDirty(marked, key)
		}
		for r := range w.ResourcesOn(s.node.Name) {
			markDirty(marked, model.Key(r.Definition))
		}
		for _, d := range desired.SnapshotsOn(w, s.node.Name) {
			markDirty(marked, model.Key(d.Name))
		}
	}
	set := wire.Set{Fence: fence, Base: s.setNumber, Number: s.setNumber + 1}
	if files {
		s.addFileChanges(w, &set)
	}
	for key, resend := range marked {
		s.addResourceChange(w, key, resend, &set)
	}
	// The World can be ahead of the marks, and a node must not rename a disk that its trash does not list.
	if pools || slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.Delete }) {
		s.addPoolChanges(w, &set)
	}
	set.Records = s.records.changes(w, s.node, records, all)
	changes := len(set.Pools) + len(set.Resources) + len(set.ForgetPools) + len(set.ForgetResources) + len(set.Records)
	hasNewTimeout := s.sentTimeoutMS != desired.StallTimeoutMS(w, s.node.Name)
	if changes == 0 && set.Services == nil && set.Files == nil && !hasNewTimeout {
		return nil
	}
	return s.apply(ctx, peer, w, set)
}

func (s *session) addResourceChange(w *model.World, key string, resend bool, set *wire.Set) {
	d, ok := desired.Instruction(w, key, s.node.Name)
	if !ok {
		if was, known := s.sent[key]; known {
			set.ForgetResources = append(set.ForgetResources, was.name)
			delete(s.sent, key)
		}
		return
	}
	was := s.sent[key]
	if was.fingerprint == d.Fingerprint && !resend {
		return
	}
	if was.name != "" && was.name != d.Name {
		// The resource was recreated with different capitalization, which is a different name on the node.
		set.ForgetResources = append(set.ForgetResources, was.name)
	}
	set.Resources = append(set.Resources, d)
	s.sent[key] = sentInstruction{d.Name, d.Fingerprint}
}

func (s *session) addPoolChanges(w *model.World, set *wire.Set) {
	now := map[string]wire.Pool{}
	for p := range w.Pools.Under(s.node.Name) {
		d := desired.Pool(w, p)
		now[d.Name] = d
		if old, ok := s.sentPools[d.Name]; !ok || !reflect.DeepEqual(old, d) {
			set.Pools = append(set.Pools, d)
		}
	}
	for n := range s.sentPools {
		if _, ok := now[n]; !ok {
			set.ForgetPools = append(set.ForgetPools, n)
		}
	}
	s.sentPools = now
}
