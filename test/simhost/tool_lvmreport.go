package simhost

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// lvmArgs parses the arguments of an LVM command, including those common to all commands. It rejects a
// command that would scan DRBD devices.
func lvmArgs(c hostio.Cmd, spec ...string) (options, *hostio.Result) {
	o, bad := parseArgs(c, append(spec, "config:", "qq", "y|yes")...)
	if bad == nil && !strings.Contains(o.values["config"], `r|^/dev/drbd.*|`) {
		r := notModeled(c, "a command without a filter that rejects /dev/drbd*")
		bad = &r
	}
	return o, bad
}

func (l *LVM) version(c hostio.Cmd) hostio.Result {
	if len(c.Argv) != 2 || c.Argv[1] != "version" {
		return notModeled(c, "anything but version")
	}
	return ok("  LVM version:     2.03.16(2) (2022-05-18)\n  Library version: 1.02.185 (2022-05-18)\n" +
		"  Driver version:  4.47.0\n")
}

// report runs a report command for the named volume groups. rows returns the rows of one group as maps from
// field to value.
func (l *LVM) report(c hostio.Cmd, kind string, rows func(g *volGroup) []map[string]string) hostio.Result {
	o, bad := lvmArgs(c, "reportformat:", "units:", "nosuffix", "o|options:", "sort:", "select:")
	if bad != nil {
		return *bad
	}
	unitsValid := kind == "pv" || (o.values["units"] == "b" && o.has("nosuffix"))
	if o.values["reportformat"] != "json" || o.values["options"] == "" || !unitsValid {
		return notModeled(c, "anything but JSON with --units b --nosuffix")
	}
	names := o.args
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(l.vgs))
	}
	var res hostio.Result
	var lines []string
	for _, n := range names {
		g := l.vgs[n]
		if g == nil {
			res.ExitCode = 5
			res.Stderr = fmt.Appendf(res.Stderr, "  Volume group %q not found\n  Cannot process volume group %s\n",
				n, n)
			continue
		}
		for _, row := range rows(g) {
			var cols []string
			for f := range strings.SplitSeq(o.values["options"], ",") {
				value, known := row[f]
				if !known {
					return notModeled(c, "the field "+f)
				}
				data, _ := json.Marshal(value)
				cols = append(cols, fmt.Sprintf("%q:%s", f, data))
			}
			lines = append(lines, "{"+strings.Join(cols, ", ")+"}")
		}
	}
	res.Stdout = fmt.Appendf(nil,
		"  {\n      \"report\": [\n          {\n              %q: [\n%s\n              ]\n          }\n      ]\n  }\n",
		kind, strings.Join(lines, ",\n"))
	return res
}

func (l *LVM) lvsTool(c hostio.Cmd) hostio.Result {
	return l.report(c, "lv", func(g *volGroup) (rows []map[string]string) {
		for _, v := range g.sortedLVs() {
			rows = append(rows, v.row())
		}
		return rows
	})
}

// reportedSize returns lv_size. For a thick snapshot, that is the size of its copy-on-write area.
func (v *logVol) reportedSize() string {
	if !v.isThickSnapshot() {
		return fmt.Sprint(v.size)
	}
	var extents int64
	for _, n := range v.alloc {
		extents += n
	}
	return fmt.Sprint(extents * extentBytes)
}

func (v *logVol) row() map[string]string {
	r := map[string]string{"lv_name": v.name, "vg_name": v.vg.name, "lv_size": v.reportedSize(), "segtype": v.segType,
		"pool_lv": "", "origin": v.origin, "data_percent": v.dataPercent(), "metadata_percent": "",
		"lv_health_status": v.health,
		"lv_check_needed":  "unknown", "chunk_size": "0", "lv_active": "", "lv_device_open": "", "lv_suspended": "",
		"lv_path": "/dev/" + v.vg.name + "/" + v.name, "lv_role": "public", "lv_tags": strings.Join(v.tags, ",")}
	kind, state, open, target := "-", "-", "-", "-"
	if v.pool != nil {
		kind, target, r["pool_lv"] = "V", "t", v.pool.name
	}
	if v.isThickSnapshot() {
		kind, target, r["lv_role"] = "s", "s", "public,snapshot,thicksnapshot"
	}
	if v.isThickOrigin() {
		kind, target, r["lv_role"] = "o", "s", "public,origin,thickorigin"
	}
	if v.segType == "thin-pool" {
		kind, target = "t", "t"
		r["chunk_size"], r["lv_check_needed"], r["lv_path"], r["lv_role"] = "65536", "", "", "private"
		if v.active {
			r["metadata_percent"] = "10.00"
		}
	}
	if v.active {
		state, r["lv_active"] = "a", "active"
	}
	if v.isOpen() {
		open, r["lv_device_open"] = "o", "open"
	}
	health := map[string]string{
		"":                   "-",
		"failed":             "F",
		"out_of_data":        "D",
		"metadata_read_only": "M",
		"partial":            "p",
	}[v.health]
	zeroing := "-"
	if target == "t" {
		zeroing = "z" // LVM's default, and simulated chunks never hold old data
	}
	r["lv_attr"] = kind + "wi-" + state + open + target + zeroing + health + "-"
	return r
}

func (l *LVM) vgsTool(c hostio.Cmd) hostio.Result {
	return l.report(c, "vg", func(g *volGroup) (rows []map[string]string) {
		var total int64
		for _, p := range g.pvs {
			total += p.totalExtents
		}
		attr, missing := "wz--n-", "0"
		if g.shared {
			attr = "wz--ns"
		}
		if g.pvMissing {
			attr, missing = "wz-pn-", "1"
		}
		for _, p := range g.pvs {
			rows = append(rows, map[string]string{"vg_name": g.name, "vg_uuid": "", "vg_attr": attr,
				"vg_size": fmt.Sprint(total * extentBytes),
				"vg_free": fmt.Sprint(g.freeExtents() * extentBytes), "vg_extent_size": fmt.Sprint(extentBytes),
				"vg_missing_pv_count": missing,
				"vg_tags":             strings.Join(g.tags, ","), "pv_name": p.path,
				"pv_used":    fmt.Sprint(p.usedExtents * extentBytes),
				"pv_missing": ""})
		}
		return rows
	})
}

func (l *LVM) pvsTool(c hostio.Cmd) hostio.Result {
	return l.report(c, "pv", func(g *volGroup) (rows []map[string]string) {
		for _, p := range g.pvs {
			rows = append(rows, map[string]string{"pv_name": p.path, "vg_name": g.name})
		}
		return rows
	})
}
