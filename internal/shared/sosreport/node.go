package sosreport

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/redact"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	// maxFileBytes is the maximum number of bytes collected from one file or command output. The end is kept.
	maxFileBytes = 4 << 20
	// commandTimeout is how long a command may make no progress.
	commandTimeout = 20 * time.Second
)

// command is a command whose output is stored in the report under name.
type command struct {
	name string
	argv []string
}

// commands returns the commands that show the state of a node. They are all read-only.
func commands(since time.Time) []command {
	from := "--since=@" + strconv.FormatInt(since.Unix(), 10)
	journal := func(name string, args ...string) command {
		return command{name, append([]string{"journalctl", "--no-pager", "-n", "20000", from}, args...)}
	}
	tail := func(name, file string) command {
		return command{name, []string{"tail", "-c", strconv.Itoa(maxFileBytes), file}}
	}
	return []command{
		journal("journalctl", "-u", "holdfast-satellite", "-u", "holdfast-controller", "-u", "linstor-satellite", "-u",
			"linstor-controller"),
		journal("journalctl-kernel-log", "-k"),
		journal("journalctl-drbd-reactor", "-u", "drbd-reactor"),
		tail("log-syslog", "/var/log/syslog"), tail("log-kern.log", "/var/log/kern.log"),
		tail("log-messages", "/var/log/messages"),
		{"dmesg", []string{"dmesg"}}, {"uptime", []string{"uptime"}}, {"ip-a", []string{"ip", "address"}},
		{"drbd-status", []string{"drbdsetup", "status", "--verbose", "--statistics"}},
		{"drbd-events2", []string{"drbdsetup", "events2", "--now", "--timestamps"}},
		{"drbdadm-version", []string{"drbdadm", "--version"}}, {"modinfo", []string{"modinfo", "drbd"}},
		{"lsblk", []string{"lsblk"}}, {"lsblk.json", []string{"lsblk", "--json", "--output-all"}},
		{"lvs", []string{"lvs", "-a", "-o", "+devices"}}, {"vgs", []string{"vgs"}}, {"pvs", []string{"pvs"}},
		{"zfs-list", []string{"zfs", "list", "-t", "all"}}, {"zpool-list", []string{"zpool", "list"}},
		{"zpool-status", []string{"zpool", "status"}},
		{"drbd-reactorctl-status", []string{"drbd-reactorctl", "status"}},
	}
}

// files maps the patterns of the files to collect to their directory in the report.
func files() map[string]string {
	return map[string]string{
		"/proc/drbd": "", "/proc/sys/kernel/tainted": "proc-sys-kernel", "/etc/lvm/lvm.conf": "", "/etc/os-release": "",
		"/etc/linstor/linstor_satellite.toml": "", "/etc/drbd-reactor.toml": "",
		"/etc/drbd-reactor.d/*": "drbd-reactor.d",
		"/etc/drbd.d/*":         "drbd.d", "/var/lib/linstor.d/*.res": "res",
	}
}

// CollectNode collects the logs, configuration and state of a node. If a command or a file cannot be read,
// the error is stored under the same name with the suffix ".io_exc".
func CollectNode(ctx context.Context, h hostio.Host, since time.Time) []link.CollectedFile {
	var out []link.CollectedFile
	add := func(name string, data []byte) {
		if len(data) > 0 {
			out = append(out, link.CollectedFile{Name: name, Data: redact.Text(data[max(0, len(data)-maxFileBytes):])})
		}
	}
	for _, c := range commands(since) {
		if ctx.Err() != nil {
			break
		}
		r, err := h.Run(ctx, hostio.Cmd{Argv: c.argv, Timeout: commandTimeout})
		if err != nil {
			add(c.name+".io_exc", []byte(err.Error()+"\n"))
			continue
		}
		add(c.name, r.Stdout)
		add(c.name+".err", r.Stderr)
	}
	for pattern, dir := range files() {
		found, err := h.Glob(ctx, pattern)
		if err != nil {
			add(path.Join(dir, path.Base(pattern)+".io_exc"), []byte(err.Error()+"\n"))
		}
		for _, file := range found {
			name := path.Join(dir, path.Base(file))
			data, err := h.ReadFile(ctx, file)
			switch {
			case errors.Is(err, fs.ErrNotExist): // the file is optional
			case err != nil:
				add(name+".io_exc", []byte(err.Error()+"\n"))
			default:
				add(name, data)
			}
		}
	}
	return out
}
