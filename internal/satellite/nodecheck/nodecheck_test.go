package nodecheck

import (
	"context"
	"io/fs"
	"maps"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// fakeHost maps file names and command prefixes to their contents and output. Everything else is missing.
type fakeHost struct {
	hostio.Host
	facts map[string]string
}

const absent = "\x00"

func (h fakeHost) ReadFile(_ context.Context, path string) ([]byte, error) {
	if text, ok := h.facts[path]; ok && text != absent {
		return []byte(text), nil
	}
	return nil, fs.ErrNotExist
}

func (h fakeHost) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	for prefix, out := range h.facts {
		if strings.HasPrefix(strings.Join(c.Argv, " "), prefix) && out != absent {
			return hostio.Result{Stdout: []byte(out)}, nil
		}
	}
	return hostio.Result{}, fs.ErrNotExist
}

func disk(fstype string) string {
	return `{"blockdevices":[{"kname":"sdb","path":"/dev/sdb","type":"disk","size":8589934592,"fstype":"` +
		fstype + `"}]}`
}

func check(t *testing.T, changes map[string]string) hostcheck.Report {
	facts := map[string]string{
		"/etc/os-release": "ID=debian\n", "modinfo -F version": "9.3.5", "drbdadm": "", "lvm version": "",
		"thin_check": "", "udevadm": "", "ss": "", "timedatectl": "yes", "lsblk": disk(""),
		"lvmconfig": `global_filter=["r|^/dev/drbd|"]`, "wipefs": "", "cmp": "",
	}
	maps.Copy(facts, changes)
	return Run(t.Context(), fakeHost{facts: facts}, Options{Ports: []int{3366}, Devices: []string{"/dev/sdb"}})
}

func TestRun(t *testing.T) {
	type facts = map[string]string
	const secureBootOn, rocky = "\x06\x00\x00\x00\x01", "ID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"\n"
	for name, tc := range map[string]struct {
		changes facts
		// want is the status of the only result that is not OK, and text a part of that result.
		want hostcheck.Status
		text string
	}{
		"ready":     {},
		"alpine":    {facts{"/etc/os-release": "ID=alpine"}, hostcheck.Warning, "no Holdfast packages for alpine"},
		"no module": {facts{"modinfo -F version": absent, "/etc/os-release": rocky}, hostcheck.Failed, "kmod-drbd9x"},
		"in-tree module": {
			facts{"modinfo -F version": "8.4.11", "/etc/os-release": "ID=ubuntu"}, hostcheck.Failed, "ppa:linbit",
		},
		"old module still loaded": {facts{loadedVersionFile: "8.4.11"}, hostcheck.Failed, "rmmod drbd"},
		"module with a known bug": {facts{"modinfo -F version": "9.2.18"}, hostcheck.Warning, "9.2.21"},
		"unsigned module":         {facts{secureBootFile: secureBootOn}, hostcheck.Failed, "mokutil"},
		"signed module": {
			facts{secureBootFile: secureBootOn, "modinfo -F signer": "DKMS"}, hostcheck.Warning, "modprobe drbd",
		},
		"accepted module": {changes: facts{secureBootFile: secureBootOn, loadedVersionFile: "9.3.5"}},
		"missing tool": {
			facts{"thin_check": absent, "/etc/os-release": rocky},
			hostcheck.Failed, "dnf install device-mapper-persistent-data",
		},
		"port taken":       {facts{"ss": `LISTEN *:3366 users:(("java",pid=7,fd=3))`}, hostcheck.Failed, "java"},
		"port is ours":     {changes: facts{"ss": `LISTEN *:3366 users:(("holdfast-satell",pid=7,fd=3))`}},
		"port unknown":     {facts{"ss": absent}, hostcheck.Warning, "Cannot determine"},
		"firewall":         {facts{"ufw": "Status: active"}, hostcheck.Warning, "7000:7999,3366"},
		"clock":            {facts{"timedatectl": "no"}, hostcheck.Warning, "chrony"},
		"filter too late":  {facts{"lvmconfig": `global_filter=["a|.*|","r|drbd|"]`}, hostcheck.Warning, "lvm.conf"},
		"multipath":        {facts{"multipath": "blacklist {\n\tdevnode \"^loop\"\n}"}, hostcheck.Warning, "blacklist"},
		"multipath denies": {changes: facts{"multipath": "blacklist {\n\tdevnode \"!^(sd[a-z]|nvme[0-9])\"\n}"}},
		"disk not empty":   {facts{"lsblk": disk("ext4")}, hostcheck.Failed, "signature ext4"},
		"udev is stale":    {facts{"wipefs": "xfs\n"}, hostcheck.Failed, "signature xfs"},
		"disk unreadable":  {facts{"wipefs": absent}, hostcheck.Failed, "cannot read /dev/sdb"},
		"raw data":         {facts{"cmp": absent}, hostcheck.Warning, "may contain data"},
		"disks unknown":    {facts{"lsblk": absent}, hostcheck.Failed, "cannot list block devices"},
	} {
		t.Run(name, func(t *testing.T) {
			var problems []hostcheck.Result
			for _, r := range check(t, tc.changes).Results {
				if r.Status != hostcheck.OK {
					problems = append(problems, r)
				}
			}
			if tc.want == "" && len(problems) == 0 {
				return
			}
			if len(problems) != 1 || problems[0].Status != tc.want || !strings.Contains(problems[0].String(), tc.text) {
				t.Errorf("got %q, want status %q with %q", problems, tc.want, tc.text)
			}
		})
	}
}
