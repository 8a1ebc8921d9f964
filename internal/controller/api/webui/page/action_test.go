package page

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func newWorld(change func(tx *model.Tx)) *model.World {
	tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1_000_000, 0), NewUUID: func() string { return "uuid" }})
	change(tx)
	return tx.World
}

// TestCalls checks that a form with several objects produces one call for each, that the disks of one node
// form one pool, and that unsafe command lines are omitted.
func TestCalls(t *testing.T) {
	cases := map[string]struct {
		action string
		form   url.Values
		want   []string
	}{
		"one volume": {"grow", url.Values{
			"volume": {"web"},
			"size":   {"2G"},
		}, []string{"holdfast volume resize web 2GiB"}},
		"several volumes": {"grow", url.Values{
			"volume": {"web", "mail"},
			"size":   {"2G"},
		}, []string{
			"holdfast volume resize web 2GiB", "holdfast volume resize mail 2GiB",
		}},
		"multi-volume snapshot": {"take-snapshot", url.Values{
			"volume": {"web", "mail"},
			"name":   {"s"},
		}, []string{"holdfast snapshot create-multiple s --resource_names web mail"}},
		"disks by node": {"create-pool", url.Values{
			"device": {"a:/dev/sdb", "b:/dev/sdb", "a:/dev/sdc"},
			"name":   {"ssd"},
			"kind":   {"LVM_THIN"},
		}, []string{
			"holdfast physical-storage create-device-pool lvmthin a /dev/sdb /dev/sdc --pool-name ssd " +
				"--storage-pool ssd",
			"holdfast physical-storage create-device-pool lvmthin b /dev/sdb --pool-name ssd --storage-pool ssd",
		}},
		"duplicate volume": {"add-replica", url.Values{"volume": {"web", "WEB"}},
			[]string{"holdfast resource create web --auto-place +1"}},
		"quoted": {"grow", url.Values{
			"volume": {"a'; $(reboot)"},
			"size":   {"2G"},
		}, []string{`holdfast volume resize 'a'\''; $(reboot)' 2GiB`}},
		"option as a name": {"delete-volume", url.Values{"volume": {"--controllers=evil.example"}},
			[]string{""}},
		"option in a list": {"create-pool", url.Values{
			"device": {"a:--controllers=evil.example"},
			"name":   {"ssd"},
		}, []string{""}},
		"terminal control characters": {"delete-volume", url.Values{"volume": {"a\x15\rreboot\r"}}, []string{""}},
		"backslash":                   {"delete-volume", url.Values{"volume": {`a\'; reboot; '`}}, []string{""}},
		"option as a value": {"set-property", url.Values{
			"key":   {"StorDriver/LvcreateOptions"},
			"value": {"-K"},
		}, []string{"holdfast controller set-property -- StorDriver/LvcreateOptions -K"}},
		"settings": {"set-property", url.Values{
			"on":     {"volume"},
			"volume": {"web", "mail"},
			"key":    {"Aux/team"},
		}, []string{"holdfast resource-definition set-property web Aux/team",
			"holdfast resource-definition set-property mail Aux/team"}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			a, ok := FindAction(c.action)
			calls, invalid := a.Calls(Facts{World: model.NewWorld()}, c.form)
			if !ok || len(invalid) > 0 {
				t.Fatalf("action found: %v, field errors: %v", ok, invalid)
			}
			var got []string
			for _, call := range calls {
				got = append(got, call.Command)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(c.want, "\n"))
			}
		})
	}
}

// TestClearedFieldStaysEmpty checks that a field that the user cleared is not refilled when the plan is
// shown.
func TestClearedFieldStaysEmpty(t *testing.T) {
	w := newWorld(func(tx *model.Tx) {
		tx.PutGroup(&model.Group{Name: "g", Filter: v1.AutoSelectFilter{StoragePoolList: []string{"ssd"}}})
	})
	a, _ := FindAction("change-group")
	value := func(v url.Values) string {
		fields := a.Form(Facts{World: w}, v).Fields
		return fields[slices.IndexFunc(fields, func(f Field) bool { return f.Name == "pool" })].Value
	}
	if got := value(url.Values{"group": {"g"}}); got != "ssd" {
		t.Errorf("initial pool = %q, want ssd", got)
	}
	if got := value(url.Values{"group": {"g"}, "pool": {""}}); got != "" {
		t.Errorf("pool = %q after it was cleared", got)
	}
}

// TestChangesSince checks that only changes by other users to the same objects are reported.
func TestChangesSince(t *testing.T) {
	journal := []v1.JournalEntry{
		{Revision: 9, Actors: []string{"satellite a"}, Changes: []string{"modify resource-definition WEB"}},
		{Revision: 8, Actors: []string{"bob at 10.0.0.1:5"}, Changes: []string{"modify resource-definition WEB"}},
		{Revision: 7, Actors: []string{"rest 10.0.0.2:5"}, Changes: []string{"modify resource-definition MAIL"}},
		{Revision: 6, Actors: []string{"rest 10.0.0.2:5"}, Changes: []string{"modify resource-definition WEB"}},
	}
	got := ChangesSince(model.NewWorld(), journal, url.Values{"volume": {"web"}}, 6)
	if len(got) != 1 || got[0].Revision != 8 {
		t.Errorf("got %+v", got)
	}
}

// TestSearchFindsActions checks that a search finds the actions on an object.
func TestSearchFindsActions(t *testing.T) {
	w := newWorld(func(tx *model.Tx) {
		tx.PutDefinition(&model.Definition{Name: "web"})
		tx.PutDefinition(&model.Definition{Name: "web-2"})
		tx.PutNode(&model.Node{Name: "alpha", Type: model.NodeSatellite})
	})
	cases := map[string][]string{
		"grow web":  {"/do/grow?volume=web", "/do/grow?volume=web-2"},
		"evac alph": {"/do/evacuate?node=alpha"},
		"alpha":     {"/nodes/alpha", "/do/evacuate?node=alpha", "/do/maintain?node=alpha"},
		"new vol":   {"/do/spawn"},
	}
	for text, want := range cases {
		var got []string
		for _, h := range BuildSearch(Facts{World: w}, text).Hits {
			got = append(got, h.Href)
		}
		if !slices.Equal(got, want) {
			t.Errorf("search for %q found %q, want %q", text, got, want)
		}
	}
}

// TestNoSecretProperties checks that no page shows or accepts the value of a secret property.
func TestNoSecretProperties(t *testing.T) {
	const key = "DrbdOptions/Net/shared-secret"
	w := newWorld(func(tx *model.Tx) {
		tx.PutDefinition(&model.Definition{Name: "web", Props: map[string]string{key: "hush"}})
	})
	a, _ := FindAction("set-property")
	v := url.Values{"on": {"volume"}, "volume": {"web"}, "key": {key}, "value": {"hush"}}
	for _, f := range a.Form(Facts{World: w}, v).Fields {
		if f.Value == "hush" {
			t.Errorf("field %s shows the secret", f.Name)
		}
	}
	if _, invalid := a.Calls(Facts{World: model.NewWorld()}, v); len(invalid) == 0 {
		t.Error("the form accepts the secret, which the plan would then show")
	}
}

// TestAssignErrorsToFields checks that an API error is shown only next to the field that it refers to.
func TestAssignErrorsToFields(t *testing.T) {
	d := ActionPage{Fields: []Field{{Name: "name", Value: "web"}, {Name: "size", Value: "2G"}, {Name: "group"}}}
	d.AssignErrorsToFields([]v1.ApiCallRc{{Message: "Resource definition 'web' exists."}})
	if d.Fields[0].Error != "Resource definition 'web' exists." || d.Fields[1].Error != "" || d.Fields[2].Error != "" {
		t.Errorf("got %+v", d.Fields)
	}
}

// TestFirstVolumeStep checks that the last setup step is possible with the existing storage.
func TestFirstVolumeStep(t *testing.T) {
	one := v1.FlexInt(1)
	pools := func(nodes ...string) func(*model.Tx) {
		return func(tx *model.Tx) {
			for _, n := range nodes {
				tx.PutPool(&model.Pool{Node: n, Name: "pool", Kind: v1.ProviderKindLvmThin})
			}
		}
	}
	single := func(tx *model.Tx) {
		pools("a")(tx)
		tx.PutGroup(&model.Group{Name: "single", Filter: v1.AutoSelectFilter{PlaceCount: &one}})
	}
	for want, w := range map[string]*model.World{
		"/do/spawn":                            newWorld(pools("a", "b")),
		"/do/add-group?name=single&replicas=1": newWorld(pools("a")),
		"/do/spawn?group=single":               newWorld(single),
	} {
		if got := firstVolumeStep(w).Action.Href; got != want {
			t.Errorf("the step links to %s, want %s", got, want)
		}
	}
}

// TestTooManyCalls checks that a form with too many objects is rejected with an error.
func TestTooManyCalls(t *testing.T) {
	v := url.Values{}
	for i := range maxCalls + 1 {
		v.Add("volume", fmt.Sprint("vm", i))
	}
	calls, invalid := deleteVolumeAction().Calls(Facts{World: model.NewWorld()}, v)
	var d ActionPage
	if d.SetFieldErrors(invalid); len(calls) > 0 || len(d.Errors) != 1 {
		t.Errorf("got %d calls and the errors %v", len(calls), d.Errors)
	}
}

// TestCancelLink checks that canceling an action does not link to the object that it would have created.
func TestCancelLink(t *testing.T) {
	d := spawnAction().Form(Facts{World: model.NewWorld()}, url.Values{"name": {"web"}})
	if d.Back.Href != "/volumes" || d.Next.Href != "/volumes/web" {
		t.Errorf("Back = %s, Next = %s", d.Back.Href, d.Next.Href)
	}
}

// TestHeadline checks that the headline describes the most severe volume state.
func TestHeadline(t *testing.T) {
	for want, h := range map[string]health.Health{
		"1 of 2 volumes has suspended I/O.":          {State: health.StateDegraded, Suspended: []string{"n1"}},
		"1 of 2 volumes is disconnected.":            {State: health.StateDegraded, StandAlone: true},
		"1 of 2 volumes is degraded.":                {State: health.StateDegraded},
		"1 of 3 volumes has no replica on any node.": {State: health.StateEmpty},
	} {
		f := Facts{
			World:        model.NewWorld(),
			Status:       v1.ClusterStatus{Resources: v1.ResourceCounts{Total: 2, Degraded: 1}},
			VolumeHealth: map[*model.Definition]health.Health{{Volumes: []model.VolumeDefinition{{}}}: h},
		}
		if got, _ := headline(f); got.Text != want {
			t.Errorf("got %q, want %q", got.Text, want)
		}
	}
}

// TestNodePageListsFailedReplicaFirst checks that a failed replica is listed even if its name sorts beyond
// the row limit.
func TestNodePageListsFailedReplicaFirst(t *testing.T) {
	w := newWorld(func(tx *model.Tx) {
		tx.PutNode(&model.Node{Name: "n1", Type: model.NodeSatellite})
		tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
		for i := range maxNodeVolumes + 1 {
			tx.PutDefinition(&model.Definition{Name: fmt.Sprintf("vm%03d", i)})
			tx.PutResource(&model.Resource{Definition: fmt.Sprintf("vm%03d", i), Node: "n1"})
		}
		tx.SetResourceStatus(&model.ResourceStatus{Definition: "vm100", Node: "n1", Progress: model.ProgressFailed})
	})
	if n, _ := BuildNode(Facts{World: w}, "n1", nil); n.Volumes[0].Name != "vm100" || n.More != 1 {
		t.Errorf("first volume = %+v, More = %d", n.Volumes[0], n.More)
	}
}
