package torture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

const (
	corrupted = "corrupted"
	// The scripts work on the last MiB of the volume, and the writer on the first.
	corruptedDevices = "dev=/dev/drbd/by-res/" + corrupted + "/0\n" +
		"disk=$(drbdsetup show " + corrupted + ` | sed -n 's,.*"\(/dev/.*\)".*,\1,p' | head -n 1)` + "\n"
	readLastMiB   = "dd if=$disk bs=1M skip=15 count=1 iflag=direct status=none | md5sum"
	damageLastMiB = "dd if=/dev/urandom of=$disk bs=4k seek=3900 count=8 oflag=direct status=none"
	startWriter   = `touch /run/corrupted; setsid bash -c "exec 3<>$dev; while [ -e /run/corrupted ]; do
dd if=/dev/urandom of=$dev bs=4k count=1 oflag=direct; sleep 1; done" >/dev/null 2>&1 </dev/null &`
)

// scrubCorrupted damages the Primary's disk, and interrupts the replication to another node during a scrub and
// after it. The other disks must stay intact, and a repair must reach the Primary.
func (r *run) scrubCorrupted(ctx context.Context) error {
	intact := r.Nodes[1:]
	want, err := r.createCorrupted(ctx, r.Nodes, startWriter)
	if err != nil {
		return err
	}
	partition := r.Faults[slices.IndexFunc(r.Faults, func(f Fault) bool { return f.Effect == NodeOffline })]
	interrupt := func() error { return r.faults.inject(ctx, partition, intact[0], 15*time.Second) }
	for _, step := range []func() error{
		func() error { return errorOf(r.API.Scrubs.Start(ctx, corrupted, v1.ScrubRequest{NoRepair: true})) },
		interrupt,
		func() error { return r.scrubUntil(ctx, v1.ScrubDifferent, v1.ScrubRequest{NoRepair: true}) },
		interrupt,
		func() error { return r.awaitResynced(ctx, intact[0]) },
		func() error { return r.expectDisks(ctx, intact, want) },
		func() error { return r.scrubUntil(ctx, v1.ScrubRepaired, v1.ScrubRequest{Keep: intact[0]}) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	r.count("check: corruption repaired", 1)
	return r.verifyCorrupted(ctx, r.Nodes, want)
}

// scrubCopiedDamage adds a third replica to two that differ. It is a copy of one, and must not outvote the other.
func (r *run) scrubCopiedDamage(ctx context.Context) error {
	want, err := r.createCorrupted(ctx, r.Nodes[:2], "")
	if err != nil {
		return err
	}
	if err := r.runCommands(ctx, "resource create "+r.Nodes[2]+" "+corrupted+" --storage-pool "+Pool); err != nil {
		return err
	}
	if err := r.scrubUntil(ctx, v1.ScrubDifferent, v1.ScrubRequest{}); err != nil {
		return err
	}
	r.count("check: copied data does not vote", 1)
	return r.verifyCorrupted(ctx, r.Nodes[1:2], want)
}

// createCorrupted creates a resource, damages its disk on the first node, and then runs a script there. It returns the
// checksum of the intact data.
func (r *run) createCorrupted(ctx context.Context, nodes []string, script string) ([]byte, error) {
	err := r.runCommands(ctx, "resource-definition create "+corrupted, "volume-definition create "+corrupted+" 16M",
		"resource create "+strings.Join(nodes, " ")+" "+corrupted+" --storage-pool "+Pool)
	if err != nil {
		return nil, err
	}
	return r.Shell(ctx, nodes[0], corruptedDevices+"dd if=/dev/urandom of=$dev bs=1M count=16 oflag=direct\n"+
		readLastMiB+"\n"+damageLastMiB+"\n"+script, nil)
}

// awaitResynced waits until the kernel of a node shows all disks as UpToDate.
func (r *run) awaitResynced(ctx context.Context, node string) error {
	return r.await(ctx, "the resync of "+node, func(ctx context.Context) error {
		status, err := r.Shell(ctx, node, "drbdsetup status "+corrupted, nil)
		if err == nil && strings.Count(string(status), "disk:UpToDate") != len(r.Nodes) {
			err = fmt.Errorf("the status is %s", status)
		}
		return err
	})
}

// expectDisks reads the disks of some nodes.
func (r *run) expectDisks(ctx context.Context, nodes []string, want []byte) error {
	for _, node := range nodes {
		got, err := r.Shell(ctx, node, corruptedDevices+readLastMiB, nil)
		if err != nil {
			return err
		}
		if string(got) != string(want) {
			return newViolation("after a scrub, the disk of %s on %s has wrong data", corrupted, node)
		}
	}
	return nil
}

// verifyCorrupted stops the writer, reads the disks of some nodes, and then deletes the resource.
func (r *run) verifyCorrupted(ctx context.Context, nodes []string, want []byte) error {
	if _, err := r.Shell(ctx, r.Nodes[0], "rm -f /run/corrupted", nil); err != nil {
		return err
	}
	if err := r.expectDisks(ctx, nodes, want); err != nil {
		return err
	}
	return r.await(ctx, "delete "+corrupted, r.deleteCorrupted)
}

func (r *run) runCommands(ctx context.Context, lines ...string) error {
	for _, line := range lines {
		if err := r.CLI(ctx, "", strings.Fields(line)...); err != nil {
			return fmt.Errorf("%s: %w", line, err)
		}
	}
	return nil
}

// scrubUntil repeats a scrub that faults make fail.
func (r *run) scrubUntil(ctx context.Context, want v1.ScrubOutcome, in v1.ScrubRequest) error {
	return r.await(ctx, "a scrub with the result "+string(want), func(ctx context.Context) error {
		status, err := r.API.Scrubs.Get(ctx, corrupted)
		switch {
		case err != nil:
			return err
		case status.Running != nil:
			return fmt.Errorf("the scrub is %s", status.Running.Phase)
		case status.Last != nil && status.Last.Outcome == want:
			return nil
		case status.Last != nil && status.Last.Outcome != v1.ScrubDifferent:
			return newViolation("the result of the scrub is not %s: %+v", want, status.Last)
		}
		return errors.Join(fmt.Errorf("the last result is %+v", status.Last),
			errorOf(r.API.Scrubs.Start(ctx, corrupted, in)))
	})
}

func (r *run) deleteCorrupted(ctx context.Context) error {
	snapshots, err := r.API.Snapshots.View(ctx)
	if err != nil {
		return err
	}
	commands := []string{"resource-definition set-property " + corrupted + " Holdfast/TrashRetentionHours 0"}
	for _, s := range snapshots {
		if s.ResourceName == corrupted {
			commands = append(commands, "snapshot delete "+corrupted+" "+s.Name)
		}
	}
	return r.runCommands(ctx, append(commands, "resource-definition delete "+corrupted)...)
}
