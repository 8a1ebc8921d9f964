package luks

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// volumePlanner plans one volume.
type volumePlanner struct {
	in      layer.Input
	v       link.Volume
	name    string
	lower   layer.Device
	mapping mapping
	isOpen  bool
	head    header
	// probed reports that head is valid.
	probed bool
	// blankDigest is set if the instruction asks for it and the container is open.
	blankDigest string
	out         *layer.Output
}

// Plan implements layer.Layer.
func (l Layer) Plan(in layer.Input) (layer.Output, error) {
	out := layer.Output{
		Devices:  map[int]layer.Device{},
		Volumes:  map[int]link.LayerReport{},
		Released: map[int]bool{},
		Created:  map[int]bool{},
	}
	mappings, ok := in.Observed.(scanResult)
	if !ok {
		return out, fmt.Errorf("cannot plan the LUKS layer of %s without a scan result", in.Resource.Name)
	}
	probed, _ := in.Probed.(probeResult)
	inUse := false
	for _, v := range in.Volumes {
		p := &volumePlanner{
			in:    in,
			v:     v,
			name:  mappingName(in.Resource.Name, v.Number),
			lower: in.Lower[v.Number],
			out:   &out,
		}
		p.mapping, p.isOpen = mappings[p.name]
		p.head, p.probed = probed.headers[v.Number]
		p.blankDigest = probed.blankDigests[v.Number]
		inUse = inUse || (p.isOpen && p.mapping.openCount > 0)
		willBeCreated := p.lower.Planned && !p.isOpen && in.MayCreate[v.Number]
		var err error
		switch {
		case in.Down:
			p.planDown()
		case p.lower.Present && p.lower.Path != "":
			err = p.planUp()
		case willBeCreated && v.From != nil:
			p.assignUUID()
			p.previewDevice()
			err = p.unlock()
		case willBeCreated:
			err = p.format()
		}
		if err != nil {
			return out, err
		}
	}
	out.InUse = &inUse
	return out, nil
}

// planDown closes the container. A foreign container with the same name is left untouched.
func (p *volumePlanner) planDown() {
	switch {
	case !p.isOpen || p.mapping.uuid != compactUUID(p.v.UUID):
		p.out.Released[p.v.Number] = true
		return
	case p.in.Preview:
		p.out.Released[p.v.Number] = true
	}
	p.report()
	p.addStep(provider.EffectDetach, "close the encrypted volume", nil, "cryptsetup", "close", p.name)
}

// planUp opens the container, after formatting the device if the grant allows that.
func (p *volumePlanner) planUp() error {
	if p.isOpen {
		return p.updateOpen()
	}
	owned := p.head.uuid == compactUUID(p.v.UUID)
	switch {
	case p.probed && !owned && p.isSnapshotCopy():
		p.assignUUID()
		return nil
	case !p.probed:
		return fmt.Errorf("cannot plan the LUKS layer of volume %d of %s: device %s has not been probed",
			p.v.Number, p.in.Resource.Name, p.lower.Path)
	case p.head.kind != "" && !owned:
		return p.foreignError("device " + p.lower.Path + " contains other data (" + p.head.kind + ")")
	case p.v.LUKS != nil && p.v.LUKS.Corrupt:
		return p.corruptKeyError()
	case owned && !p.head.hasNoKeys:
		p.out.Created[p.v.Number] = true
		return p.unlock()
	case !p.in.MayCreate[p.v.Number], p.v.From != nil:
		return p.lostHeaderError()
	}
	return p.format()
}

// isSnapshotCopy reports whether the device was just restored from a snapshot and still has the UUID of the
// snapshot's source volume.
func (p *volumePlanner) isSnapshotCopy() bool {
	isRestore := p.in.MayCreate[p.v.Number] && p.v.From != nil && p.v.From.Source != ""
	return isRestore && p.head.uuid == compactUUID(p.v.From.Source)
}

// assignUUID gives a restored device the UUID of its own volume. The passphrase stays the same.
func (p *volumePlanner) assignUUID() {
	p.report()
	p.addStep(provider.EffectModify, "assign the restored encrypted volume its own UUID", nil,
		"cryptsetup", "--batch-mode", "luksUUID", "--uuid", p.v.UUID, p.lower.Path)
}

// isLocked reports whether the passphrase is unavailable.
func (p *volumePlanner) isLocked() bool { return p.v.LUKS == nil || p.v.LUKS.Passphrase == "" }

// waitForPassphrase reports that the volume is waiting for the master passphrase.
func (p *volumePlanner) waitForPassphrase(state string) {
	p.out.Waiting = append(p.out.Waiting, fmt.Sprintf("volume %d %s until the cluster's master passphrase is entered: "+
		"use 'encryption enter-passphrase'", p.v.Number, state))
}

func (p *volumePlanner) format() error {
	if p.isLocked() {
		p.report()
		p.waitForPassphrase("cannot be encrypted")
		return nil
	}
	o, err := formatOptions(p.v.Props)
	if err != nil {
		return err
	}
	// Report a device that is too small before writing to it.
	if _, err := (Layer{}).UpperKiB(p.in.Resource, &p.v, p.lower.SizeKiB); err != nil {
		return err
	}
	argv := []string{"cryptsetup", "--batch-mode", "luksFormat", "--type", "luks2", "--uuid", p.v.UUID}
	argv = append(argv, o.args(p.v.LUKS.Passphrase)...)
	if p.v.LUKS.VolumeKey != nil {
		argv = append(argv, "--master-key-file", hostio.SecretPath) // older versions lack --volume-key-file
	}
	p.addStep(provider.EffectCreate, "encrypt the new volume", p.passphrase(),
		append(argv, "--key-file", "-", p.lower.Path)...).Secret = p.v.LUKS.VolumeKey
	if p.in.Preview {
		p.previewDevice()
		return p.unlock()
	}
	p.report()
	return nil
}

// previewDevice reports the container as it will be after it has been created or grown.
func (p *volumePlanner) previewDevice() {
	upper, err := (Layer{}).UpperKiB(p.in.Resource, &p.v, p.lower.SizeKiB)
	if err != nil {
		return
	}
	d, exists := p.out.Devices[p.v.Number]
	if !exists {
		d = layer.Device{Path: mapperDir + p.name, Planned: true, Parts: p.lower.Parts, Thin: p.lower.Thin}
	}
	d.SizeKiB = upper
	p.out.Devices[p.v.Number] = d
}

func (p *volumePlanner) unlock() error {
	p.report()
	if p.isLocked() {
		p.waitForPassphrase("stays locked")
		return nil
	}
	if p.rekey() && !p.in.Preview {
		return nil
	}
	args, _, err := openOptions(p.v.Props)
	if err != nil {
		return err
	}
	argv := append([]string{"cryptsetup", "open", "--type", "luks2", "--tries", "1"}, args...)
	p.addStep(provider.EffectAttach, "open the encrypted volume", p.passphrase(),
		append(argv, "--key-file", "-", p.lower.Path, p.name)...)
	return nil
}

// rekey changes the passphrase if a change is pending, and reports whether it added a step. The passphrases
// that open the header show how far an interrupted change got: only the previous passphrase, both, or only
// the new passphrase, in which case the change is complete.
func (p *volumePlanner) rekey() bool {
	if !isPassphraseChanging(p.v.LUKS) || !p.probed || p.head.uuid != compactUUID(p.v.UUID) {
		return false
	}
	switch {
	case p.head.opensNew && p.head.opensPrevious:
		p.addStep(provider.EffectModify, "remove the previous passphrase", []byte(p.v.LUKS.Previous),
			"cryptsetup", "--batch-mode", "luksRemoveKey", "--key-file", "-", p.lower.Path)
	case p.head.opensPrevious:
		p.addStep(provider.EffectModify, "change the volume's passphrase",
			[]byte(p.v.LUKS.Previous+"\n"+p.v.LUKS.Passphrase+"\n"),
			"cryptsetup", "--batch-mode", "luksChangeKey", "--pbkdf-memory", pbkdfMemoryKiB, p.lower.Path)
	default:
		// If neither passphrase works, opening the container reports the error.
		return false
	}
	return true
}

// updateOpen brings an open container to the desired state.
func (p *volumePlanner) updateOpen() error {
	if p.mapping.uuid != compactUUID(p.v.UUID) {
		return p.foreignError("device " + mapperDir + p.name + " is open with a different header")
	}
	p.out.Created[p.v.Number] = true
	p.report()
	if p.blankDigest != "" {
		p.out.ReportID(p.v.Number, link.BlankDigestID, p.blankDigest, fmt.Sprintf(
			"volume %d waits for the other new replicas, to find out whether it needs an initial sync", p.v.Number))
	}
	p.out.Devices[p.v.Number] = layer.Device{
		Path:         mapperDir + p.name,
		SizeKiB:      p.mapping.sizeKiB,
		Present:      true,
		Open:         p.mapping.openCount > 0,
		Parts:        p.lower.Parts,
		Thin:         p.lower.Thin,
		AllocatedKiB: p.lower.AllocatedKiB,
	}
	args, discards, err := openOptions(p.v.Props)
	if err != nil {
		return err
	}
	upper, err := (Layer{}).UpperKiB(p.in.Resource, &p.v, p.lower.SizeKiB)
	if err != nil {
		return err
	}
	grow, refresh := p.mapping.sizeKiB < upper, p.mapping.discards != discards
	changingKey := p.v.LUKS != nil && p.v.LUKS.Previous != ""
	if p.isLocked() {
		if grow || refresh || changingKey {
			p.waitForPassphrase("cannot be changed")
		}
		return nil
	}
	p.rekey()
	neitherOpens := p.probed && !p.head.opensNew && !p.head.opensPrevious
	if changingKey && neitherOpens {
		return p.wrongKeyError()
	}
	if grow {
		if p.in.Preview {
			p.previewDevice()
		}
		p.addStep(provider.EffectModify, "resize the encrypted volume to fill the larger device", p.passphrase(),
			"cryptsetup",
			"resize", "--key-file", "-", p.name)
	}
	if refresh {
		argv := append([]string{"cryptsetup", "refresh"}, args...)
		p.addStep(provider.EffectModify, "change whether discards are passed through", p.passphrase(),
			append(argv, "--key-file", "-", p.name)...)
	}
	return nil
}

func (p *volumePlanner) passphrase() []byte { return []byte(p.v.LUKS.Passphrase) }

func (p *volumePlanner) addStep(e provider.Effect, why string, stdin []byte, argv ...string) *hostio.Cmd {
	c := &hostio.Cmd{Argv: argv, Stdin: stdin}
	p.out.Steps = append(p.out.Steps, layer.Step{Volume: p.v.Number, Step: provider.Step{Cmd: c, Why: why, Effect: e}})
	return c
}

func (p *volumePlanner) report() {
	r := link.LayerReport{
		Layer:        v1.LayerTypeLuks,
		BackingPath:  p.lower.Path,
		AllocatedKiB: p.lower.AllocatedKiB,
		DiskState:    "Closed",
	}
	switch {
	case p.isOpen:
		r.DevicePath, r.UsableKiB, r.DiskState, r.Opened = mapperDir+p.name, p.mapping.sizeKiB, "Opened", true
	case !p.in.Down && p.isLocked():
		r.DiskState = "Locked"
	}
	p.out.Volumes[p.v.Number] = r
}

// describe returns the name of the volume for messages.
func (p *volumePlanner) describe() string {
	return fmt.Sprintf("volume %d of resource '%s'", p.v.Number, p.in.Resource.Name)
}

func (p *volumePlanner) foreignError(why string) error {
	return apierror.New(v1.FailUUIDVolume, "The encrypted device of %s was not created by Holdfast.", p.describe()).
		Because("%s", why).Fix("Nothing was changed. Find out who owns the device, and move or remove it manually.").
		Ref("RscDfn", p.in.Resource.Name)
}

func (p *volumePlanner) lostHeaderError() error {
	why := "device " + p.lower.Path + " has no LUKS header"
	if p.head.hasNoKeys {
		why = "the LUKS header on " + p.lower.Path + " has no keys left"
	}
	return apierror.New(v1.FailUUIDVolume, "The LUKS header of %s is lost.", p.describe()).Because("%s", why).
		Fix("Nothing was changed. Restore the header from a backup, or delete the resource on this node and recreate "+
			"it so that it syncs from another replica.").Ref("RscDfn", p.in.Resource.Name)
}

func (p *volumePlanner) corruptKeyError() error {
	return apierror.New(v1.FailCryptInit, "The stored passphrase of %s cannot be decrypted.", p.describe()).
		Because("its record in the controller's database is damaged or was encrypted with a different master key").
		Fix("Restore the controller's database from a backup, or delete the resource on this node and recreate it.").
		Ref("RscDfn", p.in.Resource.Name)
}

func (p *volumePlanner) wrongKeyError() error {
	return apierror.New(v1.FailInvalidCryptPassphrase, "The passphrase of %s is incorrect.", p.describe()).
		Because("neither the new nor the previous passphrase opens the LUKS header on %s", p.lower.Path).
		Fix("The passphrase was changed manually. Set the correct passphrase with 'volume-definition "+
			"modify-passphrase'.").
		Ref("RscDfn", p.in.Resource.Name)
}

// isPassphraseChanging reports whether the instruction contains a passphrase and a different previous passphrase.
func isPassphraseChanging(l *link.LUKS) bool {
	if l == nil || l.Passphrase == "" {
		return false
	}
	return l.Previous != "" && l.Previous != l.Passphrase
}
