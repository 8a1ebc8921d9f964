package bootstrap

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// markerFile contains the installation's ID and the name of its first node.
const markerFile = "/etc/linstor/cluster-init"

// sshFailed is the exit code with which ssh reports an error of its own.
const sshFailed = 255

// host is one host with what has been observed on it.
type host struct {
	// target is the name under which the remote shell reaches the host.
	target       string
	isController bool
	devices      []string

	// name is the kernel's host name, which DRBD requires as the node's name.
	name string
	// address is the host's IP address at which the remote shell arrived.
	address string
	// machine is the output of 'uname -m'.
	machine string
	// marker is the content of markerFile, and version the version of the installed daemons. Both may be empty.
	marker, version string
	// hasDatabase means that the host is or was a controller. isMember means that its database is replicated.
	hasDatabase, isMember  bool
	hasSystemd, hasLinstor bool
	// hasPoolFiles means that filePoolDir is not empty.
	hasPoolFiles bool
	// hasPoolMount means that filePoolDir is a mount point, and hasImage that poolImage exists.
	hasPoolMount, hasImage bool
	// hasReflinks and freeMiB describe the file system that holds, or would hold, filePoolDir.
	hasReflinks                                            bool
	freeMiB                                                int64
	hasUnits, hasLoop, hasDeviceMapper, hasXFS, hasMkfsXFS bool
	// hasDRBD is known once the node is online.
	hasDRBD bool
	report  hostcheck.Report
}

// probeScript prints facts about a host as KEY=VALUE lines.
const probeScript = `echo "name=$(uname -n)"
echo "machine=$(uname -m)"
echo "address=$(echo "$SSH_CONNECTION" | cut -d' ' -f3)"
echo "marker=$(cat ` + markerFile + ` 2>/dev/null)"
for d in satellite controller; do
	if [ -x /usr/sbin/holdfast-$d ]; then echo "version=$(holdfast-$d --version | cut -d' ' -f2)"; fi
done
for d in /var/lib/linstor /var/lib/holdfast; do
	if [ -e $d/holdfast.db ] || [ -e $d/linstordb.mv.db ]; then echo database=yes; fi
	if [ -e $d/members/member.json ]; then echo member=yes; echo database=yes; fi
done
if grep -Eqs "^ *(connection_url|path) *=" /etc/linstor/linstor.toml; then echo database=yes; fi
if systemctl -q is-active holdfast-controller || systemctl -q is-enabled holdfast-controller 2>/dev/null; then
	echo database=yes
fi
if [ -n "$(ls -A ` + filePoolDir + ` 2>/dev/null)" ]; then echo files=yes; fi
s=/usr/share/linstor-server/bin
for f in /usr/bin/linstor /usr/sbin/linstor-gateway $s/Satellite $s/Controller; do
	if [ -f $f ] && [ ! -L $f ]; then echo linstor=yes; fi # Holdfast's own packages install symbolic links
done
if [ -d /run/systemd/system ]; then echo systemd=yes; fi
if systemctl cat holdfast-controller holdfast-satellite >/dev/null 2>&1; then echo units=yes; fi` + poolProbeScript

// temporaryCheckScript runs 'check' with the satellite binary on its input, and removes the binary again. It
// avoids /tmp, which is often mounted with noexec.
const temporaryCheckScript = `d=$(mktemp -d -p ~root .holdfast.XXXXXX)
trap 'rm -rf "$d"' EXIT
cat >"$d/holdfast-satellite"
chmod +x "$d/holdfast-satellite"
"$d/holdfast-satellite" check "$@"`

// probe collects the facts that need nothing but a shell.
func (in *Installer) probe(ctx context.Context, h *host) error {
	out, err := in.run(ctx, h, probeScript, nil)
	if err != nil && in.Local {
		return fmt.Errorf("cannot inspect it: %s", describe(err))
	}
	if exit, ok := errors.AsType[*hostio.ExitError](err); ok && exit.Result.ExitCode == sshFailed {
		return fmt.Errorf("cannot log in (%s). Make '%s %s true' work without a prompt: install your key, and log "+
			"in once to accept the host key", describe(err), strings.Join(in.Shell.SSH, " "), h.target)
	}
	if err != nil {
		return fmt.Errorf("cannot run commands as root (%s). Name a user who has sudo without a password: "+
			"--ssh 'ssh -l USER -o BatchMode=yes'", describe(err))
	}
	facts := map[string]string{}
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		facts[key] = value
	}
	h.name, h.address, h.machine = facts["name"], facts["address"], facts["machine"]
	h.marker, h.version = facts["marker"], facts["version"]
	h.hasDatabase, h.isMember = facts["database"] != "", facts["member"] != ""
	h.hasSystemd, h.hasLinstor = facts["systemd"] != "", facts["linstor"] != ""
	h.hasPoolFiles = facts["files"] != ""
	h.hasPoolMount, h.hasImage, h.hasReflinks = facts["mounted"] != "", facts["image"] != "", facts["reflink"] != ""
	h.hasUnits, h.hasLoop, h.hasDeviceMapper = facts["units"] != "", facts["loop"] != "", facts["dm"] != ""
	h.hasXFS, h.hasMkfsXFS = facts["xfs"] != "", facts["mkfs"] != ""
	h.freeMiB, _ = strconv.ParseInt(facts["free"], 10, 64) // unknown counts as full
	if in.Local {
		h.address = localAddress
	}
	return nil
}

// check runs 'node check' on a host, with the release's binary unless the installation is local.
func (in *Installer) check(ctx context.Context, h *host) (err error) {
	script, binary := `holdfast-satellite check "$@"`, []byte(nil)
	if !in.Local {
		script = temporaryCheckScript
		if binary, err = in.release.satelliteBinary(h.machine); err != nil {
			return err
		}
	}
	args := []string{"--json", fmt.Sprint("--controller=", h.isController)}
	for _, device := range h.devices {
		args = append(args, "--device="+device)
	}
	// The command also fails if a check fails, so its error matters only if there is no report.
	out, err := in.run(ctx, h, script, binary, args...)
	if decodeErr := json.Unmarshal([]byte(out), &h.report); decodeErr != nil {
		return fmt.Errorf("cannot run the checks: %s", describe(errors.Join(err, decodeErr)))
	}
	if in.Local {
		h.report.Results = localResults(h.report.Results, len(h.devices) > 0)
	}
	return nil
}

// logCommand returns the quoted command that shows the logs of a host's daemons.
func (h *host) logCommand() string {
	if h.hasSystemd {
		return `'journalctl -u "holdfast-*"'`
	}
	return "'tail /var/log/holdfast-*.log'"
}

// missingPackages returns the distribution's packages that the host needs.
func (h *host) missingPackages() (names []string) {
	for _, r := range h.report.Results {
		if r.Package != "" {
			names = append(names, r.Package)
		}
	}
	return names
}

// packages returns the Holdfast packages that the host needs.
func (h *host) packages() []string {
	if h.isController {
		return []string{"holdfast-client", "holdfast-satellite", "holdfast-controller"}
	}
	return []string{"holdfast-client", "holdfast-satellite"}
}
