package adopt_test

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// convertEdited converts a recorded export after replacing pairs of strings in it.
func convertEdited(t *testing.T, version string, pairs ...string) (*model.Tx, []adopt.Finding, string) {
	t.Helper()
	data, err := os.ReadFile("testdata/linstor-" + version + ".json")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer(pairs...).Replace(string(data))
	d, err := adopt.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	tx := model.NewWorld().Begin(model.Env{})
	findings, err := adopt.Convert(d, tx)
	if err != nil {
		t.Fatal(err)
	}
	return tx, findings, text
}

func exportRows(t *testing.T, tx *model.Tx, original string) (map[string][]string, []adopt.Finding) {
	t.Helper()
	var out bytes.Buffer
	findings, err := adopt.Export(tx.World, strings.NewReader(original), adopt.Env{Crypt: tx.WrappedKey()}, &out)
	if err != nil {
		t.Fatal(err)
	}
	return rowsOf(t, out.Bytes()), findings
}

const latest = "1.34.0-rc.1"

func TestLatestVersionRoundTrip(t *testing.T) {
	tx, findings, original := convertEdited(t, latest)
	if f, _ := tx.File("/etc/hf-files/db.toml"); len(findings) > 0 || len(f.AltSuffixes) != 1 {
		t.Errorf("findings: %v; file: %+v", findings, f)
	}
	tx.PutFile(&model.ExternalFile{Path: "/etc/hf-files/new", UUID: "u"})
	tx.AddToken(&model.Token{Role: "platform", Hash: "ab", NodeUUID: "n"})
	old, _ := tx.Definitions.Get("fatvol")
	d := *old
	d.Volumes = []model.VolumeDefinition{{UUID: "v", SizeKiB: 70001}}
	tx.PutDefinition(&d)
	got, findings := exportRows(t, tx, original)
	want := rowsOf(t, []byte(original))
	if len(findings) > 0 || !slices.Contains(got["FILES"], want["FILES"][0]) {
		t.Errorf("findings: %v; files: %v", findings, got["FILES"])
	}
	if !slices.Equal(got["AUTH_TOKENS"], want["AUTH_TOKENS"]) {
		t.Errorf("tokens: %q", got["AUTH_TOKENS"])
	}
	if !strings.Contains(fmt.Sprint(got["VOLUME_DEFINITIONS"]), "vlm_size=70004") {
		t.Error("LINSTOR would truncate the image of 70004 KiB")
	}
}

func TestUnknownValuesStopTheSwitch(t *testing.T) {
	for want, c := range map[string]struct {
		old, new string
		blocking bool
	}{
		"column 'offset'":   {`"provider_kind":`, `"offset":8,"provider_kind":`, true},
		"flags 0x4000":      {`"vlm_flags":0`, `"vlm_flags":16384`, true},
		"table LAYER_VDO":   {`"tables":[`, `"tables":[{"name":"LAYER_VDO","data":[{"id":1}]},`, true},
		"column 'color'":    {`"full_cron":`, `"color":"red","full_cron":`, false},
		"property 'Stripe'": {`"DrbdCurrentGi"`, `"Stripe"`, false},
	} {
		_, findings, _ := convertEdited(t, latest, c.old, c.new)
		if len(findings) == 0 {
			t.Errorf("%s is not reported", want)
		}
		for _, f := range findings {
			if !strings.Contains(f.String(), want) || f.Blocking != c.blocking || f.Remedy == "" {
				t.Errorf("want %s, got %+v", want, f)
			}
		}
	}
}

func TestRequiredColumnStopsTheRevert(t *testing.T) {
	tx, _, original := convertEdited(t, latest, `"ALT_SUFFIXES"`, `"OWNER"`)
	_, findings := exportRows(t, tx, original)
	if err := adopt.CheckBlocking(findings); err == nil || !strings.Contains(err.Error(), "OWNER") {
		t.Errorf("got %v", err)
	}
}

func TestClientFlagRoundTrip(t *testing.T) {
	tx, _, original := convertEdited(t, "1.33.3", `"flags":132`, `"flags":2180`, `"flags":4,`, `"flags":2052,`)
	got, _ := exportRows(t, tx, original)
	if !strings.Contains(fmt.Sprint(got["LAYER_DRBD_RESOURCES"]), "flags=2180") {
		t.Error("the client flag was lost")
	}
}
