package simhost

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// drbdLab is a test cluster of nodes n1, n2 and so on, each with a volume group.
type drbdLab struct {
	t            *testing.T
	net          *Network
	machines     []*Machine
	drbds        []*DRBD
	diskfulCount int
	// options, fencing and secret are written to the resource files.
	options, fencing, secret string
}

const (
	drbdDev  = "/dev/drbd1000"
	lowerDev = "/dev/vg/web_00000"
	day0UUID = "A0B0C0D0E0F01234"
)

// newDRBDLab returns a cluster with the given number of nodes. The first diskfulCount nodes are diskful.
func newDRBDLab(t *testing.T, nodes, diskfulCount int) *drbdLab {
	lab := &drbdLab{
		t:            t,
		net:          NewNetwork(),
		diskfulCount: diskfulCount,
		options:      "quorum off;",
		fencing:      "dont-care",
		secret:       "c2VjcmV0",
	}
	for i := range nodes {
		m := NewMachine(fmt.Sprintf("n%d", i+1))
		m.AddDisk("/dev/vdb", "b", 1<<30)
		if err := NewLVM(m).AddVG("vg", "/dev/vdb"); err != nil {
			t.Fatal(err)
		}
		lab.machines, lab.drbds = append(lab.machines, m), append(lab.drbds, NewDRBD(m, lab.net))
		mustRun(t, m, "mkdir", "-p", drbdDir)
		if i < diskfulCount {
			wantExit(t, 0, runLVM(t, m, "lvcreate", "--yes", "--name", "web_00000", "--size", "262144k", "vg"))
		}
	}
	return lab
}

// resourceFile returns the resource file for node i with the given shared secret.
func (l *drbdLab) resourceFile(i int, secret string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# a comment with { and ;\nresource \"web\" {\n    options { %s }\n    net {\n"+
		"        fencing %s;\n"+
		"        cram-hmac-alg sha1;\n        shared-secret \"%s\";\n    }\n", l.options, l.fencing, secret)
	for j := range l.machines {
		disk := "none"
		if j < l.diskfulCount {
			disk = `"` + lowerDev + `"`
		}
		fmt.Fprintf(&b, "    on \"n%d\" {\n        volume 0 {\n            disk %s;\n"+
			"            disk { rs-discard-granularity 65536; }\n"+
			"            meta-disk internal;\n            device minor 1000;\n        }\n        node-id %d;\n    }\n",
			j+1, disk, j)
	}
	for j := range l.machines {
		if j != i && (i < l.diskfulCount || j < l.diskfulCount) {
			fmt.Fprintf(&b, "    connection {\n        host \"n%d\" address ipv4 10.0.0.%d:7000;\n"+
				"        host \"n%d\" address ipv4 10.0.0.%d:7000;\n    }\n", i+1, i+1, j+1, j+1)
		}
	}
	return b.String() + "}\n"
}

func (l *drbdLab) writeConfig(i int, secret string) {
	l.t.Helper()
	if err := l.machines[i].WriteFile(bg, hostio.File{
		Path: drbdDir + "web.res",
		Data: []byte(l.resourceFile(i, secret)),
	}); err != nil {
		l.t.Fatal(err)
	}
}

// createMetadata creates the metadata. The first node provides the initial data. If skipInitialSync is set,
// the other nodes get the day-0 UUID, the generation that all replicas of a new volume share, and start as
// UpToDate.
func (l *drbdLab) createMetadata(skipInitialSync bool) {
	l.t.Helper()
	for i := range l.diskfulCount {
		meta := func(args ...string) {
			mustRun(l.t, l.machines[i], append([]string{"drbdmeta", "--force"}, args...)...)
		}
		meta("1000", "v09", lowerDev, "internal", "create-md", "7")
		setGI := func(id int, arg string) {
			meta("--node-id", fmt.Sprint(id), "1000", "v09", lowerDev, "internal", "set-gi", arg)
		}
		if i == 0 {
			for id := 1; id < 32; id++ {
				setGI(id, ":"+day0UUID+"::::::::::1") // the flag protects it from repair-md
			}
			setGI(0, "1122334455667788:"+day0UUID+":::1:1")
		} else if skipInitialSync {
			setGI(i, day0UUID+"::::1:1")
		}
	}
}

func (l *drbdLab) adjustAll() {
	l.t.Helper()
	for i := range l.machines {
		l.writeConfig(i, l.secret)
		mustRun(l.t, l.machines[i], "drbdadm", "adjust", "web")
	}
}

// state returns "DISK ROLE", followed by "CONNECTION:REPLICATION:PEER-DISK" for each peer.
func (l *drbdLab) state(i int) string {
	l.t.Helper()
	var out string
	l.drbds[i].m.withLock(func() {
		r := l.drbds[i].res["web"]
		if r == nil {
			out = "down"
			return
		}
		out = r.vols[0].disk + " " + r.role()
		for _, k := range r.sortedLinks() {
			out += fmt.Sprintf(" %s:%s:%s", k.state, k.vols[0].repl, k.peerDisk(0))
		}
	})
	return out
}

func (l *drbdLab) wantStates(states ...string) {
	l.t.Helper()
	for i, w := range states {
		if got := l.state(i); got != w {
			l.t.Fatalf("n%d is %q, want %q", i+1, got, w)
		}
	}
}

func (l *drbdLab) writeData(i int, value string) {
	l.t.Helper()
	if err := l.machines[i].WriteContent(drbdDev, KeyUserData, value); err != nil {
		l.t.Fatal(err)
	}
}

func (l *drbdLab) wantOnDisk(want ...string) {
	l.t.Helper()
	for i, w := range want {
		if got := l.machines[i].ReadContent(lowerDev, KeyUserData); got != w {
			l.t.Errorf("n%d has %q on its disk, want %q", i+1, got, w)
		}
	}
}

const (
	connectedUpToDate    = "UpToDate Secondary Connected:Established:UpToDate"
	disconnectedUpToDate = "UpToDate Secondary Connecting:Off:DUnknown"
)
