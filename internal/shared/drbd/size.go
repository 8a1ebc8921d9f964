package drbd

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Size limits and metadata defaults.
const (
	MinNetKiB   int64 = 4
	MinGrossKiB int64 = 68
	MaxSizeKiB  int64 = 1 << 40
	MinPeers          = 1
	MaxPeers          = 31

	DefaultPeers           = 7
	DefaultALStripes       = 1
	DefaultALStripeSizeKiB = 32
	DefaultBitmapBlockKiB  = 4

	// MinGrowthKiB is the smallest size change that DRBD recognizes. A volume is temporarily grown by this
	// amount to make DRBD move its metadata.
	MinGrowthKiB = alignKiB

	superblockKiB int64 = 4
	alignKiB      int64 = 4
	// minALKiB and maxALKiB limit the total size of the activity log.
	minALKiB int64 = 32
	maxALKiB int64 = 1 << 20
	// minExternalKiB is the minimum size of a device for external metadata.
	minExternalKiB int64 = 1024
)

// MetaLayout describes the layout of DRBD metadata. Zero fields select the defaults.
type MetaLayout struct {
	// Peers is the number of bitmap slots.
	Peers           int
	ALStripes       int
	ALStripeSizeKiB int
	// BitmapBlockKiB is the amount of data that one bitmap bit covers.
	BitmapBlockKiB int
	// External is set if the metadata is on a separate device instead of following the data.
	External bool
}

// LayoutOf returns the layout that a satellite instruction specifies.
func LayoutOf(v link.DRBDVolume) MetaLayout {
	return MetaLayout{
		Peers:           v.PeerSlots,
		ALStripes:       v.ALStripes,
		ALStripeSizeKiB: v.ALStripeKiB,
		BitmapBlockKiB:  v.BitmapBlockKiB,
		External:        v.ExternalMeta,
	}
}

// Resolve returns the layout with defaults filled in. It returns an error if drbdmeta would reject the
// layout.
func (m MetaLayout) Resolve() (MetaLayout, error) { return m.withDefaults(), m.check() }

func (m MetaLayout) withDefaults() MetaLayout {
	for _, f := range []struct {
		field    *int
		fallback int
	}{{&m.Peers, DefaultPeers}, {&m.ALStripes, DefaultALStripes}, {&m.ALStripeSizeKiB, DefaultALStripeSizeKiB},
		{&m.BitmapBlockKiB, DefaultBitmapBlockKiB}} {
		if *f.field == 0 {
			*f.field = f.fallback
		}
	}
	return m
}

func (m MetaLayout) check() error {
	m = m.withDefaults()
	al := int64(m.ALStripes) * int64(m.ALStripeSizeKiB)
	validStripes := m.ALStripes >= 1 && m.ALStripes <= 1024
	validStripeSize := m.ALStripeSizeKiB >= 4 && m.ALStripeSizeKiB%4 == 0
	problem := ""
	switch {
	case m.Peers < MinPeers || m.Peers > MaxPeers:
		problem = fmt.Sprintf("%d peer slots were requested, but only %d to %d are allowed",
			m.Peers, MinPeers, MaxPeers)
	case !validStripes || !validStripeSize:
		problem = fmt.Sprintf("an activity log of %d stripes of %d KiB cannot be created",
			m.ALStripes, m.ALStripeSizeKiB)
	case al < minALKiB || al > maxALKiB:
		problem = fmt.Sprintf("the activity log would have %d KiB, but only %d to %d are allowed",
			al, minALKiB, maxALKiB)
	case m.BitmapBlockKiB < 4 || m.BitmapBlockKiB > 1024 || m.BitmapBlockKiB&(m.BitmapBlockKiB-1) != 0:
		problem = fmt.Sprintf("a bitmap block size of %d KiB was requested, "+
			"but only powers of two from 4 to 1024 are allowed", m.BitmapBlockKiB)
	}
	if problem == "" {
		return nil
	}
	return apierror.New(v1.FailInvalidVolumeSize, "The requested DRBD metadata layout is invalid.").
		Because("%s", problem).
		Fix("Correct the peer slots, the activity log or the bitmap block size.")
}

// metaKiB returns the size of the metadata for dataKiB of data.
func (m MetaLayout) metaKiB(dataKiB int64) int64 {
	bits := ceilDiv(dataKiB, int64(m.BitmapBlockKiB))
	bytesPerPeer := alignUp(ceilDiv(bits, 8), 8)
	bitmap := alignUp(ceilDiv(bytesPerPeer*int64(m.Peers), 1024), alignKiB)
	al := alignUp(int64(m.ALStripes)*int64(m.ALStripeSizeKiB), alignKiB)
	return alignUp(bitmap+al+superblockKiB, alignKiB)
}

// NetKiB returns the usable size of a backing device. With internal metadata, DRBD sizes the bitmap for the
// entire device, so the bitmap is slightly larger than necessary.
func NetKiB(grossKiB int64, m MetaLayout) (int64, error) {
	if m.External {
		net := grossKiB &^ (alignKiB - 1)
		return net, m.checkNet(net)
	}
	if err := m.check(); err != nil {
		return 0, err
	}
	m = m.withDefaults()
	gross := grossKiB &^ (alignKiB - 1)
	net := gross - m.metaKiB(gross)
	if grossKiB < MinGrossKiB || net < MinNetKiB {
		return 0, sizeError("A device of %d KiB is too small for DRBD with internal metadata.", grossKiB)
	}
	if net > MaxSizeKiB {
		return 0, sizeError("A device of %d KiB is too large for DRBD.", grossKiB)
	}
	return net, nil
}

// GrossKiB returns the smallest backing device size that provides at least netKiB of usable space.
func GrossKiB(netKiB int64, m MetaLayout) (int64, error) {
	if err := m.checkNet(netKiB); err != nil {
		return 0, err
	}
	if m.External {
		return alignUp(netKiB, alignKiB), nil
	}
	m = m.withDefaults()
	data := alignUp(netKiB, int64(m.BitmapBlockKiB))
	// The size of the metadata depends on the size of the entire device, which includes the metadata. A few
	// iterations reach the fixed point.
	gross := data
	for {
		next := max(data+m.metaKiB(gross), MinGrossKiB)
		if next <= gross {
			return gross, nil
		}
		gross = next
	}
}

// ExternalMetaKiB returns the size of the device for a volume's external metadata.
func ExternalMetaKiB(netKiB int64, m MetaLayout) (int64, error) {
	if err := m.checkNet(netKiB); err != nil {
		return 0, err
	}
	m = m.withDefaults()
	return max(m.metaKiB(alignUp(netKiB, int64(m.BitmapBlockKiB))), minExternalKiB), nil
}

func (m MetaLayout) checkNet(netKiB int64) error {
	switch {
	case netKiB < MinNetKiB:
		return sizeError("A volume of %d KiB is too small for DRBD.", netKiB)
	case netKiB > MaxSizeKiB:
		return sizeError("A volume of %d KiB is too large for DRBD.", netKiB)
	}
	return m.check()
}

func sizeError(format string, sizeKiB int64) error {
	return apierror.New(v1.FailInvalidVolumeSize, format, sizeKiB).
		Because("DRBD volumes must have %d to %d KiB, and a device with internal metadata needs at least %d KiB",
			MinNetKiB, MaxSizeKiB, MinGrossKiB).
		Fix("Choose a size in this range.")
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }

func alignUp(n, to int64) int64 { return ceilDiv(n, to) * to }
