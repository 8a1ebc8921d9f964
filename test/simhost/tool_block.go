package simhost

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// blockTools returns the tools that inspect block devices, and wipefs.
func blockTools() map[string]Tool {
	return map[string]Tool{"blockdev": blockdev, "blkid": blkid, "lsblk": lsblk, "wipefs": wipefs}
}

func blockdev(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "getsize64", "getss", "flushbufs")
	if bad != nil {
		return *bad
	}
	var res hostio.Result
	for _, p := range o.args {
		d := m.findDevice(p)
		if d == nil {
			return fail(1, "blockdev: cannot open %s: No such file or directory", p)
		}
		if o.has("getsize64") {
			res.Stdout = fmt.Appendf(res.Stdout, "%d\n", d.size())
		}
		if o.has("getss") {
			res.Stdout = fmt.Appendf(res.Stdout, "%d\n", d.SectorBytes)
		}
	}
	return res
}

// fsType returns the signature that blkid and lsblk report for a device.
func fsType(d *Device) string {
	for _, s := range []struct{ key, fsType string }{
		{keyBcache, "bcache"}, {"drbd-md", "drbd"}, {"luks", "crypto_LUKS"}, {"lvm", "LVM2_member"},
		{"zfs", "zfs_member"},
	} {
		if s.key == keyDRBD && isMetadataInMiddle(d.content(), d.size()) {
			continue
		}
		if d.content().Get(s.key) != "" {
			return s.fsType
		}
	}
	return d.content().Get(KeyFSType)
}

// isMetadataInMiddle reports whether a device of sizeBytes has the DRBD metadata of a smaller device. libblkid
// looks for that signature only at the end.
func isMetadataInMiddle(c *Content, sizeBytes int64) bool {
	var md drbdMD
	return json.Unmarshal([]byte(c.Get(keyDRBD)), &md) == nil && md.DeviceBytes < sizeBytes
}

// wipeSignatures removes the signatures that libblkid finds on a device of sizeBytes.
func wipeSignatures(c *Content, sizeBytes int64) {
	for _, key := range []string{keyBcache, "luks", "lvm", "zfs", KeyFSType, KeyFSUUID} {
		c.Set(key, "")
	}
	if !isMetadataInMiddle(c, sizeBytes) {
		c.Set(keyDRBD, "")
	}
}

// blkid models blkid [-p] -o export DEVICE. Exit code 2 means that there is no signature.
func blkid(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "p|probe", "o|output:", "c|cache-file:")
	if bad != nil {
		return *bad
	}
	if len(o.args) != 1 || o.values["output"] != "export" {
		return notModeled(c, "anything but -o export DEVICE")
	}
	d := m.findDevice(o.args[0])
	if d == nil || fsType(d) == "" {
		return hostio.Result{ExitCode: 2}
	}
	return ok("DEVNAME=%s\nUUID=%s\nTYPE=%s\n", d.Path, d.content().Get(KeyFSUUID), fsType(d))
}

func wipefs(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "a|all", "f|force", "q|quiet")
	if bad != nil {
		return *bad
	}
	if !o.has("all") || len(o.args) != 1 {
		return notModeled(c, "anything but --all DEVICE")
	}
	d := m.findDevice(o.args[0])
	switch {
	case d == nil:
		return fail(1, "wipefs: error: %s: probing initialization failed: No such file or directory", o.args[0])
	case d.isOpen() && !o.has("force"):
		return fail(1, "wipefs: error: %s: probing initialization failed: Device or resource busy", o.args[0])
	}
	if fsType(d) != "" {
		if err := d.writeAsUser(func() { wipeSignatures(d.content(), d.size()) }); err != nil {
			return fail(1, "wipefs: error: %v", err)
		}
		m.noteChange()
	}
	return ok("")
}

// lsblk models lsblk --json --bytes --list --output COLUMNS [DEVICE...], which prints a flat list. Without
// --list, the real output is the same as long as no device has children.
func lsblk(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "J|json", "b|bytes", "l|list", "d|nodeps", "p|paths", "a|all", "o|output:")
	if bad != nil {
		return *bad
	}
	if !o.has("json") || !o.has("bytes") || o.values["output"] == "" {
		return notModeled(c, "anything but --json --bytes --output")
	}
	devices := m.deviceList()
	if len(o.args) > 0 {
		devices = devices[:0]
		for _, p := range o.args {
			d := m.findDevice(p)
			if d == nil {
				return fail(32, "lsblk: %s: not a block device", p)
			}
			devices = append(devices, d)
		}
	}
	rows := []map[string]any{}
	for _, d := range devices {
		row, known := m.lsblkRow(d, strings.Split(strings.ToLower(o.values["output"]), ","))
		if !known {
			return notModeled(c, "an unknown column")
		}
		rows = append(rows, row)
	}
	data, err := json.MarshalIndent(map[string]any{"blockdevices": rows}, "", "   ")
	if err != nil {
		return fail(1, "lsblk: %v", err)
	}
	return ok("%s\n", data)
}

func (m *Machine) lsblkRow(d *Device, cols []string) (map[string]any, bool) {
	orNull := func(s string) any {
		if s == "" {
			return nil
		}
		return s
	}
	parent := ""
	if len(d.Parents) > 0 {
		if p := m.findDevice(d.Parents[0]); p != nil {
			parent = p.kname()
		}
	}
	all := map[string]any{"name": strings.TrimPrefix(strings.TrimPrefix(d.Path, "/dev/mapper/"), "/dev/"),
		"kname": d.kname(), "path": d.Path, "size": d.size(), "type": d.Type, "serial": orNull(d.Serial),
		"model": orNull(d.Model), "fstype": orNull(fsType(d)), "uuid": orNull(d.content().Get(KeyFSUUID)),
		"mountpoint": orNull(m.mounts[d.Path]), "mountpoints": []any{orNull(m.mounts[d.Path])},
		"rota": d.Rotational, "ro": d.ReadOnly, "log-sec": d.SectorBytes, "pkname": orNull(parent),
		"wwn": nil, "pttype": orNull(d.content().Get(KeyPartitionTable)), "maj:min": nil}
	row := map[string]any{}
	for _, c := range cols {
		v, known := all[c]
		if !known {
			return nil, false
		}
		row[c] = v
	}
	return row, true
}
