package model_test

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestFormerMembership: databases from before there was Membership have fields of their own in
// its place, and mean the same.
func TestFormerMembership(t *testing.T) {
	for name, c := range map[string]struct {
		// more is what a replica has besides its DRBD, and own is within that.
		more, own string
		want      model.Membership
	}{
		"member":         {"", ``, model.Membership{}},
		"joining":        {"", `,"Parted":true`, model.Membership{Stage: model.StageOut}},
		"deletion waits": {"", `,"Waits":true`, model.Membership{Stage: model.StageStaying}},
		"disk to come": {`"Diskless":"DRBD_DISKLESS","Toggle":"DISK_ADD_REQUESTED",`, `,"Held":true,"Hidden":["c"]`,
			model.Membership{Unannounced: []string{model.Everybody, "c"}}},
		"disk lost": {`"Diskless":"DRBD_DISKLESS",`, `,"Unaware":["b"],"Untold":["b","c"]`,
			model.Membership{Apart: []model.Apart{{Node: "b", Why: model.ApartLostDisk}, {Node: "b", Why: model.ApartNewCopy}, {Node: "c", Why: model.ApartNewCopy}}}},
		"disk failed": {`"Props":{"DrbdOptions/SkipDisk":"True"},`, `,"Unaware":["b"]`, model.Membership{Apart: []model.Apart{{Node: "b", Why: model.ApartOldData}}}},
		"was away":    {"", `,"Unaware":["b"]`, model.Membership{Apart: []model.Apart{{Node: "b", Why: model.ApartNewDisk}}}},
	} {
		data := `{"Definition":"web","Node":"a","UUID":"u","Stack":["DRBD","STORAGE"],` + c.more + `"DRBD":{"NodeID":1,"PeerSlots":7` + c.own + `}}`
		in := model.Load(1, func(yield func(kind, key string, data []byte) bool) { yield("resource", "WEB/A", []byte(data)) })
		r, ok := in.World.Resources.Get("web", "a")
		if !ok || len(in.Bad) > 0 {
			t.Fatalf("%s: %+v", name, in.Bad)
		}
		if !reflect.DeepEqual(r.DRBD.Membership, c.want) {
			t.Errorf("%s: %+v, want %+v", name, r.DRBD.Membership, c.want)
		}
		stored, err := json.Marshal(r)
		if err != nil || strings.Contains(string(stored), "Parted") {
			t.Errorf("%s: stored as %s, %v", name, stored, err)
		}
		again := model.Load(2, func(yield func(kind, key string, data []byte) bool) { yield("resource", "WEB/A", stored) })
		if r, _ := again.World.Resources.Get("web", "a"); !r.DRBD.Membership.Equal(c.want) {
			t.Errorf("%s: read again it is %+v", name, r.DRBD.Membership)
		}
	}
}
