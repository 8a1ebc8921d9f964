// Package nodecheck checks whether a host is ready to be a storage node, and says how to fix it if not.
//
// Invariant: it changes nothing on the host, and it needs neither a controller nor a running satellite.
package nodecheck

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Options describes the intended use of the host.
type Options struct {
	// Ports lists the TCP ports on which Holdfast's daemons will listen.
	Ports []int
	// Devices lists the disks for a new LVM thin pool. It may be empty.
	Devices []string
}

type checker struct {
	host         hostio.Host
	distribution hostcheck.Distribution
	report       hostcheck.Report
}

// Run runs all checks. It must run as root, because other users cannot see what is on a disk.
func Run(ctx context.Context, h hostio.Host, o Options) hostcheck.Report {
	c := &checker{host: h}
	c.distribution = hostcheck.ParseOSRelease(c.read(ctx, "/etc/os-release"))
	c.report.Family = c.distribution.Family
	c.checkDistribution()
	c.checkModule(ctx)
	c.checkSecureBoot(ctx)
	c.checkTools(ctx)
	c.checkPorts(ctx, o.Ports)
	c.checkFirewall(ctx, o.Ports)
	c.checkClock(ctx)
	c.checkLVMFilter(ctx)
	c.checkMultipath(ctx)
	if len(o.Devices) > 0 {
		c.checkDevices(ctx, o.Devices)
	}
	return c.report
}

func (c *checker) add(name string, status hostcheck.Status, message, fix string) {
	c.report.Results = append(c.report.Results,
		hostcheck.Result{Name: name, Status: status, Message: message, Fix: fix})
}

func (c *checker) pass(name, message string) { c.add(name, hostcheck.OK, message, "") }

// read returns the contents of a file, or "" if it cannot be read.
func (c *checker) read(ctx context.Context, path string) string {
	data, _ := c.host.ReadFile(ctx, path)
	return strings.TrimSpace(string(data))
}

// output returns the standard output of a command. A non-zero exit code is an error.
func (c *checker) output(ctx context.Context, argv ...string) (string, error) {
	r, err := hostio.RunChecked(ctx, c.host, hostio.Command(argv...))
	return strings.TrimSpace(string(r.Stdout)), err
}

func (c *checker) checkDistribution() {
	if c.distribution.Family != "" {
		c.pass("distribution", c.distribution.Name)
		return
	}
	c.add("distribution", hostcheck.Warning, "There are no Holdfast packages for "+c.distribution.Name+".",
		"Use Debian, Ubuntu, RHEL, SUSE or a derivative, or install the binaries from the archive manually.")
}

// checkTools checks the commands that a replicated volume in an LVM thin pool needs.
func (c *checker) checkTools(ctx context.Context) {
	for _, t := range []struct{ command, flag, debianPackage string }{
		{"drbdadm", "--version", "drbd-utils"},
		{"lvm", "version", "lvm2"},
		{"thin_check", "--version", "thin-provisioning-tools"},
		{"udevadm", "--version", "udev"},
	} {
		_, err := c.host.Run(ctx, hostio.Command(t.command, t.flag))
		switch {
		case hostio.IsNotInstalled(err):
			c.missingTool(t.command, c.distribution.Family.PackageName(t.debianPackage))
		case err != nil:
			c.add(t.command, hostcheck.Failed, err.Error(), fmt.Sprintf("Make '%s %s' work.", t.command, t.flag))
		default:
			c.pass(t.command, "installed")
		}
	}
}

func (c *checker) missingTool(command, pkg string) {
	fix := "Install the package " + pkg + "."
	if install := c.distribution.Family.InstallCommand(); install != "" {
		fix = install + " " + pkg
	}
	c.report.Results = append(c.report.Results, hostcheck.Result{
		Name: command, Status: hostcheck.Failed, Message: command + " is not installed.", Fix: fix, Package: pkg,
	})
}
