package apply_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/apply"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// runApply runs 'apply' or 'export' against a cluster.
func runApply(t *testing.T, c *clustertest.Cluster, input string, args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	c.OtherClusters = map[string]*cluster.Cluster{"localhost": c.Cluster}
	app := &cli.App{Prog: "holdfast", Commands: []*cli.Command{apply.Command(), apply.ExportCommand()}, Env: cli.Env{
		Out: &out, Err: &errs, In: strings.NewReader(input), Getenv: func(string) string { return "" },
		Files: cli.Files{Root: t.TempDir()}, Transport: c}}
	return app.Run(t.Context(), args), out.String(), errs.String()
}

// unregisteredCluster returns a controller and three satellites that are not registered with it.
func unregisteredCluster(t *testing.T) *clustertest.Cluster {
	c := clustertest.New(t)
	c.Network = simhost.NewNetwork()
	for _, n := range []string{"n1", "n2", "n3"} {
		c.AddNode(n, 64<<20)
	}
	c.StartController()
	return c
}

// generator fills a cluster with random objects.
type generator struct {
	*rand.Rand
	c *clustertest.Cluster
}

func oneOf[T any](g generator, values ...T) T { return values[g.IntN(len(values))] }

func (g generator) props(extra ...string) map[string]string {
	out := map[string]string{}
	for _, pair := range append(extra, "Aux/a=1", "Aux/b=true") {
		if key, value, _ := strings.Cut(pair, "="); g.IntN(3) == 0 {
			out[key] = value
		}
	}
	return out
}

func (g generator) volumeNumbers(minCount int) (out []*int32) {
	for _, n := range g.Perm(4)[:minCount+g.IntN(3)] {
		out = append(out, new(int32(n)))
	}
	return out
}

func (g generator) flags() []string { return oneOf(g, nil, nil, []string{"GROSS_SIZE"}) }

func (g generator) populateCluster() {
	g.c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{
		OverrideProps: g.props("Autoplacer/Weights/MaxFreeSpace=2", "DrbdOptions/Net/max-buffers=4000")})
	for _, n := range []string{"n1", "n2", "n3"} {
		g.c.Register(n)
		g.c.Must("PUT", "/v1/nodes/"+n, v1.NodeModify{OverrideProps: g.props()})
	}
	g.c.Must("POST", "/v1/nodes/n1/storage-pools",
		v1.StoragePool{StoragePoolName: "client", ProviderKind: v1.ProviderKindDiskless, Props: g.props()})
	for _, name := range []string{"g1", "g2"} {
		g.c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: name, Description: oneOf(g, "", "no"),
			Props: g.props(), PeerSlots: oneOf(g, nil, new(v1.FlexInt(5))),
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(1 + g.IntN(3)))}})
		for _, n := range g.volumeNumbers(0) {
			g.c.Must("POST", "/v1/resource-groups/"+name+"/volume-groups",
				v1.VolumeGroup{VolumeNumber: n, Flags: g.flags(), Props: g.props()})
		}
	}
	g.c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "daily", FullCron: "0 2 * * *",
		IncCron: oneOf(g, "", "0 * * * *")})
	for i := range 4 {
		g.createResource(fmt.Sprintf("res%d", i))
	}
}

func (g generator) createResource(name string) {
	group := oneOf(g, "g1", "g2")
	if g.IntN(3) == 0 {
		g.c.Must("POST", "/v1/resource-groups/"+group+"/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: name,
			VolumeSizes: []int64{8192, 16384}, Partial: true, ResourceDefinitionProps: g.props()})
		return
	}
	d := v1.ResourceDefinition{Name: name, ExternalName: oneOf(g, "", "ext "+name), ResourceGroupName: group,
		Props:     g.props("DrbdOptions/Resource/on-no-quorum=suspend-io", "DrbdOptions/Resource/quorum=off"),
		LayerData: oneOf(g, nil, []v1.ResourceDefinitionLayer{{Type: v1.LayerTypeStorage}})}
	path := "/v1/resource-definitions/" + name
	g.c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &d})
	for _, n := range g.volumeNumbers(1) {
		g.c.Must("POST", path+"/volume-definitions", v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{
			VolumeNumber: n, SizeKiB: 8192 + 4*g.Int64N(4096), Flags: g.flags(), Props: g.props()}})
	}
	if g.IntN(2) == 0 {
		g.c.Must("PUT", path, v1.ResourceDefinitionModify{ReplicaCount: new(int32(1))})
	}
	if g.IntN(3) > 0 {
		g.c.Must("POST", path+"/autoplace", v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{}})
	}
}

// configuration reads the configuration directly from the controller's state, bypassing the code under test.
func configuration(w *model.World) map[string]any {
	diskfulCounts := map[string]int{}
	for r := range w.Resources.All {
		if r.Diskless == model.Diskful {
			diskfulCounts[r.Definition]++
		}
	}
	// An export contains the effective number of peer slots, which may be inherited.
	var definitions []model.Definition
	for d := range w.Definitions.All {
		definitions = append(definitions, *d)
		definitions[len(definitions)-1].DRBD.PeerSlots = drbdalloc.PeerSlots(w, d, nil)
	}
	props := maps.Clone(w.Props())
	delete(props, "Cluster/LocalID")
	return map[string]any{"props": props, "nodes": slices.Collect(w.Nodes.All), "pools": slices.Collect(w.Pools.All),
		"groups": slices.Collect(w.Groups.All), "schedules": slices.Collect(w.Schedules.All),
		"definitions": definitions, "disks": diskfulCounts}
}

// ignoreAllocatedFields returns options that ignore the fields that each cluster allocates for itself.
func ignoreAllocatedFields() []cmp.Option {
	allocated := []string{".UUID", ".Created", ".Secret", ".Minor", ".Port", `["DrbdCurrentGi"]`,
		`["DrbdPrimarySetOn"]`, ".DER",
		`["Linstor/Drbd/InitialUptoDateOn"]`}
	isAllocated := func(p cmp.Path) bool { return slices.Contains(allocated, p.Last().String()) }
	return []cmp.Option{cmpopts.EquateEmpty(), cmp.FilterPath(isAllocated, cmp.Ignore())}
}

func TestExportThenApplyReproducesCluster(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				from, to := unregisteredCluster(t), unregisteredCluster(t)
				defer from.Close()
				defer to.Close()
				generator{rand.New(rand.NewPCG(seed, 0)), from}.populateCluster()
				_, file, omitted := runApply(t, from, "", "export")
				if strings.Contains(omitted, "property ") || strings.Contains(omitted, "unknown") {
					t.Errorf("export output:\n%s", omitted)
				}
				if code, out, errs := runApply(t, to, file, "apply", "-f", "-"); code != 0 {
					t.Fatalf("apply: %s%s\nfile:\n%s", out, errs, file)
				}
				diff := cmp.Diff(configuration(from.World()), configuration(to.World()), ignoreAllocatedFields()...)
				if diff != "" {
					t.Errorf("(-exported +applied):\n%s", diff)
				}
				_, out, _ := runApply(t, to, file, "apply", "-f", "-")
				if out != "The cluster already matches the file.\n" {
					t.Errorf("output of the second apply:\n%s", out)
				}
			})
		})
	}
}

func TestApplyKeepsLowerReplicaCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		file := "resources:\n- {name: data, resource_group: two, replica_count: 1, volumes: [{size: 8M}]}\n"
		if code, out, errs := runApply(t, c, file, "apply", "-f", "-"); code != 0 {
			t.Fatalf("apply: %s%s", out, errs)
		}
		d, _ := c.World().Definitions.Get("data")
		if replicas := slices.Collect(c.World().Resources.Under("data")); d.ReplicaCount != 1 || len(replicas) != 1 {
			t.Errorf("the count is %d, and there are %d replicas; want 1", d.ReplicaCount, len(replicas))
		}
	})
}

func TestApplyResizesVolumeByNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unregisteredCluster(t)
		defer c.Close()
		applyAndCheck := func(volumes string, wantOK bool, want map[int]int64) {
			t.Helper()
			file := "resources: [{name: db, definitions_only: true, volumes: [" + volumes + "]}]"
			code, out, errs := runApply(t, c, file, "apply", "-f", "-")
			got := map[int]int64{}
			if d, ok := c.World().Definitions.Get("db"); ok {
				for _, v := range d.Volumes {
					got[v.Number] = v.SizeKiB >> 10
				}
			}
			if (code == 0) != wantOK || !maps.Equal(got, want) {
				t.Fatalf("%s: exit code %d, sizes %v: %s%s", volumes, code, got, out, errs)
			}
		}
		applyAndCheck("{volume_number: 1, size: 10M}, {volume_number: 2, size: 20M}", true, map[int]int64{1: 10, 2: 20})
		applyAndCheck("{size: 10M}, {size: 900M}", false, map[int]int64{1: 10, 2: 20})
		applyAndCheck("{volume_number: 2, size: 900M}", true, map[int]int64{1: 10, 2: 900})
	})
}

func TestExportListsOmittedObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.BackUp(v1.BackupCreate{RscName: "aa", SnapName: "kept"})
		c.Must("PUT", "/v1/key-value-store/notes", v1.KeyValueStoreModify{OverrideProps: map[string]string{"a": "b"}})
		c.Must("PUT", "/v1/node-connections/n1/n2",
			v1.NodeConnectionModify{OverrideProps: map[string]string{"Aux/a": "b"}})
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "daily", FullCron: "0 2 * * *"})
		c.Must("PUT", clustertest.BackupsPath+"/schedule/daily/enable", v1.BackupSchedule{RscName: "aa"})
		_, _, omitted := runApply(t, c, "", "export")
		for _, want := range []string{"replicas of: aa", "s3r", "aa/kept", "notes", "n1/n2", "Schedule/",
			"passphrase"} {
			if !strings.Contains(omitted, want) {
				t.Errorf("the export does not list %q as omitted:\n%s", want, omitted)
			}
		}
	})
}
