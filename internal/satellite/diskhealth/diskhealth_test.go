package diskhealth

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestCheck(t *testing.T) {
	const passed, nvme = `{"smart_status":{"passed":true}`, `,"nvme_smart_health_information_log":`
	attribute := func(id string) string {
		return passed + `,"ata_smart_attributes":{"table":[{"id":` + id + `,"name":"Vendor_Name","raw":{"value":8}}]}}`
	}
	for output, want := range map[string]string{
		passed + `}`:   v1.DiskHealthy,
		attribute("5"): v1.DiskHealthy,
		passed + `,"scsi_error_counter_log":{"read":{"total_uncorrected_errors":5}}}`: v1.DiskWarning,
		attribute("9"):   v1.DiskHealthy,
		attribute("197"): v1.DiskWarning,
		passed + nvme + `{"percentage_used":99,"media_errors":0}}`:              v1.DiskHealthy,
		passed + nvme + `{"percentage_used":100}}`:                              v1.DiskWarning,
		passed + nvme + `{"media_errors":1}}`:                                   v1.DiskWarning,
		`{"smart_status":{"passed":false}}`:                                     v1.DiskFailing,
		`{"smartctl":{"messages":[{"string":"Unable to detect device type"}]}}`: v1.DiskUnknown,
		`UNRECOGNIZED OPTION: json`:                                             v1.DiskUnknown,
	} {
		m := simhost.NewMachine("n1")
		for tool, text := range map[string]string{"smartctl": output, "lsblk": "TYPE NAME\npart p\ndisk /dev/sda\n"} {
			m.Register(tool, func(*simhost.Machine, hostio.Cmd) hostio.Result {
				return hostio.Result{Stdout: []byte(text)}
			})
		}
		got := Check(t.Context(), m, []string{"/dev/sda1", "/dev/sda2"})
		if len(got) != 1 || got[0].Device != "/dev/sda" || got[0].State != want {
			t.Errorf("%s: got %+v, want %s", output, got, want)
		}
	}
}

func TestGrowingDefects(t *testing.T) {
	h := History{}
	for _, tt := range []struct {
		serial, defects, want string
	}{
		{"a", "260", v1.DiskHealthy}, {"a", "260", v1.DiskHealthy}, {"a", "261", v1.DiskWarning},
		{"a", "270", v1.DiskFailing}, {"b", "300", v1.DiskHealthy},
	} {
		disks := []v1.DiskHealth{evaluate([]byte(`{"smart_status":{"passed":true},"serial_number":"` + tt.serial +
			`","scsi_grown_defect_list":` + tt.defects + `}`))}
		h.Rate(disks)
		if disks[0].State != tt.want {
			t.Errorf("%+v: got %+v", tt, disks[0])
		}
	}
}
