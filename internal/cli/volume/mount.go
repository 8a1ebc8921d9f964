package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// propAttached marks a diskless replica that exists only for a mount, so that unmounting removes no other.
const propAttached = "Aux/holdfast/attached-for-mount"

func mountArgs(s *args.Spec) {
	s.Opt("--volume-number", "volume of a resource that has several").Range(0, 65534).WithDefault("0")
	s.Pos("resource_name", nameHelp).Metavar("volume")
}

func mountCommand() *cli.Command {
	return &cli.Command{
		Name: "mount", Native: true, Streams: true,
		Short: "Mounts a volume on this host, now and at every boot. A volume that contains only zeros is " +
			"formatted with ext4 first.",
		Args: func(s *args.Spec) {
			mountArgs(s)
			s.Pos("directory", "empty or new directory")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			m, err := newMounter(c)
			if err != nil {
				return err
			}
			return m.mount(ctx)
		},
	}
}

func unmountCommand() *cli.Command {
	return &cli.Command{
		Name: "unmount", Aliases: []string{"umount"}, Native: true, Streams: true,
		Short: "Unmounts a volume on this host, and no longer mounts it at boot.",
		Args:  mountArgs,
		Run: func(ctx context.Context, c *cli.Call) error {
			m, err := newMounter(c)
			if err != nil {
				return err
			}
			return m.unmount(ctx)
		},
	}
}

// mounter makes the requests for a mount. The satellite binary on this host does the rest.
type mounter struct {
	*cli.Call
	api    *client.Client
	name   string
	number int32
	node   v1.Node
}

func newMounter(c *cli.Call) (*mounter, error) {
	if c.Globals.Curl || c.Globals.MachineReadable {
		return nil, cli.Usagef("Error: Mounting and unmounting support neither --curl nor -m; nothing was done")
	}
	api, err := c.API()
	name, number := c.Args.Str("resource_name"), int32(c.Args.Int("volume_number"))
	return &mounter{Call: c, api: api, name: name, number: number}, err
}

func (m *mounter) satellite(ctx context.Context, command string, options ...string) error {
	words := []string{command, "--resource=" + m.name, fmt.Sprint("--volume=", m.number)}
	return m.Env.RunSatellite(ctx, append(words, options...))
}

func (m *mounter) mount(ctx context.Context) error {
	// The controller would otherwise be the first to refuse, and ask for a token that does not help.
	if m.Env.Unprivileged {
		return cli.Exitf(cli.ExitUnknown, "Error: Mounting needs root. Run the command with sudo.")
	}
	local, err := m.inspect(ctx)
	if err != nil {
		return err
	}
	where := []string{"--identity=" + m.node.Identity, "--directory=" + m.Args.Str("directory")}
	if err := m.satellite(ctx, "check-mount", append(where, "--device="+m.volumeOf(local).DevicePath)...); err != nil {
		return err
	}
	if m.Globals.DryRun {
		m.Printf("Would mount '%s' on %s. Its content was not checked. Nothing was changed.\n",
			m.name, m.Args.Str("directory"))
		return nil
	}
	attaches := needsAttaching(local)
	if attaches {
		local, err = m.attach(ctx)
	}
	if err == nil {
		err = m.mountReplica(ctx, local, where)
	}
	if err == nil {
		err = m.undoIfDoomed(ctx)
	}
	if err != nil && attaches {
		m.warnUnlessDetached(m.detach(ctx))
	}
	return err
}

// undoIfDoomed unmounts a volume whose deletion or rollback was accepted while it was being mounted, because that
// would discard all writes. Once the controller knows of the mount, it accepts neither.
func (m *mounter) undoIfDoomed(ctx context.Context) error {
	m.awaitUse(ctx, true)
	local, _, err := m.replicas(ctx)
	if err != nil {
		fmt.Fprintf(m.Env.Err, "Warning: The controller has not confirmed the mount: %v\n", err)
		return nil
	}
	if local != nil && !slices.Contains(local.Flags, "DELETE") {
		m.awaitMountReport(ctx)
		return nil
	}
	if err := m.satellite(ctx, "unmount-volume"); err != nil {
		fmt.Fprintln(m.Env.Err, "Warning: Do not write to the volume. It is deleted or rolled back once it is closed.")
		return err
	}
	return cli.Exitf(cli.ExitAPI, "Error: '%[2]s' was unmounted again, because its deletion or rollback began at the "+
		"same time. '%[1]s volume show %[2]s' shows its state.", m.Prog(), m.name)
}

// inspect checks that the volume can be mounted on this host. It returns the local replica, which may be nil.
func (m *mounter) inspect(ctx context.Context) (*v1.ResourceWithVolumes, error) {
	definition, err := m.api.ResourceDefinitions.Get(ctx, m.name)
	if client.IsNotFound(err) {
		return nil, cli.Exitf(cli.ExitAPI, "Error: There is no volume '%s'. '%s volume list' shows the volumes.",
			m.name, m.Prog())
	}
	if err != nil {
		return nil, err
	}
	m.name = definition.Name
	if slices.ContainsFunc(definition.Flags, func(f string) bool {
		return slices.Contains([]string{"DELETE", "CLONING", "FAILED", "RESTORE_TARGET"}, f)
	}) {
		return nil, m.notReady()
	}
	if _, err := m.api.VolumeDefinitions.Get(ctx, m.name, m.number); err != nil {
		return nil, err
	}
	if m.node, err = localNode(ctx, m.Call, m.api); err != nil {
		return nil, err
	}
	local, others, err := m.replicas(ctx)
	if err != nil {
		return nil, err
	}
	return local, m.checkPlacement(local, others)
}

func (m *mounter) checkPlacement(local *v1.ResourceWithVolumes, others []v1.ResourceWithVolumes) error {
	if i := slices.IndexFunc(others, isOpen); i >= 0 {
		return cli.Exitf(cli.ExitAPI, "Error: '%[2]s' is in use on node '%[3]s'. Run '%[1]s volume unmount %[2]s' "+
			"there, or stop the application that uses it.", m.Prog(), m.name, others[i].NodeName)
	}
	switch {
	case local != nil:
		return nil
	case len(others) == 0:
		return cli.Exitf(cli.ExitAPI, "Error: '%[2]s' has no replica. Create one with '%[1]s resource-definition "+
			"auto-place %[2]s'.", m.Prog(), m.name)
	case !stackHas(others[0].LayerObject, v1.LayerTypeDrbd):
		return cli.Exitf(cli.ExitAPI, "Error: '%s' does not use DRBD, so it cannot be attached to this host. "+
			"Run the command on node '%s'.", m.name, others[0].NodeName)
	}
	return nil
}

func (m *mounter) replicas(ctx context.Context) (*v1.ResourceWithVolumes, []v1.ResourceWithVolumes, error) {
	var local *v1.ResourceWithVolumes
	var others []v1.ResourceWithVolumes
	all, err := m.api.Resources.View(ctx, client.Filter("resources", m.name))
	for _, r := range all {
		switch {
		case !cli.SameName(r.Name, m.name): // the filter is a pattern
		case cli.SameName(r.NodeName, m.node.Name):
			local = &r
		default:
			others = append(others, r)
		}
	}
	return local, others, err
}

func (m *mounter) volumeOf(r *v1.ResourceWithVolumes) v1.Volume {
	if r != nil {
		for _, v := range r.Volumes {
			if v.VolumeNumber == m.number {
				return v
			}
		}
	}
	return v1.Volume{}
}

func (m *mounter) notReady() error {
	return cli.Exitf(cli.ExitAPI, "Error: '%[2]s' is not ready on this host. '%[1]s explain resource %[2]s' shows why.",
		m.Prog(), m.name)
}

func (m *mounter) mountReplica(ctx context.Context, r *v1.ResourceWithVolumes, where []string) error {
	v := m.volumeOf(r)
	if v.DevicePath == "" || slices.Contains(r.Flags, "INACTIVE") || slices.Contains(r.Flags, "DELETE") {
		if len(v.Reports) > 0 {
			rc := v.Reports[0]
			return cli.Exitf(cli.ExitAPI, "Error: %s", strings.TrimSpace(rc.Message+" "+rc.Correction))
		}
		return m.notReady()
	}
	atBoot := stackHas(r.LayerObject, v1.LayerTypeDrbd)
	if !atBoot && !stackHas(r.LayerObject, v1.LayerTypeNvme) {
		pool, err := m.api.StoragePools.Get(ctx, r.NodeName, v.StoragePoolName)
		if err != nil {
			return err
		}
		atBoot = pool.SharedSpace == ""
	}
	return m.satellite(ctx, "mount-volume",
		append(where, "--device="+v.DevicePath, "--uuid="+v.UUID, fmt.Sprint("--at-boot=", atBoot))...)
}

// needsAttaching also holds for a tiebreaker, which the controller may remove at any time.
func needsAttaching(local *v1.ResourceWithVolumes) bool {
	return local == nil || slices.Contains(local.Flags, "TIE_BREAKER")
}

// attach creates a diskless replica on this host.
func (m *mounter) attach(ctx context.Context) (*v1.ResourceWithVolumes, error) {
	_, err := m.api.Resources.MakeAvailable(ctx, m.name, m.node.Name, v1.ResourceMakeAvailable{})
	if err == nil {
		_, err = m.api.Resources.Modify(ctx, m.name, m.node.Name,
			v1.ResourceModify{OverrideProps: map[string]string{propAttached: "true"}})
	}
	if err != nil {
		return nil, m.rewordAttach(err)
	}
	local, _, err := m.replicas(ctx)
	return local, err
}

// detach removes the replica that attach has created, unless it has got a disk or is still in use.
func (m *mounter) detach(ctx context.Context) error {
	r, _, err := m.replicas(ctx)
	if r == nil || r.Props[propAttached] == "" || !slices.Contains(r.Flags, "DISKLESS") || needsAttaching(r) ||
		isOpen(*r) {
		return err
	}
	_, err = m.api.Resources.Delete(ctx, m.name, m.node.Name, client.KeepTieBreaker())
	return err
}

func (m *mounter) warnUnlessDetached(err error) {
	if err == nil {
		return
	}
	reason := err.Error()
	if exit, ok := errors.AsType[*cli.Exit](err); ok {
		reason = strings.TrimPrefix(exit.Msg, "Error: ")
	}
	fmt.Fprintf(m.Env.Err, "Warning: If this host has a diskless replica of '%s', it remains: %s\n", m.name, reason)
}

// unmount does not depend on the controller, which is needed only to tidy up.
func (m *mounter) unmount(ctx context.Context) error {
	if m.Globals.DryRun {
		m.Printf("Would unmount '%s', if it is mounted on this host. Nothing was changed.\n", m.name)
		return nil
	}
	err := m.satellite(ctx, "unmount-volume")
	if err != nil {
		return err
	}
	if m.node, err = localNode(ctx, m.Call, m.api); err == nil {
		m.awaitUse(ctx, false)
		err = m.detach(ctx)
	}
	m.warnUnlessDetached(err)
	return nil
}

// awaitUse gives the controller time to learn of a change, so that the next command is evaluated correctly. The
// change has been made even if that takes too long.
func (m *mounter) awaitUse(ctx context.Context, want bool) {
	for waited := time.Duration(0); waited < closeTimeout; waited += closePoll {
		if r, _, _ := m.replicas(ctx); r == nil || isOpen(*r) == want {
			return
		}
		m.Env.Sleep(closePoll)
	}
}

// awaitMountReport is like awaitUse, so that a resize that follows knows that it must wait for the file system.
func (m *mounter) awaitMountReport(ctx context.Context) {
	isMounted := func(r v1.ReplicaSummary) bool { return r.Mounted }
	for waited := time.Duration(0); waited < closeTimeout; waited += closePoll {
		if v, err := m.api.Volumes.Get(ctx, m.name); err != nil || slices.ContainsFunc(v.Replicas, isMounted) {
			return
		}
		m.Env.Sleep(closePoll)
	}
}

func isOpen(r v1.ResourceWithVolumes) bool {
	return r.State != nil && r.State.InUse != nil && *r.State.InUse
}

func stackHas(l *v1.ResourceLayer, kind v1.LayerType) bool {
	return l != nil && (l.Type == kind ||
		slices.ContainsFunc(l.Children, func(child v1.ResourceLayer) bool { return stackHas(&child, kind) }))
}
