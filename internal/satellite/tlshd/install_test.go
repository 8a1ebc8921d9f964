package tlshd_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// host is a machine with systemd on which another tlshd is running.
type host struct {
	config, unitCommand, mounts, nvmeKey string
	isNotAUnit, isOursRunning            bool
}

func (h host) install(t *testing.T) (*simhost.Machine, link.NodeTLSReport) {
	m, daemons := simhost.NewMachine("n1"), tlshd.Daemons{Listening: 1, IsOursRunning: h.isOursRunning}
	for _, dir := range []string{"/run/systemd/system", "/state", "/etc", "/proc", "/sys/class/nvme/nvme0"} {
		m.MakeDir(dir)
	}
	for path, text := range map[string]string{"/etc/tlshd.conf": h.config, "/proc/mounts": h.mounts,
		"/sys/class/nvme/nvme0/tls_key": h.nvmeKey} {
		check(t, m.WriteFile(t.Context(), hostio.File{Path: path, Data: []byte(text)}))
	}
	m.Register("systemctl", func(_ *simhost.Machine, c hostio.Cmd) hostio.Result {
		daemons.IsOursRunning = daemons.IsOursRunning || slices.Contains(c.Argv, "enable")
		if c.Argv[1] == "is-active" && h.isNotAUnit {
			return hostio.Result{ExitCode: 3}
		}
		return hostio.Result{Stdout: []byte("ExecStart={ argv[]=/usr/sbin/tlshd" + h.unitCommand + " ; }")}
	})
	installer := tlshd.New(m, "/state", func() (tlshd.Daemons, error) { return daemons, nil })
	key, err := installer.PublicKey(t.Context())
	check(t, err)
	ca, err := pki.NewAuthority(time.Now())
	check(t, err)
	der, err := ca.IssueReplication("n1", key)
	check(t, err)
	return m, installer.Install(t.Context(), link.NodeTLS{Certificate: der, Trusted: [][]byte{der}})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyAnUnusedDaemonIsReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		host        host
		isExternal  bool
		wantProblem string
	}{
		"as shipped":   {host: host{config: "[authenticate.client]\n#x509.certificate= <pathname>\n"}},
		"certificates": {host: host{config: "[authenticate.client]\nx509.certificate= /my.pem\n"}, isExternal: true},
		"other file":   {host: host{unitCommand: " -c /my.conf"}, isExternal: true},
		"container":    {host: host{isNotAUnit: true}, isExternal: true},
		"NFS":          {host: host{mounts: "a:/ /mnt nfs4 rw,xprtsec=tls 0 0\n"}, wantProblem: "NFS mounts"},
		"NVMe":         {host: host{nvmeKey: "0a3b45c1\n"}, wantProblem: "NVMe connections"},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, got := c.host.install(t)
			hasProblem := got.Problem != ""
			if got.External != c.isExternal || got.Foreign != c.isExternal || hasProblem != (c.wantProblem != "") ||
				!strings.Contains(got.Problem, c.wantProblem) {
				t.Errorf("%s: report = %+v", name, got)
			}
		})
	}
}

func TestRunningDaemonKeepsGettingTheTrustedCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, got := host{config: "[authenticate]\nkeyrings=.nvme\n", isOursRunning: true}.install(t)
		trust, err := m.ReadFile(t.Context(), "/state/tlshd-trust.pem")
		if err != nil || len(trust) == 0 || got != (link.NodeTLSReport{}) {
			t.Errorf("report = %+v, trust = %q, error = %v", got, trust, err)
		}
	})
}
