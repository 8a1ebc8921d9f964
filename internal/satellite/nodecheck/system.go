package nodecheck

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// sampleDevice is the kernel name of a DRBD device, against which filters are evaluated.
const sampleDevice = "drbd1000"

var (
	processName = regexp.MustCompile(`users:\(\("([^"]*)"`)
	// lvmFilterRule matches a rule such as "r|^/dev/drbd|". The delimiter can be any character.
	lvmFilterRule = regexp.MustCompile(`"([ar]).([^"]*)."`)
	// multipathBlacklist matches the blacklist section up to its closing brace, which is not indented.
	multipathBlacklist = regexp.MustCompile(`(?ms)^blacklist \{.*?^\}`)
	multipathDevnode   = regexp.MustCompile(`devnode "(!?)([^"]*)"`)
)

// checkPorts checks that each port is free or used by Holdfast.
func (c *checker) checkPorts(ctx context.Context, ports []int) {
	for _, port := range ports {
		check := "port " + strconv.Itoa(port)
		out, err := c.output(ctx, "ss", "-Hltnp", fmt.Sprintf("sport = :%d", port))
		owner := "another process"
		if m := processName.FindStringSubmatch(out); m != nil {
			owner = m[1]
		}
		switch {
		case err != nil:
			c.add(check, hostcheck.Warning, "Cannot determine whether it is free: "+err.Error(),
				"Install the package that provides 'ss' (iproute2 or iproute).")
		case out == "":
			c.pass(check, "free")
		case strings.HasPrefix(owner, "holdfast-"):
			c.pass(check, hostcheck.UsedByHoldfast)
		default:
			c.add(check, hostcheck.Failed, "It is used by "+owner+".",
				"Stop that process. If it is LINSTOR, migrate the cluster with 'holdfast adopt'.")
		}
	}
}

// checkFirewall warns of an active firewall. Its rules are not evaluated.
func (c *checker) checkFirewall(ctx context.Context, ports []int) {
	replication := name.DefaultPorts()[0]
	firewalld := fmt.Sprintf("firewall-cmd --permanent --add-port=%d-%d/tcp", replication.Min, replication.Max)
	ufw := fmt.Sprintf("ufw allow proto tcp from SUBNET to any port %d:%d", replication.Min, replication.Max)
	for _, port := range ports {
		firewalld += fmt.Sprintf(" --add-port=%d/tcp", port)
		ufw += fmt.Sprintf(",%d", port)
	}
	const message = " is active, and may block the other nodes."
	if _, err := c.output(ctx, "firewall-cmd", "--state"); err == nil {
		c.add("firewall", hostcheck.Warning, "firewalld"+message, firewalld+"\nfirewall-cmd --reload")
		return
	}
	if out, _ := c.output(ctx, "ufw", "status"); strings.HasPrefix(out, "Status: active") {
		c.add("firewall", hostcheck.Warning, "ufw"+message, ufw)
		return
	}
	c.pass("firewall", "neither firewalld nor ufw is active")
}

func (c *checker) checkClock(ctx context.Context) {
	fix := "Enable a time service such as chrony."
	if install := c.distribution.Family.InstallCommand(); install != "" {
		fix = install + " chrony && timedatectl set-ntp true"
	}
	switch out, err := c.output(ctx, "timedatectl", "show", "--property=NTPSynchronized", "--value"); {
	case err != nil:
		c.add("clock", hostcheck.Warning, "Cannot determine whether it is synchronized: "+err.Error(), fix)
	case out != "yes":
		c.add("clock", hostcheck.Warning, "It is not synchronized; schedules and log times may be wrong.", fix)
	default:
		c.pass("clock", "synchronized")
	}
}

// checkLVMFilter checks that the host's own LVM commands skip DRBD devices. Holdfast's commands always do.
func (c *checker) checkLVMFilter(ctx context.Context) {
	// The command fails on versions without one of the settings, but still prints the other.
	out, err := c.output(ctx, "lvmconfig", "--typeconfig", "full", "devices/global_filter", "devices/use_devicesfile")
	usesDevicesFile := strings.Contains(out, "use_devicesfile=1") &&
		c.read(ctx, "/etc/lvm/devices/system.devices") != ""
	if usesDevicesFile || lvmRejects(out, "/dev/"+sampleDevice) {
		c.pass("LVM filter", "LVM does not scan DRBD devices")
		return
	}
	subject := "LVM scans"
	if hostio.IsNotInstalled(err) {
		subject = "Once installed, LVM may scan"
	}
	c.add("LVM filter", hostcheck.Warning, subject+" DRBD devices: it can hang, or activate a guest's volume groups.",
		`In the devices section of /etc/lvm/lvm.conf, put "r|^/dev/drbd|" first in global_filter:`+"\n"+
			`global_filter = [ "r|^/dev/drbd|" ]`)
}

// lvmRejects reports whether a filter rejects a path. As in lvm.conf(5), the first matching rule decides.
func lvmRejects(filter, path string) bool {
	for _, rule := range lvmFilterRule.FindAllStringSubmatch(filter, -1) {
		if matches, _ := regexp.MatchString(rule[2], path); matches {
			return rule[1] == "r"
		}
	}
	return false
}

// checkMultipath checks that multipathd does not hold DRBD devices open, which would prevent a failover.
func (c *checker) checkMultipath(ctx context.Context) {
	switch config, err := c.output(ctx, "multipath", "-t"); {
	case hostio.IsNotInstalled(err):
		c.pass("multipath", "not installed")
	case err != nil:
		c.add("multipath", hostcheck.Warning, "Cannot read its configuration: "+err.Error(),
			"Make 'multipath -t' work.")
	case multipathIgnores(config, sampleDevice):
		c.pass("multipath", "DRBD devices are blacklisted")
	default:
		c.add("multipath", hostcheck.Warning, "multipathd can hold DRBD devices open, which prevents a failover.",
			"Add this to /etc/multipath.conf, and run 'systemctl reload multipathd':\n"+
				"blacklist {\n    devnode \"^drbd[0-9]+\"\n}")
	}
}

// multipathIgnores reports whether the output of 'multipath -t' blacklists a device. A leading "!" negates a
// pattern; see multipath.conf(5).
func multipathIgnores(config, device string) bool {
	for _, rule := range multipathDevnode.FindAllStringSubmatch(multipathBlacklist.FindString(config), -1) {
		matches, err := regexp.MatchString(rule[2], device)
		if err == nil && matches != (rule[1] == "!") {
			return true
		}
	}
	return false
}
