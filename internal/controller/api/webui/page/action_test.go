package page

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func world(change func(tx *model.Tx)) *model.World {
	tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1_000_000, 0), NewUUID: func() string { return "uuid" }})
	change(tx)
	return tx.World
}

// TestCallsOfMany: a form about several objects makes a call for each, and disks of one node
// become one pool.
func TestCallsOfMany(t *testing.T) {
	cases := map[string]struct {
		action string
		form   url.Values
		want   []string
	}{
		"a volume":             {"grow", url.Values{"volume": {"web"}, "size": {"2G"}}, []string{"linstor volume-definition set-size web 0 2GiB"}},
		"several":              {"grow", url.Values{"volume": {"web", "mail"}, "size": {"2G"}}, []string{"linstor volume-definition set-size web 0 2GiB", "linstor volume-definition set-size mail 0 2GiB"}},
		"one moment":           {"take-snapshot", url.Values{"volume": {"web", "mail"}, "name": {"s"}}, []string{"linstor snapshot create-multiple s --resource_names web mail"}},
		"disks by node":        {"make-pool", url.Values{"device": {"a:/dev/sdb", "b:/dev/sdb", "a:/dev/sdc"}, "name": {"ssd"}, "kind": {"LVM_THIN"}}, []string{"linstor physical-storage create-device-pool lvmthin a /dev/sdb /dev/sdc --pool-name ssd --storage-pool ssd", "linstor physical-storage create-device-pool lvmthin b /dev/sdb --pool-name ssd --storage-pool ssd"}},
		"named twice":          {"add-replica", url.Values{"volume": {"web", "WEB"}}, []string{"linstor resource create web --auto-place +1"}},
		"quoted":               {"grow", url.Values{"volume": {"a'; $(reboot)"}, "size": {"2G"}}, []string{`linstor volume-definition set-size 'a'\''; $(reboot)' 0 2GiB`}},
		"an option as a name":  {"delete-volume", url.Values{"volume": {"--controllers=evil.example"}}, []string{""}},
		"an option in a list":  {"make-pool", url.Values{"device": {"a:--controllers=evil.example"}, "name": {"ssd"}}, []string{""}},
		"keys of a terminal":   {"delete-volume", url.Values{"volume": {"a\x15\rreboot\r"}}, []string{""}},
		"a backslash":          {"delete-volume", url.Values{"volume": {`a\'; reboot; '`}}, []string{""}},
		"an option as a value": {"set-property", url.Values{"key": {"StorDriver/LvcreateOptions"}, "value": {"-K"}}, []string{"linstor controller set-property -- StorDriver/LvcreateOptions -K"}},
		"settings":             {"set-property", url.Values{"on": {"volume"}, "volume": {"web", "mail"}, "key": {"Aux/team"}}, []string{"linstor resource-definition set-property web Aux/team", "linstor resource-definition set-property mail Aux/team"}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			a, ok := FindAction(c.action)
			calls, wrong := a.Calls(c.form)
			if !ok || len(wrong) > 0 {
				t.Fatalf("found %v, wrong %v", ok, wrong)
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

// TestEmptyFieldsStay: what somebody has emptied does not come back with the plan.
func TestEmptyFieldsStay(t *testing.T) {
	w := world(func(tx *model.Tx) {
		tx.PutGroup(&model.Group{Name: "g", Filter: v1.AutoSelectFilter{StoragePoolList: []string{"ssd"}}})
	})
	a, _ := FindAction("change-group")
	value := func(v url.Values) string {
		fields := a.Form(Facts{World: w}, v).Fields
		return fields[slices.IndexFunc(fields, func(f Field) bool { return f.Name == "pool" })].Value
	}
	if got := value(url.Values{"group": {"g"}}); got != "ssd" {
		t.Errorf("the form begins with pool %q", got)
	}
	if got := value(url.Values{"group": {"g"}, "pool": {""}}); got != "" {
		t.Errorf("the plan has pool %q, which was taken out", got)
	}
}

// TestSince: people are told what others have changed of the same objects, and of no others.
func TestSince(t *testing.T) {
	journal := []v1.JournalEntry{
		{Revision: 9, Actors: []string{"satellite a"}, Changes: []string{"modify resource-definition WEB"}},
		{Revision: 8, Actors: []string{"bob at 10.0.0.1:5"}, Changes: []string{"modify resource-definition WEB"}},
		{Revision: 7, Actors: []string{"rest 10.0.0.2:5"}, Changes: []string{"modify resource-definition MAIL"}},
		{Revision: 6, Actors: []string{"rest 10.0.0.2:5"}, Changes: []string{"modify resource-definition WEB"}},
	}
	got := Since(model.NewWorld(), journal, url.Values{"volume": {"web"}}, 6)
	if len(got) != 1 || got[0].Revision != 8 {
		t.Errorf("got %+v", got)
	}
}

// TestDeeds: the search leads to what can be done with an object.
func TestDeeds(t *testing.T) {
	w := world(func(tx *model.Tx) {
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
		for _, h := range FindAll(Facts{World: w}, text).Hits {
			got = append(got, h.Href)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q finds %q, want %q", text, got, want)
		}
	}
}

// TestNoSecretProperties: no page shows or takes the value of a property that is a secret.
func TestNoSecretProperties(t *testing.T) {
	const key = "DrbdOptions/Net/shared-secret"
	w := world(func(tx *model.Tx) {
		tx.PutDefinition(&model.Definition{Name: "web", Props: map[string]string{key: "hush"}})
	})
	a, _ := FindAction("set-property")
	v := url.Values{"on": {"volume"}, "volume": {"web"}, "key": {key}, "value": {"hush"}}
	for _, f := range a.Form(Facts{World: w}, v).Fields {
		if f.Value == "hush" {
			t.Errorf("field %s shows the secret", f.Name)
		}
	}
	if _, wrong := a.Calls(v); len(wrong) == 0 {
		t.Error("the secret can be changed by a page, which would show it in its plan")
	}
}

// TestBlame: a refusal is told beside the field that it is about, and nowhere else.
func TestBlame(t *testing.T) {
	d := Do{Fields: []Field{{Name: "name", Value: "web"}, {Name: "size", Value: "2G"}, {Name: "group"}}}
	d.Blame([]v1.ApiCallRc{{Message: "Resource definition 'web' exists."}})
	if d.Fields[0].Wrong != "Resource definition 'web' exists." || d.Fields[1].Wrong != "" || d.Fields[2].Wrong != "" {
		t.Errorf("got %+v", d.Fields)
	}
}

// TestFirstVolume: the last step of an empty cluster can be done with the storage that there is.
func TestFirstVolume(t *testing.T) {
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
	for want, w := range map[string]*model.World{"/do/spawn": world(pools("a", "b")), "/do/add-group?name=single&copies=1": world(pools("a")), "/do/spawn?group=single": world(single)} {
		if got := firstVolume(w).Action.Href; got != want {
			t.Errorf("the step leads to %s, want %s", got, want)
		}
	}
}

// TestTooMany: one form cannot have thousands of plans made, and the page says so.
func TestTooMany(t *testing.T) {
	v := url.Values{}
	for i := range mostCalls + 1 {
		v.Add("volume", fmt.Sprint("vm", i))
	}
	calls, wrong := deleteVolume().Calls(v)
	var d Do
	if d.Mark(wrong); len(calls) > 0 || len(d.Refused) != 1 {
		t.Errorf("%d calls, refused with %v", len(calls), d.Refused)
	}
}

// TestCancel: leaving a plan does not lead to the object that it would have made.
func TestCancel(t *testing.T) {
	d := spawn().Form(Facts{World: model.NewWorld()}, url.Values{"name": {"web"}})
	if d.Back.Href != "/volumes" || d.Next.Href != "/volumes/web" {
		t.Errorf("back to %s, on to %s", d.Back.Href, d.Next.Href)
	}
}

// TestHeadline: the first sentence is about the worst volume.
func TestHeadline(t *testing.T) {
	for want, h := range map[string]alerts.Health{
		"1 of 2 volumes has its writes held.":     {State: alerts.StateDegraded, Suspended: []string{"n1"}},
		"1 of 2 volumes is disconnected.":         {State: alerts.StateDegraded, StandAlone: true},
		"1 of 2 volumes lacks a copy.":            {State: alerts.StateDegraded},
		"1 of 3 volumes has no copy on any node.": {State: alerts.StateEmpty},
	} {
		f := Facts{World: model.NewWorld(), Status: v1.ClusterStatus{Resources: v1.ResourceCounts{Total: 2, Degraded: 1}},
			Healths: map[*model.Definition]alerts.Health{{Volumes: []model.VolumeDefinition{{}}}: h}}
		if got, _ := headline(f); got.Text != want {
			t.Errorf("got %q, want %q", got.Text, want)
		}
	}
}

// TestWorstOfANode: a node's page lists the copy in trouble, however many come before it by name.
func TestWorstOfANode(t *testing.T) {
	w := world(func(tx *model.Tx) {
		tx.PutNode(&model.Node{Name: "n1", Type: model.NodeSatellite})
		tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
		for i := range nodeVolumes + 1 {
			tx.PutDefinition(&model.Definition{Name: fmt.Sprintf("vm%03d", i)})
			tx.PutResource(&model.Resource{Definition: fmt.Sprintf("vm%03d", i), Node: "n1"})
		}
		tx.SetResourceStatus(&model.ResourceStatus{Definition: "vm100", Node: "n1", Progress: model.ProgressFailed})
	})
	if n, _ := ShowNode(Facts{World: w}, "n1", nil); n.Volumes[0].Name != "vm100" || n.More != 1 {
		t.Errorf("the first is %+v, and %d more", n.Volumes[0], n.More)
	}
}
