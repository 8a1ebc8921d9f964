package toolopt_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

func grammars() map[string]*toolopt.Grammar {
	out := map[string]*toolopt.Grammar{}
	for _, g := range []*toolopt.Grammar{toolopt.Lvcreate(), toolopt.LvcreateSnapshot(), toolopt.LvcreatePool(),
		toolopt.Pvs(), toolopt.Pvcreate(),
		toolopt.Vgcreate(), toolopt.ZfsCreate(), toolopt.ZfsSnapshot(), toolopt.ZpoolCreate(), toolopt.MkfsExt4(),
		toolopt.MkfsXfs(),
		toolopt.LuksFormat(), toolopt.LuksOpen(), toolopt.Writecache()} {
		out[g.Tool] = g
	}
	return out
}

func TestCommonOptionsAreAccepted(t *testing.T) {
	for _, tt := range []struct{ tool, line, want string }{
		{
			"lvcreate", "-i2 -I 64k --type=raid5 -Wn -Zn",
			"--stripes 2 --stripesize 64k --type raid5 --wipesignatures n --zero n",
		},
		{"lvcreate", "", ""},
		{"pvs", "--select 'pv_size > 1g' -O -pv_free", "--select pv_size > 1g --sort -pv_free"},
		{"zfs create", "-b 16K -o compression=lz4 -ocom.sun:auto-snapshot=false -s",
			"-b 16K -o compression=lz4 -o com.sun:auto-snapshot=false -s"},
		{"zpool create", "-o ashift=12 -O compression=lz4 -m /tank", "-o ashift=12 -O compression=lz4 -m /tank"},
		{"mkfs.ext4", "-qL 'my data' -m0 -E stride=16,lazy_itable_init=0 -O ^has_journal -J size=64",
			"-q -L my data -m 0 -E stride=16,lazy_itable_init=0 -O ^has_journal -J size=64"},
		{"mkfs.xfs", "-d su=64k,sw=4 -m reflink=0 -i size=512", "-d su=64k,sw=4 -m reflink=0 -i size=512"},
		{"cryptsetup luksFormat", "-c aes-xts-plain64 -s 512 --pbkdf pbkdf2",
			"--cipher aes-xts-plain64 --key-size 512 --pbkdf pbkdf2"},
		{"dm-writecache", "max_age 1000 cleaner", "max_age 1000 cleaner"},
	} {
		got, err := grammars()[tt.tool].Parse(tt.line)
		if d := cmp.Diff(tt.want, strings.Join(got.Args(), " ")); err != nil || d != "" {
			t.Errorf("%s %s: %v %s", tt.tool, tt.line, err, d)
		}
	}
}

// TestDangerousOptionsAreRejected covers injections that were attempted against running satellites, and
// similar inputs.
func TestDangerousOptionsAreRejected(t *testing.T) {
	for tool, lines := range map[string][]string{
		"lvcreate": {"-n x", "--name=x", "-L 1g", "--addtag x", "--config x", "other/vg", "-i",
			"--stripes=/dev/x", "--siz=3", "-y", "--type thin-pool", "-"},
		"lvcreate --snapshot":       {"--setactivationskip n", "-kn", "vg/other"},
		"lvcreate --type thin-pool": {"--type raid1", "-T", "--poolmetadata other"},
		"pvs":                       {"-o pv_all", "--config x", "--sort"},
		"pvcreate":                  {"-ff", "-u x", "--restorefile /etc/x", "/dev/sda"},
		"vgcreate":                  {"-vy", "--forc", "/dev/sda", "--metadatatype x"},
		"zfs create": {"-V 1g", "tank/other", "-o keylocation=file:///etc/shadow", "-o holdfast:uuid=x",
			"-o volblocksize=/x", "-o mountpoint=/etc"},
		"zfs snapshot": {"-r", "tank/x@y", "-o holdfast:uuid=x"},
		"zpool create": {"-f", "-df", "-m /etc", "-m /usr/../etc/x", "-R /mnt", "-o cachefile=/etc/x",
			"-O mountpoint=/root", "log"},
		"mkfs.ext4": {"-F /dev/x -L", "-F", "-d /dir", "-E offset=4096", "-J device=/dev/x",
			"-l /etc/x", "-z /etc/x", "-n", "-S", "/dev/x", "-L -F", "-- /dev/x", "-L a/b"},
		"mkfs.xfs": {"-f", "-d name=/dev/x", "-d file,name=x", "-l logdev=/dev/x", "-p /etc/x",
			"-c options=/etc/x", "-r rtdev=/dev/x", "-N"},
		"cryptsetup luksFormat": {"/dev/x", "--key-file /etc/x", "--header=x", "-d x", "--uuid x", "--offset many",
			"-c /x", "--use-random=1"},
		"cryptsetup open": {"--readonly", "--test-passphrase", "--persistent", "x"},
		"dm-writecache":   {"max_age x", "/dev/x", "'cleaner 1'", "max_age"},
	} {
		g := grammars()[tool]
		for _, line := range lines {
			if got, err := g.Parse(line); err == nil {
				t.Errorf("%s accepts %q as %q", tool, line, got.Args())
			} else if !strings.Contains(err.Error(), g.Tool) {
				t.Errorf("%s %q: error %v does not name the tool", tool, line, err)
			}
		}
	}
}

func TestNamesAreUnique(t *testing.T) {
	for tool, g := range grammars() {
		seen := map[string]bool{}
		for name := range strings.SplitSeq(g.AllowedOptions(), ", ") {
			if seen[name] {
				t.Errorf("%s defines %s twice", tool, name)
			}
			seen[name] = true
		}
	}
}

func TestSystemDirectory(t *testing.T) {
	for dir, want := range map[string]bool{"/": true, "/etc": true, "/etc/cron.d": true, "/srv/../etc": true,
		"/dev/shm": true, "/var": true, "/var/spool/cron": true,
		"/srv/pool": false, "/var/lib/linstor-pools/a": false, "/mnt": false, "/etcetera": false} {
		if got := toolopt.IsInSystemDirectory(dir); got != want {
			t.Errorf("%s: %v", dir, got)
		}
	}
}

func TestHandler(t *testing.T) {
	for line, want := range map[string]string{
		"/usr/lib/drbd/notify-split-brain.sh root": "/usr/lib/drbd/notify-split-brain.sh", "/opt/fence": "/opt/fence",
		"": "", "reboot": "", "/bin/sh -c 'reboot'": "", "/bin/x;reboot": "", "/bin/x $(reboot)": "",
		"/bin/x > /etc/passwd": "", "/bin/../x": "", "/bin/x a&b": "",
		"/bin/x\treboot": "", "/usr/lib/drbd/notify-split-brain.sh --exec=reboot": "",
		"/usr/lib/drbd/crm-fence-peer.9.sh --suicide-on-failure-if-primary": "",
		"/usr/lib/drbd/crm-unfence-peer.sh -t 30 -i other":                  "",
		"/usr/lib/drbd/crm-fence-peer.9.sh --timeout=30":                    "/usr/lib/drbd/crm-fence-peer.9.sh"} {
		if got, err := toolopt.ParseHandler(line); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v", line, got, err)
		}
	}
	for _, executable := range toolopt.BuiltinHandlers() {
		if got, err := toolopt.ParseHandler(executable + " root"); got != executable || err != nil {
			t.Errorf("%s: %v", executable, err)
		}
	}
}
