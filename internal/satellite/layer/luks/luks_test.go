package luks_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/luks"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestLifecycle(t *testing.T) {
	b := newFixture(t)
	out := b.mustSettle()
	d := out.Devices[0]
	provided := d.Path == mappedPath && d.SizeKiB == lowerKiB-headerKiB && d.Present
	inheritsLower := d.Thin && len(d.Parts) == 1
	flagsOK := !d.Open && !d.ZeroFilled
	if !provided || !inheritsLower || !flagsOK {
		t.Errorf("device %+v", d)
	}
	r := out.Volumes[0]
	reported := r.Opened && r.DevicePath == mappedPath && r.BackingPath == lvPath
	if !reported || !out.Created[0] {
		t.Errorf("report %+v, created %v", r, out.Created)
	}
	// In the steady state, the layer only scans.
	b.m.ForgetCommands()
	b.mustSettle()
	if got := b.m.Commands(); len(got) != 2 {
		t.Errorf("the steady state took %d commands, want 2: %v", len(got), got)
	}

	b.lvm("lvextend", "--size", fmt.Sprint(2*lowerKiB, "k"), "vg/web_00000")
	b.lowerKiB *= 2
	if got := b.mustSettle().Devices[0].SizeKiB; got != 2*lowerKiB-headerKiB {
		t.Errorf("size after growing %d", got)
	}

	b.volume.Props = map[string]string{"Luks/AllowDiscards": "True"}
	b.mustSettle()
	b.run("", "dmsetup", "table", "--target", "crypt")
	b.m.ForgetCommands()
	b.mustSettle()
	if got := b.m.Changes(); len(got) != 0 {
		t.Errorf("enabling discards needed more than one round: %v", got)
	}
	b.volume.Props = nil
	if out, err := b.plan(); err != nil || len(out.Steps) != 1 || !strings.Contains(out.Steps[0].String(), "refresh") {
		t.Errorf("switching discards off: %v %v", out.Steps, err)
	}
	b.mustSettle()

	b.down = true
	if out := b.mustSettle(); !out.Released[0] || b.m.DeviceSize(mappedPath) >= 0 {
		t.Error("the container was not closed")
	}
	b.checkCommandsHaveNoSecret()
}

func TestDataSurvivesReboot(t *testing.T) {
	b := newFixture(t)
	b.mustSettle()
	if err := b.m.WriteContent(mappedPath, simhost.KeyUserData, "precious"); err != nil {
		t.Fatal(err)
	}
	b.m.PowerLoss(0)
	b.m.Restart()
	b.activate()
	b.mustSettle()
	if got := b.m.ReadContent(mappedPath, simhost.KeyUserData); got != "precious" {
		t.Errorf("data after a reboot: %q", got)
	}
}

func TestBusyDeviceIsExplained(t *testing.T) {
	b := newFixture(t)
	b.mustSettle()
	if err := b.m.HoldOpen(mappedPath); err != nil {
		t.Fatal(err)
	}
	if out, _ := b.plan(); out.InUse == nil || !*out.InUse {
		t.Error("an open device is not reported as in use")
	}
	b.down = true
	out, err := b.settle()
	if f, ok := apierror.As(err); !ok || f.Code != v1.FailInUse || out.Released[0] {
		t.Errorf("closing a device in use: %v, released %v", err, out.Released)
	}
}

// Without the master passphrase no container can be opened, but open containers keep working and can be taken
// down.
func TestLocked(t *testing.T) {
	b := newFixture(t)
	b.volume.LUKS = &link.LUKS{}
	wantWaiting := func(state string) {
		t.Helper()
		out := b.mustSettle()
		if len(out.Waiting) != 1 || !strings.Contains(out.Waiting[0], "enter-passphrase") ||
			out.Volumes[0].DiskState != state {
			t.Errorf("waiting %q, state %q, want %q", out.Waiting, out.Volumes[0].DiskState, state)
		}
	}
	wantWaiting("Locked")
	b.volume.LUKS = &link.LUKS{Passphrase: keyOne}
	b.mustSettle()
	b.volume.LUKS = &link.LUKS{}
	if out := b.mustSettle(); len(out.Waiting) != 0 || !out.Devices[0].Present {
		t.Errorf("an open volume stopped working: %v", out.Waiting)
	}
	b.volume.Props = map[string]string{"Luks/AllowDiscards": "true"}
	wantWaiting("Opened")
	b.volume.Props = nil
	b.run("", "cryptsetup", "close", strings.TrimPrefix(mappedPath, "/dev/mapper/"))
	wantWaiting("Locked")
	b.volume.LUKS = &link.LUKS{Passphrase: keyOne}
	b.mustSettle()
	b.volume.LUKS, b.down = nil, true
	if out := b.mustSettle(); !out.Released[0] {
		t.Error("a locked volume cannot be taken down")
	}
}

func TestWrongKey(t *testing.T) {
	b := newFixture(t)
	b.mustSettle()
	b.run("", "cryptsetup", "close", strings.TrimPrefix(mappedPath, "/dev/mapper/"))
	b.volume.LUKS.Passphrase = keyTwo
	for _, previous := range []string{"", "hush-three"} {
		b.volume.LUKS.Previous = previous
		_, err := b.settle()
		if f, ok := apierror.As(err); !ok || f.Code != v1.FailInvalidCryptPassphrase {
			t.Errorf("previous passphrase %q: %v", previous, err)
		}
	}
	b.checkCommandsHaveNoSecret()
}

func TestPassphraseChange(t *testing.T) {
	tests := map[string]func(b *fixture){
		"open": func(*fixture) {},
		"closed": func(b *fixture) {
			b.run("", "cryptsetup", "close", strings.TrimPrefix(mappedPath, "/dev/mapper/"))
		},
		"interrupted halfway": func(b *fixture) { b.luks.AddKey(lvPath, keyTwo) },
		"already changed": func(b *fixture) {
			b.run(keyOne+"\n"+keyTwo+"\n", "cryptsetup", "luksChangeKey", lvPath)
		},
	}
	for label, before := range tests {
		t.Run(label, func(t *testing.T) {
			b := newFixture(t)
			b.mustSettle()
			before(b)
			b.volume.LUKS = &link.LUKS{Passphrase: keyTwo, Previous: keyOne}
			if !b.mustSettle().Devices[0].Present {
				t.Error("the volume is not open")
			}
			if b.luks.UnlockedBy(lvPath, keyOne) || !b.luks.UnlockedBy(lvPath, keyTwo) {
				t.Error("the previous passphrase still opens the volume, or the new passphrase does not")
			}
			b.checkCommandsHaveNoSecret()
		})
	}
}

// TestForeign checks that foreign devices are left untouched, with and without the grant to create the
// volume.
func TestForeign(t *testing.T) {
	setups := map[string]func(b *fixture){
		"another LUKS header": func(b *fixture) {
			b.run("k", "cryptsetup", "luksFormat", "--uuid", otherUUID, "--key-file=-", lvPath)
		},
		"a file system": func(b *fixture) { b.run("", "mkfs.ext4", lvPath) },
		"another open container of that name": func(b *fixture) {
			b.m.AddDisk("/dev/vdz", "z", 1<<28)
			if err := b.luks.AddForeignContainer("/dev/vdz", strings.TrimPrefix(mappedPath, "/dev/mapper/"),
				"k"); err != nil {
				b.t.Fatal(err)
			}
		},
	}
	for label, setup := range setups {
		for _, mayCreate := range []bool{true, false} {
			t.Run(fmt.Sprint(label, mayCreate), func(t *testing.T) {
				b := newFixture(t)
				setup(b)
				b.mayCreate = mayCreate
				b.m.ForgetCommands()
				_, err := b.settle()
				if f, ok := apierror.As(err); !ok || f.Code != v1.FailUUIDVolume || f.Correction == "" {
					t.Errorf("unexpected error %v", err)
				}
				b.down = true
				if out := b.mustSettle(); !out.Released[0] {
					t.Error("a foreign device blocks the deletion of the volume")
				}
				if got := b.m.Changes(); len(got) != 0 {
					t.Errorf("changed: %v", got)
				}
				if got := b.m.ModifiedForeignObjects(); len(got) != 0 {
					t.Errorf("disturbed: %v", got)
				}
			})
		}
	}
}

// A header that has disappeared is never replaced with a new header.
func TestLostHeader(t *testing.T) {
	b := newFixture(t)
	b.mustSettle()
	b.run("", "cryptsetup", "close", strings.TrimPrefix(mappedPath, "/dev/mapper/"))
	b.run("", "wipefs", "--all", lvPath)
	_, err := b.settle()
	if f, ok := apierror.As(err); !ok || f.Code != v1.FailUUIDVolume {
		t.Errorf("unexpected error %v", err)
	}
	// A header without keys is recreated only while the volume is new.
	b = newFixture(t)
	b.run(keyOne, "cryptsetup", "luksFormat", "--uuid", uuid, "--key-file=-", lvPath)
	b.run("", "cryptsetup", "--batch-mode", "erase", lvPath)
	b.mayCreate = false
	_, err = b.settle()
	if f, ok := apierror.As(err); !ok || f.Code != v1.FailInvalidCryptPassphrase {
		t.Errorf("unexpected error %v", err)
	}
	b.mayCreate = true
	b.mustSettle()
}

// TestCrash interrupts every operation after each of its changes and checks that the next run completes it.
func TestCrash(t *testing.T) {
	faults := map[string]simhost.Fault{
		"killed":                         {Kind: simhost.Crash},
		"lost reply":                     {Kind: simhost.UnknownOutcome},
		"hung":                           {Kind: simhost.Hang},
		"power loss":                     {Kind: simhost.PowerLoss},
		"power loss, newest change lost": {Kind: simhost.PowerLoss, LostChanges: 1},
	}
	operations := map[string]struct{ before, change func(b *fixture) }{
		"create": {func(*fixture) {}, func(*fixture) {}},
		"grow": {func(b *fixture) { b.mustSettle() }, func(b *fixture) {
			b.lvm("lvextend", "--size", fmt.Sprint(2*lowerKiB, "k"), "vg/web_00000")
			b.lowerKiB = 2 * lowerKiB
		}},
		"passphrase change": {func(b *fixture) {
			b.mustSettle()
		}, func(b *fixture) { b.volume.LUKS = &link.LUKS{Passphrase: keyTwo, Previous: keyOne} }},
		"discards": {func(b *fixture) {
			b.mustSettle()
		}, func(b *fixture) { b.volume.Props = map[string]string{"Luks/AllowDiscards": "true"} }},
		"close": {func(b *fixture) { b.mustSettle() }, func(b *fixture) { b.down = true }},
	}
	for label, f := range faults {
		for name, op := range operations {
			t.Run(name+", "+label, func(t *testing.T) {
				for k := range 10 {
					b := newFixture(t)
					op.before(b)
					op.change(b)
					b.m.SetFaults(simhost.AfterChange(k, f))
					_, err := b.settle()
					b.m.SetFaults(simhost.NoFaults{})
					if err == nil {
						return
					}
					b.m.Restart()
					b.activate()
					out := b.mustSettle()
					if b.down != out.Released[0] || b.down == out.Devices[0].Present {
						t.Errorf("after a fault at change %d: %+v", k, out)
					}
					if !b.luks.UnlockedBy(lvPath, b.volume.LUKS.Passphrase) {
						t.Errorf("after a fault at change %d the passphrase does not work", k)
					}
					b.checkCommandsHaveNoSecret()
				}
				t.Error("the operation never completes")
			})
		}
	}
}

func TestSizes(t *testing.T) {
	l, r := luks.New(), &link.Resource{Name: "web"}
	for options, header := range map[string]int64{
		"":                          16 << 10,
		"--offset 65536":            32 << 10,
		"--luks2-keyslots-size=1m":  2 << 10,
		"--luks2-metadata-size 64k": 16 << 10,
		"--sector-size 4096":        16 << 10,
		"-o 8192":                   4 << 10,
	} {
		v := &link.Volume{Props: map[string]string{"StorDriver/LuksFormatOptions": options}}
		rapid.Check(t, func(t *rapid.T) {
			size := rapid.Int64Range(4, 1<<40).Draw(t, "size")
			lower, err := l.LowerKiB(r, v, size)
			if err != nil || lower < size+header || lower >= size+header+4 {
				t.Fatalf("%q: LowerKiB(%d) = %d, %v", options, size, lower, err)
			}
			upper, err := l.UpperKiB(r, v, lower)
			if err != nil || upper < size || upper+header > lower {
				t.Fatalf("%q: UpperKiB(%d) = %d, %v", options, lower, upper, err)
			}
		})
	}
	_, err := l.UpperKiB(r, &link.Volume{}, 16<<10)
	if f, ok := apierror.As(err); !ok || f.Code != v1.FailInvalidVolumeSize {
		t.Errorf("a device with room for the header only: %v", err)
	}
}

func TestInvalidOptions(t *testing.T) {
	for _, props := range []map[string]string{
		{"StorDriver/LuksFormatOptions": "--key-file /etc/key"}, {"StorDriver/LuksFormatOptions": "--header=x"},
		{"StorDriver/LuksFormatOptions": "-d /x"},
		{"StorDriver/LuksFormatOptions": "--uuid " + otherUUID}, {"StorDriver/LuksFormatOptions": "--offset many"},
		{"StorDriver/LuksFormatOptions": "'open"},
		{"StorDriver/LuksOpenOptions": "--readonly"}, {"StorDriver/LuksOpenOptions": "--test-passphrase"},
	} {
		b := newFixture(t)
		b.volume.Props = props
		b.m.ForgetCommands()
		_, err := b.settle()
		if _, open := props["StorDriver/LuksOpenOptions"]; !open && len(b.m.Changes()) > 0 {
			t.Errorf("%v: changed %v", props, b.m.Changes())
		}
		if f, ok := apierror.As(err); !ok || f.Code != v1.FailInvalidProp || f.Correction == "" {
			t.Errorf("%v: %v", props, err)
		}
	}
}

func TestOptionsArePassedToCryptsetup(t *testing.T) {
	b := newFixture(t)
	b.volume.Props = map[string]string{
		"StorDriver/LuksFormatOptions": "--sector-size 4096 --pbkdf pbkdf2",
		"StorDriver/LuksOpenOptions":   "--perf-no_read_workqueue",
	}
	b.mustSettle()
	var all string
	for _, r := range b.m.Commands() {
		all += r.String() + "\n"
	}
	for _, want := range []string{"--sector-size 4096", "--pbkdf pbkdf2", "--perf-no_read_workqueue",
		"--offset 32768"} {
		if !strings.Contains(all, want) {
			t.Errorf("%s is missing from\n%s", want, all)
		}
	}
	if strings.Contains(all, "--pbkdf-memory") {
		t.Errorf("the user's options were overridden:\n%s", all)
	}
}

func TestCorruptKey(t *testing.T) {
	b := newFixture(t)
	b.volume.LUKS = &link.LUKS{Corrupt: true}
	if _, err := b.settle(); err == nil || !strings.Contains(err.Error(), "cannot be decrypted") {
		t.Errorf("unexpected error %v", err)
	}
}

func TestSupport(t *testing.T) {
	b := newFixture(t)
	if s := luks.New().Support(context.Background(), b.m); len(s.Reasons) != 0 {
		t.Errorf("reasons %q", s.Reasons)
	}
	b.m.Uninstall("cryptsetup")
	if s := luks.New().Support(context.Background(), b.m); len(s.Reasons) != 1 ||
		!strings.Contains(s.Reasons[0], "cryptsetup-bin") {
		t.Errorf("reasons without cryptsetup: %q", s.Reasons)
	}
}
