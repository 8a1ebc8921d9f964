package nodecheck

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
)

const (
	loadedVersionFile = "/sys/module/drbd/version"
	// secureBootFile is the UEFI variable SecureBoot: four bytes of attributes, and one that is 1 if enabled.
	secureBootFile = "/sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"
	installGuide   = "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/install-drbd.md"
)

// checkModule checks the loaded DRBD module or, if none is loaded, the module that modprobe would load.
func (c *checker) checkModule(ctx context.Context) {
	const name = "DRBD module"
	loaded, _ := drbd.ParseVersion(c.read(ctx, loadedVersionFile))
	text, _ := c.output(ctx, "modinfo", "-F", "version", "drbd") // fails if there is no such module
	installed, _ := drbd.ParseVersion(text)
	version, state := loaded, "loaded"
	if !loaded.Known() {
		version, state = installed, "installed; the satellite loads it"
	}
	if !version.Known() {
		c.add(name, hostcheck.Failed, "There is no DRBD module for the running kernel.", c.moduleFix())
		return
	}
	advisories := drbd.ModuleAdvisories(version)
	if len(advisories) == 0 {
		c.pass(name, fmt.Sprintf("%s, %s", version, state))
	}
	for _, a := range advisories {
		status, fix := hostcheck.Warning, a.Fix
		if a.Blocking {
			status, fix = hostcheck.Failed, c.moduleFix()
		}
		if len(drbd.ModuleAdvisories(installed)) == 0 {
			fix = fmt.Sprintf("Version %s is installed but not loaded. Stop all DRBD resources and run "+
				"'rmmod drbd', or reboot.", installed)
		}
		c.add(name, status, a.Text, fix)
	}
}

// moduleFix says how to get DRBD 9 on the host's distribution.
func (c *checker) moduleFix() string {
	switch d := c.distribution; {
	case d.ID == "ubuntu":
		return "add-apt-repository ppa:linbit/linbit-drbd9-stack\n" +
			"apt-get install linux-headers-$(uname -r) drbd-dkms drbd-utils\nSee " + installGuide + "#ubuntu"
	case d.Family == hostcheck.Debian:
		return "Add LINBIT's public repository, and install drbd-dkms and the kernel's headers.\n" +
			"See " + installGuide + "#debian-and-proxmox-ve"
	case d.Family == hostcheck.RHEL:
		return "Enable ELRepo, then: dnf install kmod-drbd9x drbd9x-utils\nSee " + installGuide + "#rhel-and-compatible"
	case d.Family == hostcheck.SUSE:
		return "zypper install drbd-kmp-default drbd-utils\nSee " + installGuide + "#suse"
	}
	return "Build DRBD 9 from source. See " + installGuide
}

// checkSecureBoot checks that the kernel will accept the module. Only loading it proves that the kernel trusts
// the key of a signed module.
func (c *checker) checkSecureBoot(ctx context.Context) {
	const name, guide = "Secure Boot", "\nSee " + installGuide + "#secure-boot"
	value, err := c.host.ReadFile(ctx, secureBootFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.add(name, hostcheck.Warning, "Cannot determine its state: "+err.Error(), "Check 'mokutil --sb-state'.")
		return
	}
	if len(value) != 5 || value[4] != 1 {
		c.pass(name, "disabled")
		return
	}
	if c.read(ctx, loadedVersionFile) != "" {
		c.pass(name, "enabled; the kernel has accepted the DRBD module")
		return
	}
	signer, _ := c.output(ctx, "modinfo", "-F", "signer", "drbd") // fails if there is no such module
	if signer == "" {
		c.add(name, hostcheck.Failed, "Secure Boot is enabled, and there is no signed DRBD module.",
			"Sign the module and enroll the key with 'mokutil --import', or disable Secure Boot."+guide)
		return
	}
	c.add(name, hostcheck.Warning, fmt.Sprintf("Secure Boot is enabled, and the module's key (%s) may not be enrolled.",
		signer), "Run 'modprobe drbd'. If the key is rejected, enroll it with 'mokutil --import' and reboot."+guide)
}
