package placer

import (
	"iter"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Each case makes node a or its pool p unsuitable in one way and checks the decision.
func TestFilters(t *testing.T) {
	type in struct {
		n *Node
		p *Pool
		q *Query
		d *[]Replica
	}
	tests := []struct {
		name   string
		modify func(in)
		code   Code
		reason string
	}{
		{"diskless pool", func(x in) { x.p.Diskless, x.p.Kind = true, v1.ProviderKindDiskless },
			CodeDisklessMismatch, "not a pool for diskful replicas"},
		{"unknown node", func(x in) { x.n.Name = "z" }, CodeUnknownNode, "the node is unknown"},
		{"offline", func(x in) { x.n.Online, x.n.OfflineReason = false, "no answer for 5 s" },
			CodeOffline, "the node is offline (no answer for 5 s)"},
		{"min IO size", func(x in) { x.q.MinIOSizeBytes, x.p.MinIOSizeBytes = 512, 4096 },
			CodeMinIOSize, "the pool's minimum IO size is 4096 bytes, " +
				"but the resource has been used with a block size of 512"},
		{"deleting", func(x in) { x.n.Deleting = true }, CodeDeleting, "the node is being deleted"},
		{"evacuating", func(x in) { x.n.Evacuating = true }, CodeEvacuating, "the node is being evacuated"},
		{"evicted", func(x in) { x.n.Evicted = true }, CodeEvicted, "the node is evicted"},
		{"not listed", func(x in) { x.q.NodeNames = []string{"B", "c"} },
			CodeNotListed, "the node is not one of the requested nodes: B, c"},
		{"same value", func(x in) { x.q.ReplicasOnSame, x.n.Props["s"] = []string{"s=1"}, "2" },
			CodeReplicasOnSame, "replicas_on_same requires s=1, the node has s=2"},
		{"same value missing", func(x in) { x.q.ReplicasOnSame = []string{"t=1"} },
			CodeReplicasOnSame, "replicas_on_same requires t=1, the node has no property t"},
		{"same key missing", func(x in) { x.q.ReplicasOnSame = []string{"t"} },
			CodeReplicasOnSame, "replicas_on_same requires t, the node has no property t"},
		{"same as deployed", func(x in) {
			x.q.ReplicasOnSame, x.n.Props["s"] = []string{"s"}, "2"
			*x.d = []Replica{replica("b")}
		}, CodeReplicasOnSame, "replicas_on_same requires s=1, the node has s=2"},
		{"forbidden value", func(x in) { x.q.ReplicasOnDifferent, x.n.Props["s"] = []string{"s=2"}, "2" },
			CodeForbiddenValue, "replicas_on_different excludes nodes with s=2"},
		{"value taken", func(x in) { x.q.ReplicasOnDifferent = []string{"s"}; *x.d = []Replica{replica("b")} },
			CodeReplicasOnDifferent, "nodes with s=1 already hold 1 replica, and the limit is 1"},
		{"value full", func(x in) {
			x.q.XReplicasOnDifferent = map[string]int{"s": 2}
			*x.d = []Replica{replica("b"), replica("c")}
		}, CodeReplicasOnDifferent, "nodes with s=1 already hold 2 replicas, and the limit is 2"},
		{"no value taken", func(x in) { x.q.ReplicasOnDifferent = []string{"t"}; *x.d = []Replica{replica("b")} },
			CodeReplicasOnDifferent, "nodes with no property t already hold 1 replica, and the limit is 1"},
		{"pool is not an autoplace target", func(x in) {
			x.p.NoAutoplace = true
		}, CodeAutoplaceTarget, "AutoplaceTarget is false for the storage pool"},
		{"pool is not an autoplace target on an explicit node", func(x in) {
			x.p.NoAutoplace, x.n.NoAutoplace, x.q.ExplicitNode = true, true, true
		},
			CodeAutoplaceTarget, "AutoplaceTarget is false for the storage pool"},
		{"node is not an autoplace target", func(x in) {
			x.n.NoAutoplace = true
		}, CodeAutoplaceTarget, "AutoplaceTarget is false for the node or the controller"},
		{"layer", func(x in) {
			x.n.Layers = layers(v1.LayerTypeStorage)
			x.n.UnsupportedReasons = map[string]string{"DRBD": "kernel module not loaded"}
			x.q.LayerStack = []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
		}, CodeLayer, "the node does not support DRBD (kernel module not loaded)"},
		{"provider", func(x in) { x.n.Providers = nil }, CodeProvider, "the node does not support LVM"},
		{"has diskful", func(x in) {
			*x.d = []Replica{replica("a")}
		}, CodeAlreadyHasReplica, "the node already has a diskful replica"},
		{"still deleting", func(x in) { *x.d = []Replica{{Node: "A", Diskless: true, Deleting: true}} },
			CodeAlreadyHasReplica, "a replica on the node is still being deleted"},
		{"not with", func(x in) {
			x.q.NotWith = []string{"other"}
			x.q.Resources = func(string) iter.Seq[string] { return slices.Values([]string{"x", "OTHER"}) }
		}, CodeDoNotPlaceWith, "the node has resource other, which must not be on the same node"},
		{"not with lookup", func(x in) {
			x.q.NotWith = []string{"other"}
			x.q.HasResource = func(node, name string) bool { return node == "a" && name == "other" }
		}, CodeDoNotPlaceWith, "the node has resource other, which must not be on the same node"},
		{"not with regex", func(x in) {
			x.q.NotWithRegex = regexp.MustCompile("(?i:b-)")
			x.q.Resources = func(string) iter.Seq[string] { return slices.Values([]string{"x", "mydB-2", "mydb-1"}) }
		}, CodeDoNotPlaceWith, "the node has resource mydb-1, which must not be on the same node"},
		{"veto", func(x in) { x.q.Veto = map[string]string{"a": "needs zstd"} }, CodeRequirementNotMet, "needs zstd"},
		{"capacity unknown", func(x in) {
			x.p.CapacityKnown = false
		}, CodeNoCapacity, "the capacity of the pool is unknown"},
		{"pool unusable", func(x in) {
			x.p.CapacityKnown = false
			x.p.Problem = &v1.ApiCallRc{Cause: "no such pool", Correction: "Run zpool import tank."}
		}, CodeNoCapacity, "the pool cannot be used (no such pool. Run zpool import tank.)"},
		{"space", func(x in) { x.p.FreeKiB = 3*gib + gib/4 }, CodeNotEnoughSpace,
			"needs 10 GiB, 3.25 GiB usable: free 3.25 GiB"},
		{"space pending", func(x in) { x.p.FreeKiB, x.p.PendingKiB = 12*gib, 3*gib }, CodeNotEnoughSpace,
			"needs 10 GiB, 9 GiB usable: free 12 GiB − pending 3 GiB"},
		{"thin by free", func(x in) { *x.p = *thinPool("a", "p", 3, 100) }, CodeNotEnoughSpace,
			"needs 10 GiB, 3 GiB usable: free 3 GiB × ratio 1.0"},
		{"thin by total", func(x in) {
			*x.p = *thinPool("a", "p", 60, 100)
			x.p.ReservedKiB = 95 * gib
		}, CodeNotEnoughSpace,
			"needs 10 GiB, 5 GiB usable: total 100 GiB × ratio 1.0 − committed 95 GiB"},
		{"thin low", func(x in) {
			*x.p = *thinPool("a", "p", 15, 200)
			x.p.MinThinFree = DefaultMinThinFree()
		}, CodeThinFree,
			"the thin pool has only 15 GiB free, but property Autoplacer/MinThinFreeSpace requires 20 GiB " +
				"(10% of 200 GiB)"},
		{"thin low size", func(x in) {
			*x.p = *thinPool("a", "p", 15, 200)
			x.p.MinThinFree = MinThinFree{KiB: 16 * gib}
		}, CodeThinFree,
			"the thin pool has only 15 GiB free, but property Autoplacer/MinThinFreeSpace requires 16 GiB"},
		{"pool list", func(x in) {
			x.q.StoragePools = []string{"ssd"}
		}, CodePoolNotListed, "the pool is not one of the requested pools: ssd"},
		{"providers", func(x in) {
			x.q.Providers = []v1.ProviderKind{v1.ProviderKindZfs}
		}, CodeKindNotListed, "kind LVM is not one of the requested provider kinds"},
		{"shared space", func(x in) {
			x.p.SharedSpace = "san"
			r := replica("b")
			r.SharedSpace = "san"
			*x.d = []Replica{r}
		}, CodeSharedSpace, "the replica on node b already uses shared space san"},
		{"mixing", func(x in) {
			r := replica("b")
			r.Kind = v1.ProviderKindZfs
			*x.d = []Replica{r}
		}, CodeMixing, "kind LVM cannot be mixed with the pool kinds of the existing replicas: ZFS on node b"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			nodes := []*Node{node("a", "s", "1"), node("b", "s", "1"), node("c", "s", "1")}
			pools := []*Pool{pool("a", "p", 50), pool("b", "p", 50), pool("c", "p", 50)}
			q := Query{PlaceCount: 1, Resource: "r", VolumeSizesKiB: []int64{6 * gib, 4 * gib}}
			var d []Replica
			baseline := mustPlace(t, nodes, pools, nil, q)
			if v := decisionFor(t, baseline, "a", "p"); v.State == Rejected {
				t.Fatalf("rejected before the modification: %s", v.Reason())
			}
			tt.modify(in{nodes[0], pools[0], &q, &d})
			q.PlaceCount = 0 // only the decision matters, not the placement
			r, err := Place(nodes, pools, d, q)
			if err != nil {
				t.Fatal(err)
			}
			v := decisionFor(t, r, "a", "p")
			if v.State != Rejected || v.Code != tt.code || v.Reason() != tt.reason {
				t.Errorf("got %s %s %q\nwant rejected %s %q", v.State, v.Code, v.Reason(), tt.code, tt.reason)
			}
		})
	}
}

// Each case is a condition that must not cause a pool to be rejected.
func TestFiltersAdmit(t *testing.T) {
	tests := []struct {
		name string
		set  func(n *Node, p *Pool, q *Query, d *[]Replica)
	}{
		{"names ignore case", func(_ *Node, _ *Pool, q *Query, _ *[]Replica) {
			q.NodeNames, q.StoragePools = []string{"A"}, []string{"P"}
		}},
		{"diskless replica gets a disk", func(_ *Node, _ *Pool, _ *Query, d *[]Replica) {
			*d = []Replica{{Node: "a", Diskless: true}}
		}},
		{"tiebreaker gets a disk", func(_ *Node, _ *Pool, _ *Query, d *[]Replica) {
			*d = []Replica{{Node: "a", Diskless: true, Tiebreaker: true}}
		}},
		{"a resource does not conflict with itself", func(_ *Node, _ *Pool, q *Query, _ *[]Replica) {
			q.NotWith, q.NotWithRegex = []string{"R"}, regexp.MustCompile(".*")
			q.Resources = func(string) iter.Seq[string] { return slices.Values([]string{"r"}) }
		}},
		{"node without the property to avoid", func(_ *Node, _ *Pool, q *Query, _ *[]Replica) {
			q.ReplicasOnDifferent = []string{"no-volumes=true"}
		}},
		{"empty value", func(n *Node, _ *Pool, q *Query, _ *[]Replica) {
			n.Props["role"], q.ReplicasOnSame = "", []string{"role="}
		}},
		{"thick pool needs no thin reserve", func(_ *Node, p *Pool, _ *Query, _ *[]Replica) {
			p.MinThinFree = MinThinFree{Percent: 99}
		}},
		{"capacity does not matter without volumes", func(_ *Node, p *Pool, q *Query, _ *[]Replica) {
			p.CapacityKnown, q.VolumeSizesKiB = false, nil
		}},
		{"min IO size 0 means 512", func(_ *Node, _ *Pool, q *Query, _ *[]Replica) { q.MinIOSizeBytes = 512 }},
		{"smaller blocks than the resource has", func(_ *Node, p *Pool, q *Query, _ *[]Replica) {
			q.MinIOSizeBytes, p.MinIOSizeBytes = 4096, 512
		}},
		{"NVMe target needs no DRBD", func(n *Node, _ *Pool, q *Query, _ *[]Replica) {
			n.Layers = layers(v1.LayerTypeNvme, v1.LayerTypeStorage)
			q.LayerStack = []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeNvme, v1.LayerTypeStorage}
		}},
		{"explicit node that is not an autoplace target", func(n *Node, _ *Pool, q *Query, _ *[]Replica) {
			n.NoAutoplace, q.ExplicitNode = true, true
		}},
		{"an evacuating replica does not block its zone", func(_ *Node, _ *Pool, q *Query, d *[]Replica) {
			q.ReplicasOnDifferent = []string{"s"}
			*d = []Replica{replica("gone")}
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			evacuating := node("gone", "s", "1")
			evacuating.Evacuating = true
			nodes, pools := []*Node{node("a", "s", "1"), evacuating}, []*Pool{pool("a", "p", 50)}
			q := Query{PlaceCount: 1, Resource: "r", VolumeSizesKiB: []int64{gib}}
			var d []Replica
			tt.set(nodes[0], pools[0], &q, &d)
			if r := mustPlace(t, nodes, pools, d, q); chosenNames(r) != "a/p" {
				t.Errorf("chose %q", chosenNames(r))
			}
		})
	}
}

func TestUsableKiB(t *testing.T) {
	thin := func(free, total, reserved int64, rf, rt float64) Pool {
		return Pool{
			Thin:          true,
			CapacityKnown: true,
			FreeKiB:       free,
			TotalKiB:      total,
			ReservedKiB:   reserved,
			RatioFree:     rf,
			RatioTotal:    rt,
		}
	}
	tests := []struct {
		name string
		p    Pool
		want int64
	}{
		{"thick", Pool{CapacityKnown: true, FreeKiB: 100, PendingKiB: 30, ReservedKiB: 500}, 70},
		{"thick overdrawn", Pool{CapacityKnown: true, FreeKiB: 10, PendingKiB: 30}, 0},
		{"thin by free", thin(100, 1000, 0, 2, 20), 200},
		{"thin by total", thin(900, 1000, 800, 20, 1), 200},
		{"thin overcommitted", thin(900, 1000, 1800, 20, 1), 0},
		{"thin ratio 0", thin(900, 1000, 0, 0, 20), 0},
		{"thin huge", thin(math.MaxInt64/2, math.MaxInt64/2, 0, 20, 20), math.MaxInt64},
		{"unknown", Pool{FreeKiB: 100}, 0},
		{"diskless", Pool{Diskless: true}, math.MaxInt64},
	}
	for _, tt := range tests {
		if got := UsableKiB(&tt.p); got != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, got, tt.want)
		}
	}
	p := thin(900, 1000, 800, 20, 1)
	p.PendingKiB = 150
	if got := UsableKiB(&p); got != 50 {
		t.Errorf("pending space was not subtracted: %d", got)
	}
}

func TestConstraintErrors(t *testing.T) {
	nodes, pools := cluster(1)
	for _, q := range []Query{
		{ReplicasOnSame: []string{"=x"}}, {ReplicasOnDifferent: []string{""}},
		{XReplicasOnDifferent: map[string]int{"s": 0}}, {XReplicasOnDifferent: map[string]int{"": 1}},
	} {
		_, err := Place(nodes, pools, nil, q)
		if f := mustFail(t, err, v1.FailInvalidRequest); f.Correction == "" ||
			!strings.Contains(f.Message, "replicas_on") {
			t.Errorf("error is missing the field name or a correction: %+v", f)
		}
	}
	if _, err := CompileNotWith("("); err == nil {
		t.Error("invalid expression was accepted")
	}
	re, err := CompileNotWith("db-")
	if err != nil || !re.MatchString("MyDB-1") {
		t.Errorf("%v: must match anywhere and ignore case", err)
	}
}
