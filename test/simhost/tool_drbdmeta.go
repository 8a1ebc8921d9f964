package simhost

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// drbdmeta models the tool that reads and writes metadata on devices.
func (d *DRBD) drbdmeta(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "force", "node-id:", "al-stripes:",
		"bitmap-block-size:", "al-stripe-size-kB:", "peer-max-bio-size:")
	if bad != nil {
		bad.ExitCode = 20
		return *bad
	}
	if len(o.args) < 5 || o.args[1] != "v09" || !slices.Contains([]string{"internal", "flex-external"}, o.args[3]) {
		return notModeled(c, "anything but MINOR v09 DEVICE internal|flex-external COMMAND")
	}
	dev := d.m.findDevice(o.args[2])
	if dev == nil {
		return fail(20, "open(%s) failed: No such file or directory", o.args[2])
	}
	md, internal, command := readMD(dev), o.args[3] == "internal", o.args[4]
	if internal && !d.findsMetadata(o.args[0], dev, md) {
		md = nil
	}
	id, err := strconv.Atoi(o.values["node-id"])
	validID := err == nil && id >= 0 && id <= 31
	if needsNodeID := strings.HasSuffix(command, "-gi") || command == "forget-peer"; needsNodeID && !validID {
		return fail(10, "The %s command requires the --node-id option", command)
	}
	readOnly := map[string]bool{"dump-md": true, "get-gi": true, "show-gi": true}[command]
	switch v := d.volumeByMinor(o.args[0]); {
	case v != nil && v.md != nil && !readOnly:
		return fail(20, "Device '%s' is configured!", o.args[0])
	case dev.isOpen() && !readOnly:
		return fail(20, "open(%s) failed: Device or resource busy", o.args[2])
	case command == "create-md":
		return d.createMD(c, o, dev, md, internal)
	case command == "restore-md":
		return d.restoreMD(c, o, dev)
	case md == nil:
		return fail(1, "No valid meta data found")
	}
	switch command {
	case "dump-md":
		return d.dumpMD(c, dev, md, internal)
	case "get-gi", "show-gi":
		return ok("%s\n", md.giLine(id, false))
	case "set-gi":
		return d.setGI(c, o, dev, md, id)
	case "wipe-md":
		dev.content().Set(keyDRBD, "")
		d.m.noteChange()
		return ok("Wiping meta data...\nDRBD meta data block successfully wiped out.\n")
	case "check-resize":
		if !internal || md.DeviceBytes == dev.size() {
			return ok("")
		}
		md.moveTo(dev.size())
		clear(md.Dirty) // the real tool misplaces them
		d.recordSize(o.args[0], dev)
	case "apply-al":
		md.Unclean = false
	case "outdate":
		md.UpToDate = false
	case "invalidate":
		md.invalidateAllNodeIDs()
	case "forget-peer":
		md.forget(id)
	default:
		return notModeled(c, "the command")
	}
	if writeMD(dev, md) {
		d.m.noteChange()
	}
	return ok("")
}

// sizeRecordPath returns the file in which the DRBD tools remember the last device size of a minor. The file
// outlives the volume.
func sizeRecordPath(minor string) string { return "/var/lib/drbd/drbd-minor-" + minor + ".lkbd" }

// recordSize remembers the size of a minor's backing device. Like the real tools, it ignores a full disk.
func (d *DRBD) recordSize(minor string, dev *Device) {
	_ = d.m.writeFile(hostio.File{Path: sizeRecordPath(minor), Data: fmt.Appendf(nil, "%d\n", dev.size())})
}

// findsMetadata reports whether drbdmeta finds internal metadata. It looks at the end of the device, and at the
// end of the size that was recorded for the minor.
func (d *DRBD) findsMetadata(minor string, dev *Device, md *drbdMD) bool {
	if md == nil || md.DeviceBytes > dev.size() {
		return false
	}
	recorded, _ := d.m.readFile(sizeRecordPath(minor))
	return md.DeviceBytes == dev.size() || string(recorded) == fmt.Sprintf("%d\n", md.DeviceBytes)
}

func (d *DRBD) dumpMD(c hostio.Cmd, dev *Device, md *drbdMD, internal bool) hostio.Result {
	res := hostio.Result{Stdout: []byte(md.dump(strings.Join(c.Argv, " "), dev, internal))}
	if md.Unclean {
		res.Stderr = []byte("Found meta data is \"unclean\", please apply-al first\n")
	}
	if dev.isOpen() {
		res.Stdout = fmt.Appendf(res.Stdout, "# Output might be stale, since minor %s is attached\n", c.Argv[1])
	}
	return res
}

// newMD returns unused metadata with the default layout.
func newMD(dev *Device) *drbdMD {
	return &drbdMD{
		NodeID:        -1,
		ALStripes:     1,
		ALStripeKiB:   32,
		BlockBytes:    4096,
		Current:       drbdJustCreated,
		DeviceBytes:   dev.size(),
		Bitmap:        map[int]uint64{},
		Slots:         map[int]int{},
		Dirty:         map[int]map[string]bool{},
		NeedsFullSync: map[int]bool{},
		SeenDiskful:   map[int]bool{},
		KnownNodes:    map[int]bool{},
		Flagged:       map[int]bool{},
	}
}

func (d *DRBD) createMD(c hostio.Cmd, o options, dev *Device, old *drbdMD, internal bool) hostio.Result {
	md := newMD(dev)
	for name, to := range map[string]*int{"al-stripes": &md.ALStripes, "al-stripe-size-kB": &md.ALStripeKiB} {
		if v, given := o.values[name]; given {
			*to, _ = strconv.Atoi(v)
		}
	}
	if v, given := o.values["bitmap-block-size"]; given {
		md.BlockBytes, _ = strconv.ParseInt(v, 10, 64)
	}
	if len(o.args) != 6 {
		return notModeled(c, "create-md without the number of peers")
	}
	md.MaxPeers, _ = strconv.Atoi(o.args[5])
	validPeers := md.MaxPeers >= 1 && md.MaxPeers <= 31
	// A copy to a device of another size keeps the signature of the old metadata, which is no file system.
	isOnlyOldMetadata := fsType(dev) == "drbd" && dev.content().Get(KeyFSType) == ""
	hasOtherSignature := old == nil && fsType(dev) != "" && !isOnlyOldMetadata
	switch {
	case !validPeers || md.ALStripes < 1 || md.ALStripeKiB < 4:
		return fail(20, "invalid layout of the meta data")
	case internal && md.netKiB(dev.size(), true) < 4:
		return fail(20, "Device size too small for internal meta data")
	case old != nil && !o.has("force"):
		return fail(1, "Do you really want to overwrite the existing meta-data?\nOperation canceled.")
	case internal && hasOtherSignature && !fileSystemFits(dev, md.netKiB(dev.size(), true)*1024):
		return fail(40, "Found %s filesystem\n\nDevice size would be truncated, which\n"+
			"would corrupt data and result in\n"+
			"'access beyond end of device' errors.\nOperation refused.\n", fsType(dev))
	}
	writeMD(dev, md)
	d.recordSize(o.args[0], dev)
	d.m.noteChange()
	return ok("initializing activity log\nWriting meta data...\nNew drbd meta data block successfully created.\n")
}

// setGI applies colon-separated UUIDs and flags. Empty fields are left unchanged.
func (d *DRBD) setGI(c hostio.Cmd, o options, dev *Device, md *drbdMD, id int) hostio.Result {
	if len(o.args) != 6 {
		return notModeled(c, "set-gi without identifiers")
	}
	before := md.giLine(id, false)
	words := strings.Split(o.args[5], ":")
	history := slices.Concat(md.History, []uint64{0, 0})
	for i, w := range words {
		if w == "" {
			continue
		}
		u, err := strconv.ParseUint(w, 16, 64)
		switch {
		case err != nil || (i >= 4 && u > 1):
			return fail(10, "parse error in the argument of set-gi")
		case i == 0:
			md.Current = u
		case i == 1:
			md.Bitmap[id] = u
		case i < 4:
			history[i-2] = u // set-gi overwrites the first two entries, also with zero
		case i == 4:
			md.Consistent = u == 1
		case i == 5:
			md.UpToDate = u == 1
		case i == 11:
			md.Flagged[id] = u == 1
		case i == 14:
			md.NeedsFullSync[id] = u == 1
		default:
			return notModeled(c, "set-gi with flags other than consistent, up-to-date, connected and full-sync")
		}
	}
	md.History = slices.DeleteFunc(history, func(u uint64) bool { return u == 0 })
	if !o.has("force") {
		return fail(1, "Write new GI to disk?\nOperation canceled.")
	}
	md.Consistent = md.Consistent || md.UpToDate
	md.Dirty = maps.Clone(md.Dirty)
	if writeMD(dev, md) {
		d.m.noteChange()
	}
	return ok("previously %s\nset GI to  %s\n", before, md.giLine(id, false))
}
