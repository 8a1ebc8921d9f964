// Package luks implements the layer that encrypts volumes with LUKS2, using cryptsetup. A device with a LUKS
// header is called a container.
//
// Invariants:
//   - Holdfast recognizes a container by the UUID in its header, which is the volume's UUID. A foreign
//     container with the same name or on the same device is never opened, changed or formatted.
//   - A device is formatted only under the grant to create the volume, and only if it has no signature at all
//     or has the volume's own header without any key.
//   - Passphrases are passed to cryptsetup on standard input, and volume keys through a pipe. They never appear
//     in a command line, step description, report or error.
package luks

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
)

// Layer is the LUKS layer.
type Layer struct{}

var (
	_ layer.Layer     = Layer{}
	_ layer.Explainer = Layer{}
)

// New returns the LUKS layer.
func New() Layer { return Layer{} }

// Kind implements layer.Layer.
func (Layer) Kind() v1.LayerType { return v1.LayerTypeLuks }

// mapperDir is the directory of the open containers.
const mapperDir = "/dev/mapper/"

// mappingName returns the name of a volume's open container.
func mappingName(resource string, volume int) string {
	return fmt.Sprintf("Linstor-Crypt-%s_%05d", resource, volume)
}

// compactUUID returns a UUID in the device mapper's format: lowercase and without dashes.
func compactUUID(uuid string) string { return strings.ToLower(strings.ReplaceAll(uuid, "-", "")) }

// blockKiB is the granularity of usable sizes. It is the largest sector size that cryptsetup chooses
// automatically.
const blockKiB = 4

// LowerKiB implements layer.Layer. It adds the space for the header, which precedes the data.
func (Layer) LowerKiB(_ *link.Resource, v *link.Volume, sizeKiB int64) (int64, error) {
	o, err := formatOptions(v.Props)
	if err != nil {
		return 0, err
	}
	return (sizeKiB+blockKiB-1)/blockKiB*blockKiB + o.headerKiB, nil
}

// UpperKiB implements layer.Layer. It returns an error if the device has no space after the header.
func (Layer) UpperKiB(r *link.Resource, v *link.Volume, lowerKiB int64) (int64, error) {
	o, err := formatOptions(v.Props)
	if err != nil {
		return 0, err
	}
	kib := (lowerKiB - o.headerKiB) / blockKiB * blockKiB
	if kib <= 0 {
		return 0, apierror.New(v1.FailInvalidVolumeSize, "Volume %d of resource '%s' is too small to be encrypted.",
			v.Number, r.Name).
			Because("the LUKS header takes %d KiB of the device's %d KiB", o.headerKiB, lowerKiB).
			Fix("Use a larger volume. If you specify a gross size, add at least %d KiB.", o.headerKiB)
	}
	return kib, nil
}

// Parts implements layer.Layer. LUKS needs no auxiliary devices.
func (Layer) Parts(*link.Resource, *link.Volume, int64) ([]link.Part, error) { return nil, nil }
