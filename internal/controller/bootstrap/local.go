package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// localAddress is the address of a single host. Unlike an address from DHCP, it survives every reboot.
	// registerNode replaces it when the cluster grows.
	localAddress = "127.0.0.1"
	localPath    = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	oneHostGuide = "https://github.com/holdfast-storage/holdfast/blob/main/docs/tutorials/one-host.md"
)

// startDetached starts a daemon on a host without systemd. The lock, which is held for as long as the daemon runs,
// prevents a second start.
const startDetached = `cd /; touch "/var/log/$1.log"; chmod 600 "/var/log/$1.log"
setsid -f flock -n -o "/run/$1.lock" sh -c '"$1" & echo $! >"/run/$1.pid"; wait; rm "/run/$1.pid"' sh "$1" \
	</dev/null >>"/var/log/$1.log" 2>&1`

// runLocally runs a command on this host. The environment is cleared, because the daemons would take settings from
// it that they do not have after a reboot.
func (in *Installer) runLocally(ctx context.Context, argv []string, input []byte) ([]byte, error) {
	env := []string{"env", "-i", "LC_ALL=C", "PATH=" + in.BinDir + ":" + localPath}
	return in.Shell.Local(ctx, hostio.Command(append(env, argv...)...).String(), input)
}

// startDaemon starts a daemon unless it is running. With systemd, it also starts at boot.
func (in *Installer) startDaemon(ctx context.Context, h *host, name string) error {
	script := `systemctl enable -q --now "$1"`
	if !h.hasSystemd {
		script = startDetached
	}
	_, err := in.run(ctx, h, script, nil, name)
	return err
}

// checkRoot comes before all other checks of this host, which would fail with less helpful errors.
func (in *Installer) checkRoot(ctx context.Context) error {
	uid, err := in.run(ctx, in.first(), "id -u", nil)
	if err == nil && strings.TrimSpace(uid) != "0" {
		return apierror.New(v1.FailInvalidRequest, "Setting up this host needs root. Nothing was changed.").
			Fix("Run the command with sudo.")
	}
	return err
}

// localResults returns the checks that matter to a single host. It needs neither DRBD nor a network, and no
// packages are installed for it.
func localResults(results []hostcheck.Result, hasDevices bool) (out []hostcheck.Result) {
	for _, r := range results {
		isForPool := hasDevices && slices.Contains([]string{"disks", "lvm", "thin_check", "udevadm"}, r.Name)
		isAdvisory := r.Name == "DRBD module" && r.Status == hostcheck.Warning
		if isForPool || isAdvisory || strings.HasPrefix(r.Name, "port ") {
			r.Package = ""
			out = append(out, r)
		}
	}
	return out
}

// localProblem is the counterpart of systemProblem for this host.
func localProblem(h *host) string {
	for _, r := range h.report.Results {
		// A satellite that systemd has started can still join.
		mayRun := h.marker != "" || h.hasDatabase || (h.hasSystemd && r.Name == fmt.Sprint("port ", satellitePort))
		if r.Message == hostcheck.UsedByHoldfast && !mayRun {
			return "another Holdfast daemon uses " + r.Name + "; stop it, or run 'make demo-down' if it is the demo"
		}
	}
	switch {
	case h.hasSystemd && !h.hasUnits:
		return "Holdfast's systemd units are not installed; install the packages holdfast-controller and " +
			"holdfast-satellite, or run 'make install' in the source tree"
	case len(h.devices) > 0 && !h.hasDeviceMapper:
		return "the kernel has no device mapper, which LVM needs; install the kernel's modules, or omit --device"
	case len(h.devices) == 0 && !h.hasLoop && h.report.Cluster == "":
		return "there are no loop devices, which volumes in files need; run 'modprobe loop', give a container " +
			"access to /dev (--privileged -v /dev:/dev), or use --device"
	}
	return ""
}

const verifyLocalTitle = "Verifying it with a test volume"

func (in *Installer) localSteps() []step {
	return []step{
		{"Starting the controller", func(ctx context.Context) error {
			if err := in.install(ctx); err != nil {
				return err
			}
			return in.startControllers(ctx)
		}},
		{"Starting the satellite", in.joinNodes},
		{"Preparing the storage pool", in.createStorage},
		{verifyLocalTitle, in.verify},
	}
}

// configureDefaultGroup makes the default resource group work on one node. A group that names a pool has been
// configured before, and is left as it is.
func (in *Installer) configureDefaultGroup(ctx context.Context) error {
	group, err := in.api.ResourceGroups.Get(ctx, model.DefaultGroup)
	if err != nil {
		return err
	}
	filter := cmp.Or(group.SelectFilter, &v1.AutoSelectFilter{})
	if filter.StoragePool == "" && len(filter.StoragePoolList) == 0 {
		filter = &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(1)), StoragePool: hostcheck.StoragePool,
			LayerStack: []string{string(v1.LayerTypeStorage)},
		}
		if in.first().hasDRBD {
			filter.LayerStack = slices.Insert(filter.LayerStack, 0, string(v1.LayerTypeDrbd))
		}
		_, err = in.api.ResourceGroups.Modify(ctx, model.DefaultGroup, v1.ResourceGroupModify{SelectFilter: filter})
	}
	in.withoutDRBD = len(filter.LayerStack) > 0 && !slices.ContainsFunc(filter.LayerStack, func(layer string) bool {
		return strings.EqualFold(layer, string(v1.LayerTypeDrbd))
	})
	return err
}

// checkLocal validates the options of a single host.
func (o Options) checkLocal() error {
	if len(o.Nodes) > 0 || o.Controllers != 1 {
		return errors.New("--local sets up only this host; omit --nodes and --controllers, or omit --local")
	}
	return nil
}

func (in *Installer) printLocalPlan() {
	h := in.first()
	if h.report.Cluster != "" && (len(h.devices) == 0 || h.report.PoolExists) {
		fmt.Fprintf(in.Out, "%s has been set up before. Its data and its settings are kept.\n", h.name)
		return
	}
	fmt.Fprintf(in.Out, "Plan: make %s a cluster of one node.\nStorage pool %q: %s.\n",
		h.name, hostcheck.StoragePool, in.describePool(h))
}

func (in *Installer) printLocalNextSteps() {
	fmt.Fprint(in.Out, `
This host is ready. As root:

  holdfast volume create myvolume 1G
  holdfast volume mount myvolume /mnt/myvolume
  holdfast token create NAME    # for the web UI at https://localhost:3371/

`)
	if in.withoutDRBD {
		fmt.Fprintln(in.Out, "New volumes do not use DRBD 9, so they cannot get replicas on other hosts later.")
	}
	if !in.first().hasSystemd {
		fmt.Fprint(in.Out, "Without systemd, run 'holdfast cluster init --local' again after each boot.\n"+
			"To stop the daemons: kill $(cat /run/holdfast-*.pid)\n")
	}
	fmt.Fprintln(in.Out, "Guide: "+oneHostGuide)
}
