package backup_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
)

// TestReceiverRole checks that a token with the role receiver is enough to ship a resource into its group, and is
// good for nothing else.
func TestReceiverRole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		dst.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "dr"})
		dst.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "unrelated"}})
		shipment := v1.BackupShip{SrcRscName: "aa", DstRscName: "foreign", DownloadOnly: true}
		ship := func(s v1.BackupShip) v1.Backup {
			return awaitShipment(t, src, src.Must("POST", "/v1/remotes/far/backups/ship", s)[0].ObjRefs["Snapshot"])
		}
		ship(shipment)
		foreignID := strings.TrimPrefix(slices.Collect(dst.World().Transfers.All)[0].ID, "received-")

		dst.ExpectActionableError("POST", "/v1/controller/auth/token",
			v1.CreateAuthToken{Description: "x", Role: "receiver"}, "at least one group")
		token := dst.Must("POST", "/v1/controller/auth/token",
			v1.CreateAuthToken{Description: "x", Role: "receiver", ResourceGroups: []string{"dr"}})[0].ObjRefs["token"]
		dst.Must("POST", "/v1/controller/auth/initialize-token-auth", v1.InitAuthTokenRequest{})
		src.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "for the token"})
		src.Must("PUT", "/v1/remotes/linstor/far", v1.LinstorRemote{URL: "https://far.example.com:3371", Token: token})
		src.Must("PUT", "/v1/resource-definitions/aa", v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"Aux/a": "b", "AutoSnapshot/Keep": "0"}})

		if b := ship(v1.BackupShip{SrcRscName: "aa", DstRscName: "copy"}); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		if d, _ := dst.World().Definitions.Get("copy"); d.Group != "dr" || d.Props["Aux/a"] != "b" ||
			d.Props["AutoSnapshot/Keep"] != "" {
			t.Errorf("received definition = %+v", d)
		}
		for _, s := range []v1.BackupShip{
			{DstRscName: "unrelated"},
			{DstRscName: "unrelated", DstRscGrp: "dr", ForceRestore: true},
			{DstRscName: "foreign", DownloadOnly: true},
			{DstRscName: "new", DstRscGrp: "DfltRscGrp"},
		} {
			s.SrcRscName = "aa"
			if b := ship(s); b.Success || !strings.Contains(b.FailMessages, "Permission denied") {
				t.Errorf("%+v: %+v", s, b)
			}
		}

		for _, declared := range server.Endpoints() {
			endpoint := declared.Pattern
			if declared.Access == authz.Anyone || endpoint == "POST /v1/internal/backups/receive" {
				continue
			}
			method, path, _ := strings.Cut(endpoint, " ")
			path = strings.NewReplacer("{id}", foreignID, "{resource}", "copy", "{resource_group}", "dr",
				"{", "", "...}", "", "}", "").Replace(path)
			r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
			r.Header.Set("Authorization", "Bearer "+token)
			dst.Controller().API().ServeHTTP(w, r)
			isOnlyID := path == "/v1/controller/properties" && strings.Count(w.Body.String(), ":") == 1
			if w.Code != http.StatusForbidden && !isOnlyID {
				t.Errorf("%s returned %d: %s", endpoint, w.Code, w.Body)
			}
		}
	})
}
