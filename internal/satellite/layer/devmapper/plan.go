package devmapper

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Kind describes one type of device-mapper cache.
type Kind struct {
	Layer v1.LayerType
	// Target is the name of the device-mapper target, and Module is the name of its kernel module.
	Target, Module string
	// Prefix is the prefix of the device names, and UUIDPrefix is the prefix of their UUIDs.
	Prefix, UUIDPrefix string
	// Suffixes name the auxiliary devices that the cache consists of. The superblock is on the first.
	Suffixes []string
	// HasMagic reports whether a 4 KiB block is the target's superblock.
	HasMagic func(header []byte) bool
	// SuperblockSector returns the sector of the superblock on the first auxiliary device.
	SuperblockSector func(v *link.Volume) (int64, error)
	// Table returns the desired table, without the size and the target name.
	Table func(v *link.Volume, lower layer.Device) (string, error)
	// Drain plans the writeback that allows removing a running device without data loss.
	Drain func(d Device) (DrainState, error)
	// NeedsReload reports whether the table of a running device must be reloaded. It may be nil.
	NeedsReload func(v *link.Volume, d Device) bool
	// FailureReason returns the problem that the kernel reports for a device, or "" if there is none.
	FailureReason func(d Device) string
}

// DrainState describes the progress of writing back a cache.
type DrainState struct {
	// Steps write the cache back. If Clean is set, the device may be removed immediately after them.
	Steps []provider.Step
	Clean bool
	// Waiting describes what remains to be done while the cache is not clean.
	Waiting string
}

// headerState classifies the content at the start of a cache device.
type headerState int

const (
	headerBlank headerState = iota
	headerUsed
	headerForeign
)

// probeResult is the result of Probe.
type probeResult struct {
	headers map[int]headerState
	// numbers maps the paths of the devices below a cache that is being taken over to their device numbers.
	numbers map[string]string
}

// DeviceName returns the name of a volume's device, such as linstor_cache_rsc_00000.
func (k *Kind) DeviceName(resource string, volume int) string {
	return fmt.Sprintf("%s%s_%05d", k.Prefix, resource, volume)
}

// Probe reads the superblocks of caches whose devices are not running. When taking down, it does so only if
// the data outlives the replica.
func (k *Kind) Probe(ctx context.Context, h hostio.Host, in layer.Input) (any, error) {
	out := probeResult{headers: map[int]headerState{}, numbers: map[string]string{}}
	devices, _ := in.Observed.(map[string]Device)
	for i := range in.Volumes {
		v := &in.Volumes[i]
		part := in.Lower[v.Number].Parts[k.Suffixes[0]]
		d, running := devices[k.DeviceName(in.Resource.Name, v.Number)]
		if running && needsTakeOver(v, d) {
			if err := readNumbers(ctx, h, in.Lower[v.Number], out.numbers); err != nil {
				return nil, err
			}
		}
		discardsData := in.Down && !v.DataElsewhere
		if running || !part.Present || discardsData {
			continue
		}
		sector, err := k.SuperblockSector(v)
		if err != nil {
			return nil, err
		}
		header, err := ReadHeader(ctx, h, part.Path, sector)
		if err != nil {
			return nil, err
		}
		out.headers[v.Number] = headerForeign
		switch {
		case k.HasMagic(header):
			out.headers[v.Number] = headerUsed
		case !slices.ContainsFunc(header, func(b byte) bool { return b != 0 }):
			out.headers[v.Number] = headerBlank
		}
	}
	return out, nil
}

// Plan implements layer.Layer's Plan method for a cache layer.
func (k *Kind) Plan(in layer.Input) (layer.Output, error) {
	devices, ok := in.Observed.(map[string]Device)
	if !ok {
		return layer.Output{}, fmt.Errorf("cannot plan the %s layer without a scan result", k.Layer)
	}
	p := &planner{
		Kind:    k,
		in:      in,
		devices: devices,
		out: layer.Output{Devices: map[int]layer.Device{}, Volumes: map[int]link.LayerReport{},
			Released: map[int]bool{}, Created: map[int]bool{}, Goals: layer.Goals{}},
	}
	p.probeResult, _ = in.Probed.(probeResult)
	err := layer.PlanEach(in, &p.out, p.planUp, p.planDown, func(v *link.Volume) bool {
		return p.devices[k.DeviceName(in.Resource.Name, v.Number)].OpenCount > 0
	})
	return p.out, err
}

type planner struct {
	*Kind
	probeResult
	in      layer.Input
	devices map[string]Device
	out     layer.Output
}

func (p *planner) add(v *link.Volume, steps ...provider.Step) {
	for _, s := range steps {
		p.out.Steps = append(p.out.Steps, layer.Step{Step: s, Volume: v.Number})
	}
}

func (p *planner) wait(format string, args ...any) {
	p.out.Waiting = append(p.out.Waiting, fmt.Sprintf(format, args...))
}

func (p *planner) uuid(v *link.Volume) string { return p.UUIDPrefix + v.UUID }

func (p *planner) stateError(v *link.Volume, format string, args ...any) *apierror.Error {
	return apierror.New(v1.FailInvalidResourceState, "Cannot use the %s layer of volume %d of resource '%s'.",
		p.Layer, v.Number, p.in.Resource.Name).
		Because(format, args...).Ref("RscDfn", p.in.Resource.Name)
}

// checkOwnership rejects a device that has the volume's name but not its UUID.
func (p *planner) checkOwnership(v *link.Volume, d Device) error {
	if d.UUID == p.uuid(v) {
		return nil
	}
	return apierror.New(v1.FailExistsVolume, "The device %s%s does not belong to volume %d of resource '%s'.",
		Dir, d.Name, v.Number, p.in.Resource.Name).
		Because("its device-mapper UUID is '%s' instead of '%s'", d.UUID, p.uuid(v)).
		Fix("If that device is not needed, rename or remove it. Otherwise, use another name for the resource.").
		Ref("RscDfn", p.in.Resource.Name)
}

// planUp plans the steps that bring one volume up.
func (p *planner) planUp(v *link.Volume) error {
	name := p.DeviceName(p.in.Resource.Name, v.Number)
	lower := p.in.Lower[v.Number]
	d, running := p.devices[name]
	if running && needsTakeOver(v, d) {
		return p.takeOver(v, d, lower)
	}
	if running {
		if err := p.checkOwnership(v, d); err != nil {
			return err
		}
		return p.updateRunning(v, d, lower)
	}
	if lower.Planned || (p.in.Preview && p.hasPlannedParts(lower)) {
		return p.preview(v, lower)
	}
	if missing := p.missingDevice(lower); missing != "" {
		p.wait("%s of volume %d does not exist yet.", missing, v.Number)
		return nil
	}
	return p.start(v, name, lower)
}

// missingDevice describes a required device that does not exist, or returns "" if all exist.
func (p *planner) missingDevice(lower layer.Device) string {
	if !lower.Present {
		return "The device below layer " + string(p.Layer)
	}
	for _, s := range p.Suffixes {
		if !lower.Parts[s].Present {
			return "The auxiliary device " + s
		}
	}
	return ""
}

func (p *planner) hasPlannedParts(lower layer.Device) bool {
	return slices.ContainsFunc(p.Suffixes, func(s string) bool { return lower.Parts[s].Planned })
}

// preview plans the start of a device whose storage has not been created yet.
func (p *planner) preview(v *link.Volume, lower layer.Device) error {
	name := p.DeviceName(p.in.Resource.Name, v.Number)
	table, err := p.table(v, lower)
	if err != nil {
		return err
	}
	p.add(v, createStep(provider.EffectCreate, name, p.uuid(v), table))
	p.out.Devices[v.Number] = layer.Device{Path: Dir + name, SizeKiB: lower.SizeKiB, Planned: true, Parts: lower.Parts}
	return nil
}

func (p *planner) table(v *link.Volume, lower layer.Device) (string, error) {
	rest, err := p.Table(v, lower)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("0 %d %s %s", cachedSectors(lower), p.Target, rest), nil
}

// cachedSectors returns the size of the cached device, rounded down to a multiple of 4 KiB.
func cachedSectors(lower layer.Device) int64 { return lower.SizeKiB * 2 &^ 7 }

// start starts a device that is not running.
func (p *planner) start(v *link.Volume, name string, lower layer.Device) error {
	table, err := p.table(v, lower)
	if err != nil {
		return err
	}
	header, probed := p.headers[v.Number]
	if !probed {
		return p.stateError(v, "the header of its cache has not been read").
			Fix("No action is needed. The satellite retries automatically.")
	}
	effect := provider.EffectAttach
	if header != headerUsed {
		if !p.in.MayCreate[v.Number] {
			return p.stateError(v,
				"its cache device %s has lost its superblock and may have held data that was not written back",
				lower.Parts[p.Suffixes[0]].Path).
				Fix("Find out what overwrote the cache. If the data is really lost, " +
					"delete the resource on this node and recreate it.")
		}
		effect = provider.EffectCreate
	}
	sector, err := p.SuperblockSector(v)
	if err != nil {
		return err
	}
	mayBeStale := sector > 0 && p.in.MayCreate[v.Number] && header != headerBlank
	// New storage is zeroed at its start, but further in it may contain leftovers of an earlier volume.
	if header == headerForeign || mayBeStale {
		effect = provider.EffectCreate
		p.add(v, ZeroHeader(lower.Parts[p.Suffixes[0]].Path, sector))
	}
	p.add(v, createStep(effect, name, p.uuid(v), table))
	return nil
}

// updateRunning reports on a running device and updates it if necessary.
func (p *planner) updateRunning(v *link.Volume, d Device, lower layer.Device) error {
	if d.Sectors == 0 {
		// An interrupted dmsetup create leaves a device without a table. Remove it.
		if d.OpenCount > 0 {
			return p.stateError(v, "its device %s has no table and is open", d.Name).
				Fix("Run dmsetup info to find out what is using it.")
		}
		p.add(v, removeStep(d.Name))
		return nil
	}
	p.out.Created[v.Number] = true
	rep := link.LayerReport{Layer: p.Layer, DevicePath: Dir + d.Name, BackingPath: lower.Path,
		AllocatedKiB: lower.AllocatedKiB, UsableKiB: d.Sectors / 2, DiskState: "Created"}
	failure := p.FailureReason(d)
	if failure != "" {
		rep.DiskState = "Failed"
	}
	p.out.Volumes[v.Number] = rep
	dev := layer.Device{
		Path:         Dir + d.Name,
		SizeKiB:      d.Sectors / 2,
		Present:      !d.Suspended,
		Open:         d.OpenCount > 0,
		Parts:        lower.Parts,
		Thin:         lower.Thin,
		ZeroFilled:   lower.ZeroFilled,
		AllocatedKiB: lower.AllocatedKiB,
	}
	for _, s := range p.Suffixes {
		dev.ZeroFilled = dev.ZeroFilled && lower.Parts[s].ZeroFilled
	}
	p.out.Devices[v.Number] = dev
	switch {
	case failure != "":
		return p.stateError(v, "%s", failure).
			Fix("See the kernel log (dmesg) and check the underlying devices. The device was left unchanged.")
	case p.missingDevice(lower) == "" && cachedSectors(lower) > d.Sectors:
		table, err := p.table(v, lower)
		if err != nil {
			return err
		}
		dev.Present = p.in.Preview
		if dev.Present {
			dev.SizeKiB = cachedSectors(lower) / 2
		}
		p.out.Devices[v.Number] = dev
		p.add(v, Reload(fmt.Sprintf("grow %s to %d KiB", d.Name, cachedSectors(lower)/2), d.Name, table)...)
	case d.Suspended:
		p.add(v, resumeStep("resume "+d.Name, d.Name))
	case p.missingDevice(lower) == "" && p.NeedsReload != nil && p.NeedsReload(v, d):
		table, err := p.table(v, lower)
		if err != nil {
			return err
		}
		p.add(v, Reload("restore the cache policy of "+d.Name, d.Name, table)...)
	}
	return nil
}
