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

// AddPackages unpacks Debian packages that few scenarios need on all machines. Their maintainer
// scripts are not run, so that nothing is enabled.
func (l *Lab) AddPackages(ctx context.Context, names ...string) error {
	archive, err := l.PackageArchive(ctx, names...)
	if err != nil {
		return err
	}
	return l.Unpack(ctx, archive)
}

// PackageArchive returns the path of a cached tar file with the content of Debian packages, and of the
// dependencies that the machines do not have. Machine 1 must be running.
func (l *Lab) PackageArchive(ctx context.Context, names ...string) (string, error) {
	work := filepath.Join(l.config.CacheDir, "packages-"+suite)
	archive := filepath.Join(work, strings.Join(names, "+")+".tar")
	if _, err := os.Stat(archive); err == nil {
		return archive, nil
	}
	status, err := l.Node(1).Get(ctx, "/var/lib/dpkg/status")
	err = errors.Join(err, os.MkdirAll(work, 0o755), os.WriteFile(filepath.Join(work, "status"), status, 0o644),
		os.WriteFile(filepath.Join(work, "sources.list"), []byte(strings.Join(sources(l.config.Mirror), "\n")+"\n"), 0o644))
	if err == nil {
		_, err = run(ctx, "sh", append([]string{"-c", packagesScript, "sh", archive, work}, names...)...)
	}
	if err != nil {
		return "", fmt.Errorf("get the packages %v: %w", names, err)
	}
	return archive, nil
}

// Unpack unpacks a tar file of the host into the root folder of all machines.
func (l *Lab) Unpack(ctx context.Context, archive string) error {
	return l.Each(ctx, func(ctx context.Context, n *Node) error {
		if err := n.putHostFile(ctx, archive, "/run/unpack.tar", 0o600); err != nil {
			return err
		}
		_, err := n.Shell(ctx, "tar -C / --keep-directory-symlink -xf /run/unpack.tar; rm /run/unpack.tar")
		return err
	})
}

// systemdInit makes systemd the first process from the next boot on. The machines boot into /bin/sh: a
// script in its place covers itself with the real shell, sets the machine up as usual, and goes on with systemd.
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

// BootSystemd restarts all machines with systemd, for scenarios about units.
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
