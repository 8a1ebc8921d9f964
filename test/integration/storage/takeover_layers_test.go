package storage_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const linstorSubsystem = "/sys/kernel/config/nvmet/subsystems/LS-NVMe_vol"

// layeredCluster is a cluster in which LINSTOR has exported a dm-cache on a bcache from n1 over NVMe, and has put a
// write cache on top of it on n2.
type layeredCluster struct{ nvmeCluster }

// run runs commands whose arguments are separated by spaces. The text after " < " is the input, and the text
// after " --table " is one argument.
func (c layeredCluster) run(node string, lines ...string) (output string) {
	c.t.Helper()
	for _, line := range lines {
		line, input, _ := strings.Cut(line, " < ")
		line, table, hasTable := strings.Cut(line, " --table ")
		cmd := hostio.Command(strings.Fields(line)...)
		if cmd.Stdin = []byte(input); hasTable {
			cmd.Argv = append(cmd.Argv, "--table", table)
		}
		r, err := hostio.RunChecked(c.t.Context(), c.Node(node).Machine, cmd)
		if err != nil {
			c.t.Fatal(err)
		}
		output = strings.TrimSpace(string(r.Stdout))
	}
	return output
}

func (c layeredCluster) image(node, suffix string, kib int) string {
	path := "/pool/vol" + suffix + "_00000.img"
	return c.run(node, fmt.Sprintf("truncate --size=%d %s", kib<<10, path), "losetup --find --show "+path)
}

// newLayeredCluster sets up the devices. The device with the suffix foreign is not the device of the volume.
func newLayeredCluster(t *testing.T, foreign string) layeredCluster {
	t.Helper()
	c := layeredCluster{nvmeCluster{newNVMeCluster(t), t}}
	t.Cleanup(c.Close)
	for _, name := range []string{"n1", "n2"} {
		n := c.Node(name)
		n.Stop()
		simhost.NewBcache(n.Machine)
		simhost.NewThrottles(n.Machine)
		n.Start(c.Logger())
	}
	c.waitUntilIdle()
	devices := map[string]string{"": c.image("n1", "", 65544), "export": "/dev/mapper/linstor_cache_vol_00000"}
	for _, suffix := range []string{".bcache", ".dmcache_cache", ".dmcache_meta"} {
		devices[suffix] = c.image("n1", suffix, 4112) // less than Holdfast would allocate
	}
	devices[foreign] = c.image("n1", ".foreign", 65536)
	const format = "make-bcache --cset-uuid 11111111-2222-4333-8444-555555555555 "
	const register, port = "tee /sys/fs/bcache/register_quiet < ", "/sys/kernel/config/nvmet/ports/1"
	const namespace = linstorSubsystem + "/namespaces/1"
	address := c.Node("n1").Address
	c.run("n1", "modprobe bcache", format+"--writeback -B "+devices[""], format+"-C "+devices[".bcache"],
		register+devices[""], register+devices[".bcache"],
		"dmsetup create linstor_cache_vol_00000 --table 0 131072 cache "+devices[".dmcache_meta"]+" "+
			devices[".dmcache_cache"]+" /dev/bcache0 4096 1 writeback smq 0",
		"modprobe nvmet", "mkdir "+linstorSubsystem, "tee "+linstorSubsystem+"/attr_allow_any_host < 1",
		"mkdir "+namespace, "tee "+namespace+"/device_path < "+devices["export"],
		"tee "+namespace+"/device_uuid < 66666666-2222-4333-8444-555555555555", "tee "+namespace+"/enable < 1",
		"mkdir "+port, "tee "+port+"/addr_traddr < "+address, "tee "+port+"/addr_trtype < tcp",
		"tee "+port+"/addr_trsvcid < 4420", "tee "+port+"/addr_adrfam < ipv4",
		"ln -s "+linstorSubsystem+" "+port+"/subsystems/LS-NVMe_vol")
	c.run("n2", "modprobe nvme-tcp", "nvme connect --transport=tcp --nqn=LS-NVMe_vol --trsvcid=4420 --traddr="+address,
		"dmsetup create linstor_writecache_vol_00000 --table 0 131072 writecache s /dev/nvme0n1 "+
			c.image("n2", ".cache", 3280)+" 4096 0")
	return c
}

// adopt adds the resource as the conversion of LINSTOR's database does, and returns the differences that were found
// beforehand. The takeover may only tag devices.
func (c layeredCluster) adopt() (differences string) {
	c.t.Helper()
	parts := map[string][]string{"n1": {".bcache", ".dmcache_cache", ".dmcache_meta"}, "n2": {".cache"}}
	_, err := c.Controller().Engine().Do(c.t.Context(), "test", func(tx *model.Tx) error {
		stack := []v1.LayerType{"WRITECACHE", "NVME", "CACHE", "BCACHE", "STORAGE"}
		tx.PutDefinition(&model.Definition{Name: "vol", UUID: tx.NewUUID(), Group: model.DefaultGroup, Stack: stack,
			Props: map[string]string{"Writecache/Size": "5%", "Cache/OpMode": "writeback",
				"BCache/Writeback": "true"},
			Volumes: []model.VolumeDefinition{{UUID: tx.NewUUID(), SizeKiB: 65536, Minor: -1}}})
		for _, node := range []string{"n1", "n2"} {
			r := &model.Resource{Definition: "vol", Node: node, UUID: tx.NewUUID(), Stack: stack, Created: new(tx.Now),
				Volumes: []model.Volume{{UUID: tx.NewUUID(), Pool: "pool", Created: true, TakeOver: true}}}
			v := &r.Volumes[0]
			for _, suffix := range parts[node] {
				v.Parts = append(v.Parts, model.VolumePart{Suffix: suffix, Pool: "pool", SizeKiB: 4})
			}
			if node == "n2" {
				r.Diskless, v.Pool = model.NVMeInitiator, model.DefaultDisklessPool
			}
			tx.PutResource(r)
			m := c.Node(node).Machine
			m.ForgetCommands()
			for _, s := range satserver.Differences(c.t.Context(), m, nil, desired.Node(tx.World, node, link.Fence{})) {
				differences += fmt.Sprintf("%s: %+v %+v\n", node, s, s.Problem)
			}
		}
		return nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.waitUntilIdle()
	for node := range parts {
		for _, cmd := range mutatingCommands(c.Node(node)) {
			if !strings.Contains(cmd, "--setuuid") {
				c.t.Errorf("%s ran an unexpected command: %s", node, cmd)
			}
		}
	}
	return differences
}

// TestTakeOverLayers checks that dirty caches and an NVMe connection are taken over while they are in use, and that
// they can be restarted, grown and deleted afterwards.
func TestTakeOverLayers(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	synctest.Test(t, func(t *testing.T) {
		c := newLayeredCluster(t, "none")
		const top = "/dev/mapper/linstor_writecache_vol_00000"
		m := c.Node("n2").Machine
		if err := errors.Join(m.WriteContent(top, simhost.KeyUserData, "dirty"), m.HoldOpen(top)); err != nil {
			t.Fatal(err)
		}
		const readIDs = "grep -H . " + linstorSubsystem + "/attr_serial " +
			linstorSubsystem + "/namespaces/1/device_uuid"
		ids := c.run("n1", readIDs)
		if differences := c.adopt(); differences != "" {
			t.Error(differences)
		}
		check := func(when string) {
			c.waitUntilIdle()
			for r := range c.World().Resources.Under("vol") {
				if st := c.status(r.Node); r.Volumes[0].TakeOver || st.Progress != model.ProgressReady {
					t.Fatalf("%s: %+v, %v", when, st, st.Problem)
				}
			}
			if got := c.run("n1", readIDs); got != ids {
				t.Errorf("%s: identifiers = %s, want %s", when, got, ids)
			}
			c.expectData("n2", "dirty")
		}
		check("after the takeover")
		c.Reboot("n1")
		c.Reboot("n2")
		check("after a reboot")
		// A bcache below another layer grows only when it is restarted.
		c.Call("PUT", "/v1/resource-definitions/vol/volume-definitions/0", map[string]int{"size_kib": 131072})
		c.waitUntilIdle()
		c.Reboot("n1")
		check("after a resize")
		if got := m.DeviceSize(top); got != 128<<20 {
			t.Errorf("size after the resize = %d", got)
		}
		c.Must("DELETE", "/v1/resource-definitions/vol/resources/n2", nil)
		c.waitUntilIdle()
		c.expectRemoved("n2", "dirty")
		c.Must("DELETE", "/v1/resource-definitions/vol", nil)
		c.waitUntilIdle()
		for _, pattern := range []string{"/pool/vol_*", "/pool/vol.*cache*", "/sys/fs/bcache/*-*", linstorSubsystem} {
			if left, _ := c.Node("n1").Machine.Glob(t.Context(), pattern); len(left) > 0 {
				t.Errorf("left after the deletion: %q", left)
			}
		}
	})
}

// TestTakeOverForeignLayers checks that a device is not taken over merely because it has the expected name.
func TestTakeOverForeignLayers(t *testing.T) {
	for foreign, want := range map[string]string{
		".bcache": "superblock", ".dmcache_cache": "its table has", "export": "is not the device of volume 0",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newLayeredCluster(t, foreign)
			if differences := c.adopt(); !strings.Contains(differences, want) {
				t.Errorf("%s: differences = %s", foreign, differences)
			}
			r, _ := c.World().Resources.Get("vol", "n1")
			tagged := foreign != "export" && len(mutatingCommands(c.Node("n1"))) > 0
			if !r.Volumes[0].TakeOver || r.LayerIDs["nvme/serial"] != "" || tagged {
				t.Errorf("%s was taken over: %+v", foreign, r)
			}
		})
	}
}

// TestTakeOverCacheBelowDRBD checks that DRBD keeps its disk, whether the cache below it is taken over or refused.
func TestTakeOverCacheBelowDRBD(t *testing.T) {
	for options, adoptable := range map[string]bool{"4096 0": true, "512 0": false, "4096 2 start_sector 8": false} {
		synctest.Test(t, func(t *testing.T) {
			p := linstorPools[1]
			p.device = "/dev/mapper/linstor_writecache_web_00000"
			p.create = [][]string{p.create[0],
				{"lvcreate", "--config", p.create[0][2], "--size", "3280k", "--name", "web.cache_00000", "vg", "--yes"},
				{"dmsetup", "create", "linstor_writecache_web_00000", "--table",
					"0 139264 writecache s /dev/vg/web_00000 /dev/vg/web.cache_00000 " + options}}
			c := clusterUnderLinstor(t, p)
			importResource(t, c, p.name, true, func(r *model.Resource) {
				if r.Diskless == model.Diskful {
					r.Stack = []v1.LayerType{"DRBD", "WRITECACHE", "STORAGE"}
					r.Props = map[string]string{"Writecache/Size": "50%"}
					r.Volumes[0].Parts = []model.VolumePart{{Suffix: ".cache", Pool: p.name, SizeKiB: 4}}
				}
			})
			n := c.Node("n1")
			if r, _ := c.World().Resources.Get("web", "n1"); r.Volumes[0].TakeOver == adoptable {
				t.Errorf("%s: volume = %+v", options, r.Volumes[0])
			}
			for _, cmd := range mutatingCommands(n) {
				adopts := strings.Contains(cmd, "--setuuid") || strings.HasSuffix(cmd, " adjust web")
				if allowed := adoptable && adopts; !allowed && !strings.Contains(cmd, "--addtag") {
					t.Errorf("%s: unexpected command: %s", options, cmd)
				}
			}
			if events := strings.Join(n.DRBD.Events(), "\n"); strings.Contains(events, " disk:D") {
				t.Errorf("%s: the disk was detached:\n%s", options, events)
			}
			if v := n.DRBD.Inspect("web", 0); v.Data != "precious" || !v.Primary {
				t.Errorf("%s: %+v", options, v)
			}
		})
	}
}
