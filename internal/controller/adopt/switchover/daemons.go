package switchover

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/packaging/systemd"
)

// Binaries and units are installed at the paths that Holdfast's packages use, so that the packages can
// replace them later. Installing the packages now would remove LINSTOR and make a revert impossible.
const (
	binaryDir  = "/usr/sbin/"
	unitDir    = "/usr/lib/systemd/system/"
	satellite  = "holdfast-satellite"
	controller = "holdfast-controller"
)

// Read-only shell checks. Each prints the problem and exits with an error if it fails.
const (
	checkLinstorActive = `systemctl is-active -q linstor-controller && ! systemctl is-active -q holdfast-controller ||
	{ echo "linstor-controller must be running on this host, and holdfast-controller must be stopped" >&2; exit 1; }`
	// A cluster manager would restart the controller, on this node or on another.
	checkNoReactor = `! grep -qs linstor-controller /etc/drbd-reactor.d/*.toml ||
	{ echo "a file in /etc/drbd-reactor.d starts linstor-controller: disable it with drbd-reactorctl on all nodes" >&2; exit 1; }`
	checkNoLinstorController = checkNoReactor + `
! systemctl is-active -q linstor-controller || { echo "linstor-controller is running on this node: stop and disable it" >&2; exit 1; }`
	// Holdfast's packages also have a linstor-controller unit, but not the Controller binary. An active unit
	// therefore means that LINSTOR is running only if that binary exists.
	checkLinstorStopped = `! { test -e /usr/share/linstor-server/bin/Controller && systemctl is-active -q linstor-controller; } ||
	{ echo "linstor-controller was started although the Holdfast database is authoritative: stop it; changes made in LINSTOR will be lost" >&2; exit 1; }`
	// In Holdfast's package, Satellite is a symbolic link.
	checkSatellitePackage = `file=/usr/share/linstor-server/bin/Satellite; test -e $file && test ! -L $file ||
	{ echo "the package linstor-satellite is not installed" >&2; exit 1; }`
	checkControllerPackage = `test -e /usr/share/linstor-server/bin/Controller ||
	{ echo "the package linstor-controller is not installed" >&2; exit 1; }`
)

// resetSatellite makes a stopped satellite discard its cluster membership and its instructions, which would
// be stale at its next start.
const resetSatellite = `rm -f /var/lib/holdfast-satellite/wanted.json && { test ! -e ` + binaryDir + satellite +
	` || out=$(` + binaryDir + satellite + ` leave 2>&1) || { echo "$out" >&2; false; }; }`

// releaseFiles removes the node token that Holdfast wrote, and the ownership files in the directories on its
// input. LINSTOR would keep an ownership file when it deletes or replaces the image.
const releaseFiles = `{ ! grep -qs '"node":' ` + client.TokenFile + ` ||
	{ rm ` + client.TokenFile + ` && chmod 755 "$(dirname ` + client.TokenFile + `)"; }; } &&
while IFS= read -r dir; do
	test ! -d "$dir" || find -H "$dir" -maxdepth 1 -type f -name '.*.img.holdfast' -delete || exit 1
done`

// startUnit returns a script that enables and starts a unit, even if it has failed too often recently. Some
// versions of systemctl do not report a failed start with --now.
func startUnit(unit string) string {
	return fmt.Sprintf("{ systemctl reset-failed %[1]s 2>/dev/null; "+
		"systemctl enable -q --now %[1]s && systemctl is-active -q %[1]s || "+
		`{ echo "%[1]s did not start; see 'journalctl -u %[1]s'" >&2; false; }; }`, unit)
}

// stopUnit returns a script that stops and disables a unit. The script succeeds if the unit does not exist.
func stopUnit(unit string) string {
	return fmt.Sprintf("{ ! systemctl cat %[1]s >/dev/null 2>&1 || systemctl disable -q --now %[1]s; }", unit)
}

// copyBinary copies a binary to a node, unless the node already has this version.
func (s *Switchover) copyBinary(name string) nodeFunc {
	return func(ctx context.Context, n node) error {
		path := binaryDir + name
		installed, err := s.shell(ctx, n, path+" --version 2>/dev/null; true", nil)
		if err != nil || strings.TrimSpace(string(installed)) == name+" "+s.Version {
			return err
		}
		content, err := s.ReadBinary(name)
		if err != nil {
			return err
		}
		// Running the binary detects a node with a different architecture.
		_, err = s.shell(ctx, n, remoteshell.WriteFileScript(path, content, "755", path+".new --version"), content)
		return err
	}
}

// install installs a daemon on a node without starting it.
func (s *Switchover) install(name string) nodeFunc {
	return func(ctx context.Context, n node) error {
		if err := s.copyBinary(name)(ctx, n); err != nil {
			return err
		}
		units := []string{name + ".service"}
		if name == satellite {
			units = append(units, "holdfast-tlshd.service")
		}
		for _, file := range units {
			unit, err := systemd.Units.ReadFile(file)
			if err != nil {
				return fmt.Errorf("cannot read the systemd unit: %w", err)
			}
			write := remoteshell.WriteFileScript(unitDir+file, unit, "644", "true")
			if _, err = s.shell(ctx, n, write+" && systemctl daemon-reload", unit); err != nil {
				return err
			}
		}
		return nil
	}
}
