package simhost

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

func (z *ZFS) zpool(c hostio.Cmd) hostio.Result {
	if len(c.Argv) < 2 {
		return notModeled(c, "no subcommand")
	}
	sub := hostio.Command(c.Argv[1:]...)
	switch c.Argv[1] {
	case "list":
		return z.listPools(sub)
	case "wait": // space is freed at once
		return ok("")
	case "create":
		return z.createPool(sub)
	case "add":
		return z.addToPool(sub)
	}
	return notModeled(c, "subcommand")
}

func (z *ZFS) listPools(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "H", "p", "P", "L", "v", "o:")
	if bad != nil {
		return *bad
	}
	if !o.has("H") || o.has("v") == (o.values["o"] != "") || len(o.args) == 0 {
		return notModeled(c, "anything but -H with -v or -o FIELDS, and names")
	}
	var res hostio.Result
	for _, name := range o.args {
		p := z.pools[name]
		if p == nil {
			res.ExitCode = 1
			res.Stderr = fmt.Appendf(res.Stderr, "cannot open '%s': no such pool\n", name)
			continue
		}
		if o.has("v") {
			res.Stdout = fmt.Appendf(res.Stdout, "%s\t%d\t-\n", p.name, p.size)
			for _, d := range p.disks {
				res.Stdout = fmt.Appendf(res.Stdout, "\t%s\t-\t-\n", d)
			}
			continue
		}
		used := z.used(name)
		v := map[string]string{"name": name, "size": fmt.Sprint(p.size), "allocated": fmt.Sprint(used),
			"free": fmt.Sprint(max(p.size-used, 0)), "health": p.health, "readonly": "off"}
		var row []string
		for f := range strings.SplitSeq(o.values["o"], ",") {
			value, known := v[f]
			if !known {
				return notModeled(c, "the field "+f)
			}
			row = append(row, value)
		}
		res.Stdout = fmt.Appendf(res.Stdout, "%s\n", strings.Join(row, "\t"))
	}
	return res
}

// createPool models zpool create -O holdfast:KEY=VALUE -m none NAME [LEVEL] DISK..., which rejects disks that
// are not empty.
func (z *ZFS) createPool(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "O:", "m:")
	if bad != nil {
		return *bad
	}
	key, value, isProp := strings.Cut(o.values["O"], "=")
	if len(o.args) < 2 || !isProp {
		return notModeled(c, "a pool without disks or user property")
	}
	name, disks := o.args[0], o.args[1:]
	if !strings.HasPrefix(disks[0], "/") {
		disks = disks[1:]
	}
	if z.pools[name] != nil {
		return fail(1, "cannot create '%s': pool already exists", name)
	}
	for _, p := range disks {
		d := z.m.findDevice(p)
		switch {
		case d == nil:
			return fail(1, "cannot resolve path '%s'", p)
		case d.isOpen():
			return fail(1, "cannot open '%s': Device or resource busy\ncannot create '%s': one or more vdevs refer "+
				"to the same device, or one of\nthe devices is part of an active md or lvm device", p, name)
		case fsType(d) != "":
			return fail(1, "invalid vdev specification\nuse '-f' to override the following errors:\n"+
				"%s contains a filesystem of type '%s'", p, fsType(d))
		}
	}
	if err := z.addPool(name, map[string]string{key: value}, disks); err != nil {
		return fail(1, "cannot create '%s': %v", name, err)
	}
	z.m.noteChange()
	return ok("")
}

func (z *ZFS) addToPool(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c)
	if bad != nil {
		return *bad
	}
	if len(o.args) < 2 || z.pools[o.args[0]] == nil {
		return notModeled(c, "no disks, or a missing pool")
	}
	p := z.pools[o.args[0]]
	for _, path := range o.args[1:] {
		d := z.m.findDevice(path)
		if d == nil || d.isOpen() || fsType(d) != "" {
			return fail(1, "invalid vdev specification")
		}
		d.Content.Set("zfs", p.name)
		p.size += d.SizeBytes
		p.disks = append(p.disks, d.Path)
	}
	z.m.noteChange()
	return ok("")
}
