package bcache

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/devmapper"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// The kernel's default writeback settings, which are restored when a volume is no longer being drained.
const (
	defaultWritebackPercent = "10"
	defaultWritebackDelay   = "30"
)

// Plan implements layer.Layer.
func (Layer) Plan(in layer.Input) (layer.Output, error) {
	s, ok := in.Observed.(*scanResult)
	if !ok {
		return layer.Output{}, fmt.Errorf("cannot plan the BCACHE layer without a scan result")
	}
	p := &planner{
		in:      in,
		scanned: s,
		out: layer.Output{Devices: map[int]layer.Device{}, Volumes: map[int]link.LayerReport{},
			Released: map[int]bool{}, Created: map[int]bool{}},
	}
	p.superblocks, _ = in.Probed.(map[int]superblocks)
	err := layer.PlanEach(in, &p.out, p.planUp, p.planDown, func(v *link.Volume) bool {
		set := s.sets[cacheSetUUID(p.in.Resource, v)]
		return set != nil && set.backing != nil && set.backing.busyReason != ""
	})
	return p.out, err
}

type planner struct {
	in          layer.Input
	scanned     *scanResult
	superblocks map[int]superblocks
	out         layer.Output
}

func (p *planner) addStep(v *link.Volume, e provider.Effect, why, stdin string, argv ...string) *provider.Step {
	c := hostio.Command(argv...)
	if stdin != "" {
		c.Stdin = []byte(stdin + "\n")
	}
	p.out.Steps = append(p.out.Steps, layer.Step{Step: provider.Step{Cmd: &c, Why: why, Effect: e}, Volume: v.Number})
	return &p.out.Steps[len(p.out.Steps)-1].Step
}

// writeSysfs adds a step that writes a sysfs file. It uses tee because the file must be written in place.
func (p *planner) writeSysfs(v *link.Volume, e provider.Effect, why, file, value string) {
	p.addStep(v, e, why, value, "tee", file)
}

func (p *planner) wait(format string, args ...any) {
	p.out.Waiting = append(p.out.Waiting, fmt.Sprintf(format, args...))
}

func (p *planner) stateError(v *link.Volume, format string, args ...any) *apierror.Error {
	return apierror.New(v1.FailInvalidResourceState, "Cannot use the BCACHE layer of volume %d of resource '%s'.",
		v.Number, p.in.Resource.Name).
		Because(format, args...).Ref("RscDfn", p.in.Resource.Name)
}

// planUp plans the steps that bring one volume up.
func (p *planner) planUp(v *link.Volume) error {
	lower := p.in.Lower[v.Number]
	set := p.scanned.sets[cacheSetUUID(p.in.Resource, v)]
	if set != nil && set.backing != nil {
		return p.updateRunning(v, set.backing, lower)
	}
	part := lower.Parts[cacheSuffix]
	planned := lower.Planned || (p.in.Preview && part.Planned)
	switch {
	case planned: // an earlier step creates the devices
	case !lower.Present:
		p.wait("The device below the BCACHE layer of volume %d does not exist yet.", v.Number)
		return nil
	case !part.Present:
		p.wait("The %s device of volume %d does not exist yet.", cacheSuffix, v.Number)
		return nil
	}
	supers, probed := p.superblocks[v.Number]
	if !probed && !planned {
		return p.stateError(v, "its superblocks have not been read").
			Fix("No action is needed. The satellite retries automatically.")
	}
	if v.TakeOver && supers.otherSet != "" && p.in.Resource.LayerIDs[setKey(v)] == "" {
		p.out.RequestID(v.Number, setKey(v), supers.otherSet)
		return nil
	}
	if !p.scanned.moduleLoaded {
		p.addStep(v, provider.EffectAttach, "load the bcache kernel module", "", "modprobe", "bcache")
	}
	if err := p.writeSuperblocks(v, supers, set != nil, lower); err != nil {
		return err
	}
	if planned {
		p.out.Devices[v.Number] = layer.Device{SizeKiB: lower.SizeKiB, Planned: true, Parts: lower.Parts}
	}
	// register_quiet succeeds even if udev has just registered the device.
	const register = setDir + "/register_quiet"
	if set == nil {
		p.writeSysfs(v, provider.EffectAttach, fmt.Sprintf("register the cache device of volume %d", v.Number),
			register, part.Path)
	}
	p.writeSysfs(v, provider.EffectAttach, fmt.Sprintf("register the backing device of volume %d", v.Number),
		register, lower.Path)
	return nil
}

// writeSuperblocks writes the missing superblocks. The cache device is always formatted first. If only the
// backing device has a superblock, the cache must therefore have been lost.
func (p *planner) writeSuperblocks(v *link.Volume, found superblocks, cacheRegistered bool, lower layer.Device) error {
	needCache, needData := found.cache != superblockOwned && !cacheRegistered, found.data != superblockOwned
	cache, data, err := formatCommands(p.in.Resource, v)
	if err != nil {
		return err
	}
	switch {
	case needCache && (!needData || !p.in.MayCreate[v.Number]):
		return p.stateError(v,
			"its cache device %s has lost its superblock and may have held data that was not written back",
			lower.Parts[cacheSuffix].Path).
			Fix("Find out what overwrote the cache. If the data is really lost, " +
				"delete the resource on this node and recreate it.")
	case needData && !p.in.MayCreate[v.Number]:
		return p.stateError(v, "device %s no longer has the superblock of this volume", lower.Path).
			Fix("Nothing was changed. Restore the device, or delete the resource on this node and recreate it.")
	}
	for _, d := range []struct {
		need   bool
		supers superblockState
		path   string
		argv   []string
	}{{needCache, found.cache, lower.Parts[cacheSuffix].Path, cache}, {needData, found.data, lower.Path, data}} {
		if !d.need {
			continue
		}
		if d.supers == superblockForeign {
			// Beyond its first sectors, new storage may contain leftovers of an earlier volume.
			zero := devmapper.ZeroHeader(d.path, superblockSector)
			p.out.Steps = append(p.out.Steps, layer.Step{Step: zero, Volume: v.Number})
		}
		s := p.addStep(v, provider.EffectCreate, "write the bcache superblock to the new device "+d.path, "",
			append(slices.Clone(d.argv), d.path)...)
		s.Destructive = true
	}
	return nil
}

// updateRunning reports on a running device and updates its size and settings.
func (p *planner) updateRunning(v *link.Volume, s *backingDevice, lower layer.Device) error {
	p.out.Created[v.Number] = true
	if s.err != nil {
		return s.err
	}
	dev := "/dev/" + s.device
	rep := link.LayerReport{
		Layer:        v1.LayerTypeBcache,
		DevicePath:   dev,
		BackingPath:  lower.Path,
		AllocatedKiB: lower.AllocatedKiB,
		UsableKiB:    s.sectors / 2,
		DiskState:    "Created",
	}
	d := layer.Device{
		Path:         dev,
		SizeKiB:      s.sectors / 2,
		Present:      true,
		Open:         s.busyReason != "",
		Parts:        lower.Parts,
		Thin:         lower.Thin,
		ZeroFilled:   lower.ZeroFilled && lower.Parts[cacheSuffix].ZeroFilled,
		AllocatedKiB: lower.AllocatedKiB,
	}
	if s.state == stateInconsistent {
		rep.DiskState = "Failed"
	}
	p.out.Volumes[v.Number], p.out.Devices[v.Number] = rep, d
	if s.state == stateInconsistent {
		return p.stateError(v,
			"the kernel marked it inconsistent because the backing device was written to without its cache").
			Fix("See the kernel log (dmesg). The device was left unchanged.")
	}
	if lower.Present {
		upper, err := New().UpperKiB(p.in.Resource, v, lower.SizeKiB)
		if err != nil {
			return err
		}
		if upper > s.sectors/2 {
			return p.grow(v, s, upper)
		}
	}
	if s.writebackPercent == "0" {
		p.writeSysfs(v, provider.EffectModify, "restore the default writeback settings", s.dir+"/writeback_delay",
			defaultWritebackDelay)
		p.writeSysfs(v, provider.EffectModify, "restore the default writeback settings", s.dir+"/writeback_percent",
			defaultWritebackPercent)
	}
	if want := cacheMode(v); s.mode != want {
		p.writeSysfs(v, provider.EffectModify, "change the cache mode", s.dir+"/cache_mode", want)
	}
	return nil
}

// stateInconsistent is the kernel's state for a backing device that was used without its cache.
const stateInconsistent = "inconsistent"

// grow stops the device so that it is restarted with its new size. bcache cannot resize a running device.
func (p *planner) grow(v *link.Volume, s *backingDevice, kib int64) error {
	if s.busyReason != "" {
		return apierror.New(v1.FailInUse, "Volume %d of resource '%s' cannot grow while it is in use on this node.",
			v.Number, p.in.Resource.Name).
			Because("bcache picks up a new size only when the device is restarted, and %s", s.busyReason).
			Fix("Unmount it or stop whatever uses it, including DRBD on top of it. "+
				"The resize then continues automatically.").Ref("RscDfn", p.in.Resource.Name)
	}
	d := p.out.Devices[v.Number]
	d.Present = false
	p.out.Devices[v.Number] = d
	p.writeSysfs(v, provider.EffectModify, fmt.Sprintf("stop %s to restart it with %d KiB", s.device, kib),
		s.dir+"/stop", "1")
	return nil
}

// planDown plans the steps that take one volume down.
func (p *planner) planDown(v *link.Volume) error {
	name := cacheSetUUID(p.in.Resource, v)
	set := p.scanned.sets[name]
	if set == nil {
		if orphan := p.superblocks[v.Number].orphanDir; orphan != "" {
			p.writeSysfs(v, provider.EffectDetach, "stop the backing device, whose cache is missing",
				orphan+"/stop", "1")
			return nil
		}
		p.out.Released[v.Number] = true
		return nil
	}
	if set.backing != nil {
		if done, err := p.drain(v, set.backing); err != nil || (!done && !p.in.Preview) {
			return err
		}
		p.writeSysfs(v, provider.EffectDetach, "stop the bcache device "+set.backing.device,
			set.backing.dir+"/stop", "1")
		if !p.in.Preview {
			return nil
		}
	}
	p.writeSysfs(v, provider.EffectDetach, fmt.Sprintf("stop the cache of volume %d", v.Number),
		setDir+"/"+name+"/stop", "1")
	return nil
}

// drain writes the cache back and reports whether that is complete.
func (p *planner) drain(v *link.Volume, s *backingDevice) (bool, error) {
	if s.err != nil {
		return false, s.err
	}
	if s.busyReason != "" && !p.in.Preview {
		return false, apierror.New(v1.FailInUse,
			"Cannot take down volume %d of resource '%s' because it is in use on this node.",
			v.Number, p.in.Resource.Name).
			Because("/dev/%s: %s", s.device, s.busyReason).
			Fix("Unmount it or stop the processes that use it. The operation then continues automatically.").
			Ref("RscDfn", p.in.Resource.Name)
	}
	beingRemoved := layer.GoalOf(p.in.Resource, v).RemovesStorage()
	switch {
	case s.state == "clean", s.state == stateInconsistent && beingRemoved:
		return true, nil
	case s.state == stateInconsistent:
		return false, p.stateError(v,
			"the kernel marked it inconsistent, and its cache may hold data that was not written back").
			Fix("See the kernel log (dmesg). Nothing is removed while data loss cannot be ruled out.")
	case s.mode == "writeback" || s.writebackPercent != "0":
		const why = "write back the cache"
		p.writeSysfs(v, provider.EffectModify, why, s.dir+"/writeback_delay", "0")
		p.writeSysfs(v, provider.EffectModify, why, s.dir+"/writeback_percent", "0")
		p.writeSysfs(v, provider.EffectModify, why, s.dir+"/writeback_running", "1")
		p.writeSysfs(v, provider.EffectModify, why, s.dir+"/cache_mode", "writethrough")
	default:
		p.wait("%s in the cache of %s still have to be written back.", s.dirtyData, s.device)
	}
	return false, nil
}
