package vm

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

//go:embed packages.sh
var packagesScript string

// AddPackages unpacks Debian packages on all VMs, for the few scenarios that need them. Their maintainer
// scripts are not run, so no service is enabled.
func (l *Lab) AddPackages(ctx context.Context, names ...string) error {
	archive, err := l.PackageArchive(ctx, names...)
	if err != nil {
		return err
	}
	return l.Unpack(ctx, archive)
}

// PackageArchive returns the path of a cached tar file with the content of Debian packages and of the
// dependencies that the VMs do not have. VM 1 must be running.
func (l *Lab) PackageArchive(ctx context.Context, names ...string) (string, error) {
	installed := func() ([]byte, error) { return l.Node(1).Get(ctx, "/var/lib/dpkg/status") }
	return l.archiveOf(ctx, l.config.suite(), l.config.sources(), installed, names)
}

// archiveOf packs packages of a release. installed returns the dpkg status of the packages that are left out.
func (l *Lab) archiveOf(
	ctx context.Context, release string, sources []string, installed func() ([]byte, error), names []string,
) (string, error) {
	work := filepath.Join(l.config.CacheDir, "packages-"+release)
	archive := filepath.Join(work, strings.Join(names, "+")+".tar")
	if _, err := os.Stat(archive); err == nil {
		return archive, nil
	}
	status, err := installed()
	err = errors.Join(err, os.MkdirAll(work, 0o755), os.WriteFile(filepath.Join(work, "status"), status, 0o644),
		os.WriteFile(filepath.Join(work, "sources.list"), []byte(strings.Join(sources, "\n")+"\n"), 0o644))
	if err == nil {
		_, err = run(ctx, "sh", append([]string{"-c", packagesScript, "sh", archive, work}, names...)...)
	}
	if err != nil {
		return "", fmt.Errorf("get the packages %v: %w", names, err)
	}
	return archive, nil
}

// Unpack extracts a tar file from the host into the root directory of all VMs.
func (l *Lab) Unpack(ctx context.Context, archive string) error {
	return l.unpackWith(ctx, archive, "tar -C / --keep-directory-symlink -xf /run/unpack.tar; rm /run/unpack.tar")
}

// unpackWith copies a tar file to /run/unpack.tar on all VMs, and runs a script there.
func (l *Lab) unpackWith(ctx context.Context, archive, script string) error {
	return l.Each(ctx, func(ctx context.Context, n *Node) error {
		if err := n.putHostFile(ctx, archive, "/run/unpack.tar", 0o600); err != nil {
			return err
		}
		_, err := n.Shell(ctx, script)
		return err
	})
}

// systemdInit makes systemd PID 1 from the next boot on. The VMs boot into /bin/sh, so it replaces that with
// a script which bind-mounts the real shell over itself, runs the usual setup and executes systemd.
const systemdInit = `
rm -rf /etc/systemd/system/*.wants /lib/systemd/system-generators /lib/systemd/system/{sysinit,sockets,timers,multi-user}.target.wants
cat >/etc/systemd/system/lab.service <<'END'
[Unit]
Wants=systemd-journald.service systemd-udevd.service
[Service]
ExecStartPre=udevadm trigger --action=add --subsystem-match=block
ExecStart=/run/lab/agent
Environment=HOME=/root
Restart=always
[Install]
WantedBy=multi-user.target
END
systemctl --quiet enable lab.service
cat >/bin/sh.new <<'END'
#!/bin/dash
mount --bind /bin/dash /bin/sh
sed '/^while :/,$d; /udev/d' /run/lab/init | sh
exec /lib/systemd/systemd --unit=multi-user.target
END
chmod +x /bin/sh.new; mv /bin/sh.new /bin/sh; sync`

// BootSystemd reboots all VMs with systemd, for scenarios that test unit files.
func (l *Lab) BootSystemd(ctx context.Context) error {
	if err := l.AddPackages(ctx, "systemd"); err != nil {
		return err
	}
	err := l.Each(ctx, func(ctx context.Context, n *Node) error {
		_, err := n.Shell(ctx, systemdInit)
		return err
	})
	if err != nil {
		return err
	}
	l.PowerOffAll()
	return l.PowerOnAll(ctx)
}
