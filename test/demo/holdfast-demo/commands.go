package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// command is a fault or an action of an application. It returns when the controller shows the effect.
type command struct {
	name, args, help string
	run              func(*demo, context.Context, target) (string, error)
}

// target holds the arguments of a command.
type target struct {
	node     *node
	resource string
}

func commands() []command {
	return []command{
		{"fail-node", "NODE", "cut the node's power", (*demo).failNode},
		{"start-node", "NODE", "boot the node again", (*demo).startNode},
		{"split-brain", "RESOURCE", "write different data on both sides of a network partition", (*demo).splitBrain},
		{"fill-pool", "NODE", "use up all space in the node's storage pool 'data'", (*demo).fillPool},
		{"free-pool", "NODE", "undo fill-pool", (*demo).freePool},
		{"slow-disk", "NODE", "make the node's disks slow in the I/O statistics, or fast again", (*demo).slowDisk},
		{"fail-disk", "NODE RESOURCE", "cause an I/O error on the disk of a replica", (*demo).failDisk},
		{"corrupt", "NODE RESOURCE", "silently change the data on the disk of a replica", (*demo).corrupt},
		{"use", "NODE RESOURCE", "open the volume as an application would, and write to it", (*demo).use},
		{"release", "NODE RESOURCE", "close the volume", (*demo).release},
		{"read", "NODE RESOURCE", "print the data on the node's disk (from a peer if it has none)", (*demo).read},
	}
}

func (c command) synopsis() string { return c.name + " " + c.args }

func (d *demo) execute(ctx context.Context, words []string) (string, error) {
	all := commands()
	i := slices.IndexFunc(all, func(c command) bool { return len(words) > 0 && c.name == words[0] })
	if i < 0 {
		return "", errors.New("unknown command\n" + usage())
	}
	c, params := all[i], strings.Fields(all[i].args)
	if len(words)-1 != len(params) {
		return "", errors.New("usage: holdfast-demo " + c.synopsis())
	}
	var t target
	for j, word := range words[1:] {
		if params[j] == "RESOURCE" {
			t.resource = word
			continue
		}
		t.node = d.nodes[word]
		if t.node == nil {
			return "", fmt.Errorf("there is no simulated node %s; the nodes are %s", word,
				strings.Join(slices.Sorted(maps.Keys(d.nodes)), ", "))
		}
	}
	needsPower := t.node != nil && !strings.HasSuffix(c.name, "-node")
	if needsPower && t.node.stop == nil {
		return "", fmt.Errorf("%[1]s has no power; run 'holdfast-demo start-node %[1]s' first", t.node.name)
	}
	return c.run(d, ctx, t)
}

func (d *demo) failNode(ctx context.Context, t target) (string, error) {
	t.node.powerOff()
	return t.node.name + " has lost power.", d.awaitNode(ctx, t.node.name, false)
}

func (d *demo) startNode(ctx context.Context, t target) (string, error) {
	if err := t.node.powerOn(); err != nil {
		return "", err
	}
	return t.node.name + " is running.", d.awaitNode(ctx, t.node.name, true)
}

func (d *demo) fillPool(ctx context.Context, t target) (string, error) {
	t.node.setPoolFull(true)
	return "Storage pool data on " + t.node.name + " is full.", d.awaitPool(ctx, t.node.name, true)
}

func (d *demo) freePool(ctx context.Context, t target) (string, error) {
	t.node.setPoolFull(false)
	return "Storage pool data on " + t.node.name + " has free space.", d.awaitPool(ctx, t.node.name, false)
}

func (d *demo) slowDisk(_ context.Context, t target) (string, error) {
	if t.node.diskIsSlow.CompareAndSwap(true, false) {
		return "The disks of " + t.node.name + " are fast again.", nil
	}
	t.node.diskIsSlow.Store(true)
	return "The disks of " + t.node.name + " are slow.", nil
}

func (d *demo) failDisk(ctx context.Context, t target) (string, error) {
	if disk := t.node.drbd.Inspect(t.resource, 0).Disk; disk == "" || disk == diskless {
		return "", fmt.Errorf("%s has no DRBD replica with a disk on %s", t.resource, t.node.name)
	}
	t.node.drbd.FailDisk(t.resource, 0)
	return fmt.Sprintf("The disk of %s on %s has failed.", t.resource, t.node.name),
		d.awaitReplica(ctx, t, func(r v1.ResourceWithVolumes) bool { return diskState(r) != upToDate })
}

func (d *demo) corrupt(_ context.Context, t target) (string, error) {
	if disk := t.node.drbd.Inspect(t.resource, 0).Disk; disk != upToDate {
		return "", fmt.Errorf("%s has no up-to-date DRBD replica on %s", t.resource, t.node.name)
	}
	t.node.drbd.Corrupt(t.resource, 0, "corrupted on "+t.node.name)
	return fmt.Sprintf("The data of %s on %s is corrupted.", t.resource, t.node.name), nil
}

func (d *demo) use(ctx context.Context, t target) (string, error) {
	device, err := d.device(ctx, t)
	if err != nil {
		return "", err
	}
	if err := t.node.machine.HoldOpen(device); err != nil {
		return "", fmt.Errorf("cannot open %s on %s: %w", device, t.node.name, err)
	}
	data := d.nextData(t.node)
	if err := t.node.machine.WriteContent(device, simhost.KeyUserData, data); err != nil {
		return "", fmt.Errorf("cannot write to %s on %s: %w", device, t.node.name, err)
	}
	return fmt.Sprintf("%s has opened %s and written %q.", t.node.name, device, data), d.awaitUse(ctx, t, true)
}

func (d *demo) release(ctx context.Context, t target) (string, error) {
	device, err := d.device(ctx, t)
	if err != nil {
		return "", err
	}
	if err := t.node.machine.Release(device); err != nil {
		return "", fmt.Errorf("cannot close %s on %s: %w", device, t.node.name, err)
	}
	return fmt.Sprintf("%s has closed %s.", t.node.name, device), d.awaitUse(ctx, t, false)
}

// read takes the data from the simulated host, so that it is evidence that does not depend on the controller.
func (d *demo) read(ctx context.Context, t target) (string, error) {
	if view := t.node.drbd.Inspect(t.resource, 0); view.Disk != "" && view.Disk != diskless {
		return view.Data, nil
	}
	device, err := d.device(ctx, t)
	if err != nil {
		return "", err
	}
	return t.node.machine.ReadContent(device, simhost.KeyUserData), nil
}

// nextData returns data that differs from all earlier writes.
func (d *demo) nextData(n *node) string {
	d.writes++
	return fmt.Sprintf("write %d from %s", d.writes, n.name)
}

// splitBrain isolates the last up-to-date replica, and writes to it and to the first one.
func (d *demo) splitBrain(ctx context.Context, t target) (string, error) {
	var sides []*node
	for _, name := range slices.Sorted(maps.Keys(d.nodes)) {
		view := d.nodes[name].drbd.Inspect(t.resource, 0)
		if view.Primary {
			return "", fmt.Errorf("%[2]s is in use; run 'holdfast-demo release %[1]s %[2]s' first", name, t.resource)
		}
		if view.Disk == upToDate {
			sides = append(sides, d.nodes[name])
		}
	}
	if len(sides) < 2 {
		return "", fmt.Errorf("%s does not have two up-to-date DRBD replicas", t.resource)
	}
	first, last := sides[0], sides[len(sides)-1]
	firstData, lastData := d.nextData(first), d.nextData(last)
	d.network.Isolate(last.name)
	err := errors.Join(first.drbd.WriteIgnoringQuorum(t.resource, firstData),
		last.drbd.WriteIgnoringQuorum(t.resource, lastData))
	d.network.HealAll()
	if err != nil {
		return "", fmt.Errorf("cannot write to %s: %w", t.resource, err)
	}
	return fmt.Sprintf("%s was cut off and ignored quorum. It now has %q, and %s has %q.",
		last.name, lastData, first.name, firstData), d.awaitSplitBrain(ctx, t.resource)
}
