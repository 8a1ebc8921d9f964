package switchover

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/packaging/systemd"
)

// Programs and units go where Holdfast's packages have them, which later simply replace them. The
// packages themselves would remove LINSTOR, and with it the way back.
const (
	programDir = "/usr/sbin/"
	unitDir    = "/usr/lib/systemd/system/"
	satellite  = "holdfast-satellite"
	controller = "holdfast-controller"
)

// Scripts that look, and say on failure what is wrong.
const (
	linstorLeads = `systemctl is-active -q linstor-controller && ! systemctl is-active -q holdfast-controller ||
	{ echo "linstor-controller has to run on this host, and holdfast-controller must not" >&2; exit 1; }`
	// A cluster manager would start the controller again, here or on another node.
	noReactor = `! grep -qs linstor-controller /etc/drbd-reactor.d/*.toml ||
	{ echo "drbd-reactor starts linstor-controller: disable that file with drbd-reactorctl on all nodes" >&2; exit 1; }`
	noLinstorController = noReactor + `
! systemctl is-active -q linstor-controller || { echo "a linstor-controller runs there: stop and disable it" >&2; exit 1; }`
	// Holdfast's packages have a unit of that name too, but not the program.
	linstorRests = `! { test -e /usr/share/linstor-server/bin/Controller && systemctl is-active -q linstor-controller; } ||
	{ echo "somebody has started linstor-controller although Holdfast's database counts: stop it, which gives up what was changed there" >&2; exit 1; }`
	hasLinstorSatellite = `test -e /usr/share/linstor-server/bin/Satellite ||
	{ echo "the package linstor-satellite is not installed" >&2; exit 1; }`
	hasLinstorController = `test -e /usr/share/linstor-server/bin/Controller ||
	{ echo "the package linstor-controller is not installed" >&2; exit 1; }`
)

// forgetCluster has a stopped satellite forget its cluster and its orders, which would be out of
// date at its next start.
const forgetCluster = `rm -f /var/lib/holdfast-satellite/wanted.json && { test ! -e ` + programDir + satellite + ` || ` + programDir + satellite + ` leave; }`

func start(unit string) string { return "systemctl enable -q --now " + unit }

// stop also keeps a unit from starting with its host; a unit that does not exist is no failure.
func stop(unit string) string {
	return fmt.Sprintf("{ ! systemctl cat %[1]s >/dev/null 2>&1 || systemctl disable -q --now %[1]s; }", unit)
}

// copyProgram puts a program on a node, unless this version is there.
func (s *Switchover) copyProgram(name string) work {
	return func(ctx context.Context, n node) error {
		path := programDir + name
		has, err := s.shell(ctx, n, path+" --version 2>/dev/null; true", nil)
		if err != nil || strings.TrimSpace(string(has)) == name+" "+s.Version {
			return err
		}
		content, err := s.Program(name)
		if err != nil {
			return err
		}
		// Running it finds a node with another architecture.
		_, err = s.shell(ctx, n, put(path, content, "755", path+".new --version"), content)
		return err
	}
}

// install puts a daemon on a node, and does not start it.
func (s *Switchover) install(name string) work {
	return func(ctx context.Context, n node) error {
		if err := s.copyProgram(name)(ctx, n); err != nil {
			return err
		}
		unit, err := systemd.Units.ReadFile(name + ".service")
		if err != nil {
			return fmt.Errorf("read the unit: %w", err)
		}
		_, err = s.shell(ctx, n, put(unitDir+name+".service", unit, "644", "true")+" && systemctl daemon-reload", unit)
		return err
	}
}

// put is a script that writes its input to a file, if all of the content arrives and check succeeds.
func put(path string, content []byte, mode, check string) string {
	return fmt.Sprintf(`cat >%[1]s.new && test "$(wc -c <%[1]s.new)" = %[2]d && chmod %[3]s %[1]s.new && %[4]s && sync %[1]s.new && mv %[1]s.new %[1]s`,
		path, len(content), mode, check)
}
