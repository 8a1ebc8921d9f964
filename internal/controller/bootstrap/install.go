package bootstrap

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
)

// uploadDir holds the packages until they are installed.
const uploadDir = "/var/cache/holdfast-init"

// controllerConfig is written only if the host has no configuration yet.
const controllerConfig = `# "holdfast-controller config show" lists all settings.

[satellites]
# A new node must present the token that "holdfast node create" prints.
join_token = true
`

// packageManager holds the scripts of one distribution family. Both take packages as parameters.
type packageManager struct{ areInstalled, install string }

func packageManagerOf(f hostcheck.Family) packageManager {
	const rpmQuery = `rpm --quiet -q "$@"`
	return map[hostcheck.Family]packageManager{
		hostcheck.Debian: {
			areInstalled: `for p; do test "$(dpkg-query -W -f '${db:Status-Status}' "$p")" = installed; done`,
			// dpkg completes an interrupted run. The package lists are updated only if necessary, so that hosts
			// without access to a repository work if they have all dependencies.
			install: `export DEBIAN_FRONTEND=noninteractive
dpkg --configure -a || true
get() { apt-get -q -y --no-remove -o DPkg::Lock::Timeout=120 "$@"; }
get install "$@" || { get update || true; get install "$@"; }`,
		},
		hostcheck.RHEL: {areInstalled: rpmQuery, install: `dnf -q -y install "$@"`},
		hostcheck.SUSE: {areInstalled: rpmQuery, install: `zypper -q -n install --allow-unsigned-rpm "$@"`},
	}[f]
}

// install marks the hosts and installs their packages. The first host is marked before the others, because
// the next run takes the ID from it.
func (in *Installer) install(ctx context.Context) error {
	if in.id, _, _ = strings.Cut(in.first().marker, " "); in.id == "" {
		in.id = strings.ToLower(rand.Text()[:12])
	}
	if err := in.mark(ctx, in.first()); err != nil {
		return fmt.Errorf("%s: %s", in.first().target, describe(err))
	}
	return in.onHosts(ctx, func(ctx context.Context, h *host) error {
		if err := in.mark(ctx, h); err != nil {
			return err
		}
		if h.isController {
			if err := in.createFile(ctx, h, "/etc/linstor/linstor.toml", controllerConfig); err != nil {
				return err
			}
		}
		if in.Local {
			return nil
		}
		return in.installPackages(ctx, h)
	})
}

// mark writes the marker file. It fails if another installation has marked the host since the checks.
func (in *Installer) mark(ctx context.Context, h *host) error {
	marker := in.id + " " + in.first().name
	if err := in.createFile(ctx, h, markerFile, marker+"\n"); err != nil {
		return err
	}
	const compare = `grep -qxF -e "$1" ` + markerFile + ` ||
	{ echo "another installation has claimed it" >&2; exit 1; }`
	_, err := in.run(ctx, h, compare, nil, marker)
	return err
}

// createFile writes a file in /etc/linstor unless it exists.
func (in *Installer) createFile(ctx context.Context, h *host, path, content string) error {
	write := remoteshell.WriteFileScript(path, []byte(content), "640", "true")
	_, err := in.run(ctx, h, "mkdir -p /etc/linstor; test -e "+path+" || { "+write+"; }", []byte(content))
	return err
}

func (in *Installer) installPackages(ctx context.Context, h *host) error {
	manager, packages := packageManagerOf(h.report.Family), h.missingPackages()
	if _, err := in.run(ctx, h, manager.areInstalled, nil, append(h.packages(), packages...)...); err == nil {
		return nil
	}
	for _, name := range h.packages() {
		content, extension, err := in.release.packageFile(name, h)
		if err != nil {
			return err
		}
		path := uploadDir + "/" + name + extension
		script := "install -d " + uploadDir + "; " + remoteshell.WriteFileScript(path, content, "644", "true")
		if _, err := in.run(ctx, h, script, content); err != nil {
			return err
		}
		packages = append(packages, path)
	}
	_, err := in.run(ctx, h, manager.install+"\nrm -r "+uploadDir, nil, packages...)
	return err
}

const startController = "systemctl enable -q --now holdfast-controller"

// startControllers starts the first controller, and adds the others one at a time.
func (in *Installer) startControllers(ctx context.Context) error {
	first := in.first()
	if in.Controllers > 1 && !first.isMember {
		if _, err := in.run(ctx, first, `holdfast-controller member init "$1"`, nil, first.address); err != nil {
			return err
		}
	}
	// Existing members are started together, because none becomes ready without a majority.
	err := in.onHosts(ctx, func(ctx context.Context, h *host) (err error) {
		if h == first || h.isMember {
			err = in.startDaemon(ctx, h, "holdfast-controller")
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, h := range in.hosts[1:in.Controllers] {
		if err := in.addMember(ctx, h); err != nil {
			return fmt.Errorf("%s: %s", h.target, describe(err))
		}
	}
	return in.recheck(ctx)
}

// addMember makes a host a controller, and waits until it has a vote.
func (in *Installer) addMember(ctx context.Context, h *host) error {
	if !h.isMember {
		// etcd rejects a new member for some seconds after the previous one has joined.
		var invitation string
		err := await(ctx, func() (err error) {
			invitation, err = in.run(ctx, in.first(), `holdfast-controller member add "$@"`, nil, h.name, h.address)
			return err
		})
		if err != nil {
			return err
		}
		const join = "holdfast-controller member join; " + startController
		if _, err := in.run(ctx, h, join, []byte(invitation)); err != nil {
			return err
		}
	}
	return await(ctx, func() error {
		out, err := in.run(ctx, in.first(), "holdfast-controller member list", nil)
		if err != nil {
			return err
		}
		for line := range strings.Lines(out) {
			// A healthy member has a name and a URL, but no state.
			if fields := strings.Fields(line); len(fields) == 2 && fields[0] == h.name {
				return nil
			}
		}
		return fmt.Errorf("it has not joined; check that port 3380 is open between the controllers. Members: %s",
			strings.Join(strings.Fields(out), " "))
	})
}
