package diskhealth

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestCheck(t *testing.T) {
	const passed, nvme = `{"smart_status":{"passed":true}`, `,"nvme_smart_health_information_log":`
	attribute := func(name string) string {
		return passed + `,"ata_smart_attributes":{"table":[{"name":"` + name + `","raw":{"value":8}}]}}`
	}
	for output, want := range map[string]string{
		passed + `}`:                        v1.DiskHealthy,
		attribute("Power_On_Hours"):         v1.DiskHealthy,
		attribute("Current_Pending_Sector"): v1.DiskWarning,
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
