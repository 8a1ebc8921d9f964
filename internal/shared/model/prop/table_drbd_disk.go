package prop

import (
	"errors"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// volumeName returns a constraint for a value of the form RESOURCE/VOLUME.
func volumeName() Constraint {
	r := text()
	r.description = "RESOURCE/VOLUME, such as web/0"
	r.validate = func(value string) error {
		resource, number, _ := strings.Cut(value, "/")
		if _, err := strconv.ParseUint(number, 10, 16); value != "" && (err != nil || !toolopt.IsWord(resource)) {
			return errors.New("it does not name a volume")
		}
		return nil
	}
	return r
}

// drbdDiskTable returns DRBD's per-volume disk options.
func drbdDiskTable() []Property {
	const ns, in = "DrbdOptions/Disk/", ctrl | node | rscDefOrGroup | res | volDefOrGroup | replicaVol
	return []Property{
		{Key: ns + "al-extents", Constraint: drbdNumber(67, 65534, '1'), Default: "1237", in: in,
			Help: "Size of the activity log: the number of 4 MiB extents that can be active at the same time"},
		{Key: ns + "al-updates", Constraint: yesNo(), Default: "yes", in: in,
			Help: "Whether the activity log is updated; without it, a crash requires a full resync"},
		{Key: ns + "block-size", Constraint: drbdNumber(512, 4096, '1'), Default: "512", in: in,
			Help: "Logical block size of the DRBD device"},
		{Key: ns + "disable-write-same", Constraint: yesNo(), Default: "no", in: in,
			Help: "Whether WRITE SAME is disabled even if all backing disks support it"},
		{Key: ns + "discard-granularity", Constraint: drbdNumber(0, 134217728, '1'), Default: "4294967295", in: in,
			Help: "Discard granularity of the DRBD device"},
		{Key: ns + "discard-zeroes-if-aligned", Constraint: yesNo(), Default: "yes", in: in,
			Help: "Whether aligned discards are assumed to zero the data on disks that do not guarantee it"},
		{Key: ns + "disk-barrier", Constraint: yesNo(), Default: "no", in: in,
			Help: "Whether barrier requests are used for write ordering"},
		{Key: ns + "disk-drain", Constraint: yesNo(), Default: "yes", in: in,
			Help: "Whether in-flight writes are drained for write ordering"},
		{Key: ns + "disk-flushes", Constraint: yesNo(), Default: "yes", in: in,
			Help: "Whether cache flushes are used for write ordering"},
		{Key: ns + "disk-timeout", Constraint: drbdNumber(0, 6000, '1'), Default: "0", Unit: "1/10 seconds", in: in,
			Help: "Time after which a pending request marks the backing disk as failed; 0 waits forever"},
		{Key: ns + "diskless", Constraint: yesNo(), Default: "no", in: in,
			Help: "Whether the replica is intentionally diskless"},
		{Key: ns + "max-bio-size", Constraint: drbdNumber(512, 1048576, '1'), Default: "1048576", in: in,
			Help: "Maximum size of a request to the backing disk"},
		{Key: ns + "md-flushes", Constraint: yesNo(), Default: "yes", in: in,
			Help: "Whether metadata writes are followed by a cache flush"},
		{Key: ns + "on-io-error", Constraint: oneOf("pass_on", "call-local-io-error", "detach"), in: in,
			Help: "Policy for I/O errors of the backing disk"},
		{
			Key: ns + "read-balancing",
			Constraint: oneOf("prefer-local", "prefer-remote", "round-robin", "least-pending", "when-congested-remote",
				"32K-striping", "64K-striping", "128K-striping", "256K-striping", "512K-striping", "1M-striping"),
			in:   in,
			Help: "Policy for distributing reads across replicas",
		},
		{Key: ns + "resync-after", Constraint: volumeName(), in: in,
			Help: "Volume whose resync must finish first"},
		{Key: ns + "rs-discard-granularity", Constraint: drbdNumber(0, 1048576, '1'), Default: "0", Unit: "bytes",
			in:   in,
			Help: "Minimum size of a zeroed area that a resync discards instead of writing; 0 always writes"},
	}
}
