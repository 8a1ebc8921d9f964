package devmapper

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// layoutFields is the number of table arguments with which both targets name their devices and their block size.
const layoutFields = 4

func needsTakeOver(v *link.Volume, d Device) bool { return v.TakeOver && d.UUID == "" }

// DeviceNumber returns the number of a block device as MAJOR:MINOR, which is how the kernel shows it.
func DeviceNumber(ctx context.Context, h hostio.Host, path string) (string, error) {
	var major, minor uint32
	r, err := hostio.RunChecked(ctx, h, hostio.Command("stat", "--dereference", "--format=%t:%T", path))
	if err == nil {
		_, err = fmt.Sscanf(string(r.Stdout), "%x:%x", &major, &minor)
	}
	if err != nil {
		return "", fmt.Errorf("cannot determine the device number of %s: %w", path, err)
	}
	return fmt.Sprintf("%d:%d", major, minor), nil
}

func readNumbers(ctx context.Context, h hostio.Host, lower layer.Device, numbers map[string]string) (err error) {
	for _, d := range append(slices.Collect(maps.Values(lower.Parts)), lower) {
		if d.Present && err == nil {
			numbers[d.Path], err = DeviceNumber(ctx, h, d.Path)
		}
	}
	return err
}

// takeOver gives the volume's UUID to a running device that LINSTOR created, which does not affect I/O. The
// layout must equal that of Holdfast's own table, or the cached data could not be found after a reboot.
func (p *planner) takeOver(v *link.Volume, d Device, lower layer.Device) error {
	if missing := p.missingDevice(lower); missing != "" {
		p.wait("%s of volume %d has not been taken over yet.", missing, v.Number)
		return nil
	}
	table, err := p.Table(v, lower)
	if err != nil {
		return err
	}
	if have, want := p.layout(d.Table), p.layout(strings.Fields(table)); have != want {
		return p.stateError(v, "%s%s cannot be taken over from LINSTOR: its table has '%s' instead of '%s'",
			Dir, d.Name, have, want).
			Fix("The device was left unchanged. Compare 'dmsetup table %s' with the devices and the "+
				"cache properties of the volume.", d.Name)
	}
	tag := newStep(provider.EffectModify, "take over "+d.Name+" from LINSTOR",
		"dmsetup", "rename", d.Name, "--setuuid", p.uuid(v))
	tag.RecordOnly = true
	p.add(v, tag)
	return p.updateRunning(v, d, lower)
}

// layout returns the table arguments that determine where the data is stored.
func (p *planner) layout(table []string) string {
	var out []string
	for i, field := range table {
		switch {
		case i < layoutFields:
			out = append(out, cmp.Or(p.numbers[field], field))
		case table[i-1] == "start_sector" && field != "0":
			out = append(out, table[i-1], field)
		}
	}
	return strings.Join(out, " ")
}
