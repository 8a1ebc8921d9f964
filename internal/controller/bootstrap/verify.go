package bootstrap

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	testVolumeKiB = 16 << 10
	// maxTestPeers limits the number of nodes that share a test volume with the first.
	maxTestPeers = 4
	// peersScript asks DRBD whether a resource has the given number of UpToDate peers.
	peersScript = `test "$(drbdsetup status "$1" | grep -c peer-disk:UpToDate)" -ge "$2" ||
	{ echo "it is not connected to all other nodes; check the TCP ports 7000 to 7999" >&2; exit 1; }`
	// These scripts transfer 1 MiB, bypassing the page cache.
	writeScript = `test -b "$1"; dd of="$1" bs=1M count=1 iflag=fullblock oflag=direct conv=fsync,nocreat status=none`
	readScript  = `test -b "$1"; dd if="$1" bs=1M count=1 iflag=direct status=none`
)

// verify checks that data written on the first host arrives on every other host.
func (in *Installer) verify(ctx context.Context) error {
	if len(in.hosts) == 1 {
		return in.verifyOn(ctx, in.hosts)
	}
	for peers := range slices.Chunk(in.hosts[1:], maxTestPeers) {
		if err := in.verifyOn(ctx, append([]*host{in.first()}, peers...)); err != nil {
			return err
		}
	}
	return nil
}

// testVolume returns the name of the test volume. It contains the installation's ID, so it cannot be the name
// of a user's volume.
func (in *Installer) testVolume() string { return "init-test-" + in.id }

// verifyOn tests a volume with a replica on each of hosts. After a failure, the volume is kept for diagnosis
// until the next run.
func (in *Installer) verifyOn(ctx context.Context, hosts []*host) error {
	if err := in.deleteTestVolume(ctx); err != nil {
		return err
	}
	device, err := in.createTestVolume(ctx, hosts)
	if err != nil {
		return err
	}
	data := make([]byte, 1<<20)
	_, _ = rand.Read(data) // never fails
	if _, err := in.run(ctx, hosts[0], writeScript, data, device); err != nil {
		return fmt.Errorf("cannot write to %s on %s: %s", device, hosts[0].name, describe(err))
	}
	for _, h := range hosts {
		// Opening the device fails while udev on the writer is still probing it.
		var got string
		err := await(ctx, func() (err error) {
			if len(hosts) > 1 {
				if _, err := in.run(ctx, h, peersScript, nil, in.testVolume(), fmt.Sprint(len(hosts)-1)); err != nil {
					return err
				}
			}
			got, err = in.run(ctx, h, readScript, nil, device)
			return err
		})
		if err != nil {
			return fmt.Errorf("cannot read %s on %s: %s", device, h.name, describe(err))
		}
		if got != string(data) {
			return fmt.Errorf("%s on %s does not return the data that was written on %s", device, h.name, hosts[0].name)
		}
		fmt.Fprintf(in.Out, "      %s: data verified\n", h.name)
	}
	return in.deleteTestVolume(ctx)
}

// createTestVolume returns the path of the volume's device once all replicas are UpToDate.
func (in *Installer) createTestVolume(ctx context.Context, hosts []*host) (device string, err error) {
	var names []string
	for _, h := range hosts {
		names = append(names, h.name)
	}
	group := resourceGroup
	if in.Local {
		group = model.DefaultGroup
	}
	_, err = in.api.ResourceGroups.Spawn(ctx, group, v1.ResourceGroupSpawn{
		ResourceDefinitionName: in.testVolume(), VolumeSizes: []int64{testVolumeKiB},
		SelectFilter:            &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(len(hosts))), NodeNameList: names},
		ResourceDefinitionProps: map[string]string{prop.KeyTrashRetention: "0"},
	})
	if err != nil {
		return "", err
	}
	err = await(ctx, func() error {
		replicas, err := in.api.Resources.View(ctx, client.Filter("resources", in.testVolume()))
		if err != nil {
			return err
		}
		for _, name := range names {
			if device = in.upToDateDevice(replicas, name); device == "" {
				return fmt.Errorf("the replica on %s is not UpToDate; check that the TCP ports 7000 to 7999 are open "+
					"between all nodes, and see 'holdfast explain resource %s'", name, in.testVolume())
			}
		}
		return nil
	})
	if err == nil && !in.Local && !strings.HasPrefix(device, "/dev/drbd") {
		err = fmt.Errorf("the test volume has the device %s instead of a DRBD device; check the layers of the "+
			"resource group %s", device, resourceGroup)
	}
	return device, err
}

// upToDateDevice returns the device of a node's replica, or "" if that is missing or not UpToDate.
func (in *Installer) upToDateDevice(replicas []v1.ResourceWithVolumes, node string) string {
	for _, r := range replicas {
		if !strings.EqualFold(r.NodeName, node) || len(r.Volumes) == 0 {
			continue
		}
		if v := r.Volumes[0]; in.withoutDRBD || (v.State != nil && v.State.DiskState == "UpToDate") {
			return v.DevicePath
		}
	}
	return ""
}

// deleteTestVolume deletes the volume, if it exists. It retries while the volume is still reported as in use.
func (in *Installer) deleteTestVolume(ctx context.Context) error {
	return await(ctx, func() error {
		if _, err := in.api.ResourceDefinitions.Get(ctx, in.testVolume()); client.IsNotFound(err) {
			return nil
		}
		_, err := in.api.ResourceDefinitions.Delete(ctx, in.testVolume())
		return errors.Join(errors.New("the test volume has not been deleted"), err)
	})
}
