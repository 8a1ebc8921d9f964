package mounts

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/satellite/identity"
)

// The subcommands that 'holdfast volume mount' and 'holdfast volume unmount' run. CheckCommand runs before the
// controller is asked to attach the volume, and changes nothing.
const (
	CheckCommand   = "check-mount"
	MountCommand   = "mount-volume"
	UnmountCommand = "unmount-volume"
)

// Main runs one of the subcommands and returns its exit code. load reads the satellite's configuration.
func Main(st daemon.Streams, command string, args []string, load func([]string) (*config.Satellite, error)) int {
	var e Entry
	flags := flag.NewFlagSet(command, flag.ContinueOnError)
	flags.SetOutput(st.Err)
	flags.StringVar(&e.Resource, "resource", "", "name of the resource")
	flags.IntVar(&e.Number, "volume", 0, "volume number")
	flags.StringVar(&e.UUID, "uuid", "", "UUID of the replica's volume")
	flags.StringVar(&e.Device, "device", "", "device of the volume")
	flags.StringVar(&e.Dir, "directory", "", "mount point")
	flags.BoolVar(&e.AtBoot, "at-boot", true, "mount the volume again after a boot")
	node := flags.String("identity", "", "fingerprint of the satellite that has reported the device")
	if flags.Parse(args) != nil {
		return daemon.ExitUsage
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	t, err := openTable(*node, load)
	if err == nil {
		err = t.run(ctx, st, command, e)
	}
	if err != nil {
		return daemon.Fail(st.Err, 1, "Error", err)
	}
	return daemon.ExitOK
}

func openTable(node string, load func([]string) (*config.Satellite, error)) (Table, error) {
	if os.Geteuid() != 0 {
		return Table{}, errors.New("mounting and unmounting need root; run the command with sudo")
	}
	s, err := load(nil)
	if err == nil {
		err = identity.CheckHost(s.StateDir, node)
	}
	if err != nil {
		return Table{}, err
	}
	// After a plain 'su', PATH omits the directories of blkid and mkfs.
	_ = os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin") // fails only for invalid names
	return NewTable(s.StateDir, newHost())
}

// ifService returns a statement about the next boot, unless the caller has selected another satellite than the
// installed service, as the demo does. Nothing may start that one.
func ifService(statement string) string {
	if os.Getenv("HOLDFAST_SATELLITE_STATE_DIRECTORY") != "" {
		return ""
	}
	return statement
}

func (t Table) run(ctx context.Context, st daemon.Streams, command string, e Entry) (err error) {
	if command == UnmountCommand {
		if e, err = t.Unmount(ctx, e); err == nil {
			fmt.Fprintf(st.Out, "Unmounted '%s' from %s.%s\n", e.Resource, e.Dir,
				ifService(" It is no longer mounted at boot."))
		}
		return err
	}
	if e.Dir == "" {
		return errors.New("the directory is empty; name one, such as /mnt/data")
	}
	if e.Dir, err = filepath.Abs(e.Dir); err != nil {
		return err
	}
	e.Dir = resolve(e.Dir)
	if command == CheckCommand {
		_, err = t.check(ctx, e)
		return err
	}
	if !filepath.IsAbs(e.Device) || e.UUID == "" || filepath.Base(e.Resource) != e.Resource {
		return errors.New("--resource, --uuid or --device is invalid; use 'holdfast volume mount'")
	}
	formatted, err := t.Mount(ctx, e, st.Err)
	if formatted {
		fmt.Fprintln(st.Out, "Created an ext4 file system on the blank volume.")
	}
	if err != nil {
		return err
	}
	again := ifService(" It is mounted again at boot.")
	if !e.AtBoot {
		again = ""
		fmt.Fprintln(st.Err, "Warning: It is not mounted at boot, because without DRBD this host cannot know "+
			"whether another one uses the shared storage.")
	}
	fmt.Fprintf(st.Out, "Mounted '%s' (%s) on %s.%s\n", e.Resource, e.Device, e.Dir, again)
	return nil
}
