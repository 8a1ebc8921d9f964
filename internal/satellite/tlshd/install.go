package tlshd

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	// unit runs Holdfast's daemon, and stops distributionUnit.
	unit             = "holdfast-tlshd.service"
	distributionUnit = "tlshd.service"
	// A daemon that has just been started is given startPolls times pollInterval to listen.
	pollInterval = 200 * time.Millisecond
	startPolls   = 20
)

// Install writes the certificates, starts the daemon if necessary, and reports whether handshakes can work.
func (i *Installer) Install(ctx context.Context, want link.NodeTLS) link.NodeTLSReport {
	defer i.lock()()
	// Ours keeps running until the other one is started, and must learn of new and revoked nodes until then.
	if d, err := i.probe(); (err != nil || !d.IsOursRunning) && i.isConfiguredByAdministrator(ctx) {
		return i.yield(ctx)
	}
	isStarting, err := i.writeFiles(ctx, want)
	if errors.Is(err, errNoCertificate) {
		return problem(err.Error(), "Give the node a host name that no other node has, of at most 63 letters, "+
			"digits, dots and hyphens, and run 'node reconnect'.")
	} else if err != nil {
		return problem(err.Error(), "Repair the satellite's state directory. A key that you remove is replaced "+
			"after 'node reconnect'.")
	}
	d, err := i.probe()
	if err == nil && !d.IsOursRunning && i.exists(ctx, "/run/systemd/system") {
		if report, isFinal := i.startUnit(ctx, d); isFinal {
			return report
		}
		isStarting = true
	}
	for n := 0; isStarting && n < startPolls && ctx.Err() == nil; n++ {
		if d, err = i.probe(); err != nil || d.Listening > 0 {
			break
		}
		time.Sleep(pollInterval)
	}
	return i.assess(ctx, d, err)
}

func problem(cause, correction string) link.NodeTLSReport {
	return link.NodeTLSReport{Problem: cause, Correction: correction}
}

func (i *Installer) assess(ctx context.Context, d Daemons, probeErr error) link.NodeTLSReport {
	switch {
	case probeErr != nil:
		return problem("it is unknown whether tlshd is running: "+probeErr.Error(),
			"Load the kernel module netlink_diag.")
	case d.Listening == 0:
		return problem("tlshd is not running", "See 'systemctl status "+unit+"'. Without systemd, run "+
			"'holdfast-satellite "+Command+"'; on Kubernetes, set internalTLS.tlsHandshakeDaemon.")
	case d.Listening > 1:
		return problem("several instances of tlshd compete for the handshakes", "Stop all but one.")
	case !i.loadModule(ctx):
		return problem("the kernel module tls cannot be loaded", "Install a kernel that has it.")
	}
	return link.NodeTLSReport{External: !d.IsOursRunning, Foreign: !d.IsOursRunning && !d.HasOwnCertificates}
}

// configOptionPattern matches the option that names a configuration file.
var configOptionPattern = regexp.MustCompile(` (-[a-z]*c|--config)`)

// startUnit starts Holdfast's unit. Installing ktls-utils starts the distribution's unit without any certificate, so
// that one is replaced unless there is a sign that it is in use. isFinal is set if nothing has been started.
func (i *Installer) startUnit(ctx context.Context, d Daemons) (report link.NodeTLSReport, isFinal bool) {
	shown, _ := i.host.Run(ctx, hostio.Command("systemctl", "show", "--property=ExecStart", distributionUnit))
	isOtherDaemon := d.Listening > 0 && !i.succeeds(ctx, "systemctl", "is-active", "--quiet", distributionUnit)
	if isOtherDaemon || configOptionPattern.Match(shown.Stdout) {
		return i.yield(ctx), true
	}
	if user := i.otherUser(ctx); user != "" {
		return problem(user+" need the system's tlshd, which has no certificate for DRBD",
			"Configure your own certificates in /etc/tlshd.conf on all nodes."), true
	}
	if _, err := hostio.RunChecked(ctx, i.host, hostio.Command("systemctl", "enable", "--now", unit)); err != nil {
		return problem("tlshd cannot be started: "+err.Error(), "See 'systemctl status "+unit+"'."), true
	}
	// An upgrade of its package would start it again. It need not exist.
	i.succeeds(ctx, "systemctl", "disable", distributionUnit)
	return report, false
}

// otherUser names what else needs handshakes on this host, or returns "". Holdfast's daemon serves only DRBD.
func (i *Installer) otherUser(ctx context.Context) string {
	for _, sign := range []struct{ user, files, pattern string }{
		{"NFS mounts", "/proc/mounts", `xprtsec=m?tls`},
		{"NVMe connections", "/sys/class/nvme/*/tls_key", `[1-9a-f]`},
		{"NVMe targets", "/sys/kernel/config/nvmet/ports/*/addr_tsas", `tls`},
	} {
		paths, _ := i.host.Glob(ctx, sign.files)
		for _, path := range paths {
			if text, _ := i.host.ReadFile(ctx, path); regexp.MustCompile(sign.pattern).Match(text) {
				return sign.user
			}
		}
	}
	return ""
}

// yield leaves the handshakes to the administrator's daemon.
func (i *Installer) yield(ctx context.Context) link.NodeTLSReport {
	d, err := i.probe()
	if path := filepath.Join(i.dir, certificateFile); err == nil && !d.IsOursRunning && i.exists(ctx, path) {
		if err := i.host.Remove(ctx, path); err != nil {
			return problem(err.Error(), "Repair the satellite's state directory.")
		}
	}
	if err == nil && d.Listening == 0 {
		return link.NodeTLSReport{External: true, Problem: "the tlshd that you have configured is not running",
			Correction: "Start it, for example with 'systemctl enable --now " + distributionUnit + "'."}
	}
	return i.assess(ctx, d, err)
}

// settingPattern matches the settings that the configuration file of the package does not have.
var settingPattern = regexp.MustCompile(`(?m)^\s*(x509\.[a-z_]+|keyrings)\s*=`)

func (i *Installer) isConfiguredByAdministrator(ctx context.Context) bool {
	for _, path := range []string{"/etc/tlshd.conf", "/etc/tlshd/config"} {
		if text, err := i.host.ReadFile(ctx, path); err == nil && settingPattern.Match(text) {
			return true
		}
	}
	return false
}

func (i *Installer) loadModule(ctx context.Context) (isLoaded bool) {
	_, err := i.host.ReadFile(ctx, "/proc/net/tls_stat")
	return err == nil || i.succeeds(ctx, "modprobe", "tls")
}

func (i *Installer) exists(ctx context.Context, path string) bool {
	found, _ := i.host.Glob(ctx, path)
	return len(found) > 0
}

func (i *Installer) succeeds(ctx context.Context, argv ...string) bool {
	_, err := hostio.RunChecked(ctx, i.host, hostio.Command(argv...))
	return err == nil
}
