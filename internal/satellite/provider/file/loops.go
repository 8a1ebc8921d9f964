package file

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// loopDevice is one line of losetup --list.
type loopDevice struct {
	Name      string    `json:"name"`
	BackFile  string    `json:"back-file"`
	BackIno   number    `json:"back-ino"`
	BackDev   devNumber `json:"back-maj:min"`
	Offset    number    `json:"offset"`
	SizeLimit number    `json:"sizelimit"`
	AutoClear boolean   `json:"autoclear"`
	ReadOnly  boolean   `json:"ro"`
	// Unreadable reports that a value could not be parsed. NoInode reports that BackIno or BackDev could not
	// be parsed, so that only the path identifies the file.
	Unreadable, NoInode bool `json:"-"`
}

// Depending on its version, losetup prints numbers and booleans with or without quotes.
type (
	number    uint64
	boolean   bool
	devNumber uint64
)

// UnmarshalJSON accepts 7, "7" and null.
func (n *number) UnmarshalJSON(data []byte) error {
	text := trimQuotes(data)
	if len(text) == 0 || string(text) == "null" {
		return nil
	}
	v, err := strconv.ParseUint(string(text), 10, 64)
	*n = number(v)
	return err
}

func trimQuotes(data []byte) []byte { return bytes.TrimSpace(bytes.Trim(data, `"`)) }

// UnmarshalJSON accepts true, "1" and similar values.
func (b *boolean) UnmarshalJSON(data []byte) error {
	switch text := trimQuotes(data); string(text) {
	case "true", "1":
		*b = true
	case "false", "0", "", "null":
		*b = false
	default:
		return fmt.Errorf("invalid boolean %q", text)
	}
	return nil
}

// UnmarshalJSON accepts "254:0", with optional surrounding spaces.
func (d *devNumber) UnmarshalJSON(data []byte) error {
	text := trimQuotes(data)
	if len(text) == 0 || string(text) == "null" {
		return nil
	}
	before, after, _ := bytes.Cut(text, []byte{':'})
	major, err := strconv.ParseUint(string(bytes.TrimSpace(before)), 10, 32)
	if err != nil {
		return fmt.Errorf("invalid device number %q: %w", text, err)
	}
	minor, err := strconv.ParseUint(string(bytes.TrimSpace(after)), 10, 32)
	if err != nil {
		return fmt.Errorf("invalid device number %q: %w", text, err)
	}
	*d = devNumber(deviceNumber(uint32(major), uint32(minor)))
	return nil
}

// deviceNumber encodes st_dev as Linux does, even if the binary is built for another operating system.
func deviceNumber(major, minor uint32) uint64 {
	ma, mi := uint64(major), uint64(minor)
	return mi&0xff | ma&0xfff<<8 | mi&^0xff<<12 | ma&^0xfff<<32
}

var loopCommand = hostio.Command("losetup", "--list", "--json", "--output",
	"NAME,BACK-FILE,BACK-INO,BACK-MAJ:MIN,OFFSET,SIZELIMIT,AUTOCLEAR,RO")

func listLoops(ctx context.Context, h hostio.Host) ([]loopDevice, error) {
	res, err := hostio.RunChecked(ctx, h, loopCommand)
	if err != nil {
		return nil, fmt.Errorf("cannot list loop devices: %w", err)
	}
	return parseLoops(res.Stdout)
}

func parseLoops(out []byte) ([]loopDevice, error) {
	// Some versions print nothing if there are no loop devices.
	if len(bytes.TrimSpace(out)) == 0 {
		return nil, nil
	}
	var report struct {
		LoopDevices []json.RawMessage `json:"loopdevices"`
	}
	if err := json.Unmarshal(out, &report); err != nil {
		return nil, fmt.Errorf("cannot parse losetup output: %w", err)
	}
	loops := make([]loopDevice, len(report.LoopDevices))
	for i, line := range report.LoopDevices {
		var err error
		if loops[i], err = parseLoop(line); err != nil {
			return nil, fmt.Errorf("cannot parse losetup output: %w", err)
		}
	}
	return loops, nil
}

// parseLoop parses one loop device. If a value is invalid, it keeps the identifying fields, so that only that
// device's image is affected.
func parseLoop(line []byte) (loopDevice, error) {
	var l loopDevice
	if json.Unmarshal(line, &l) == nil {
		return l, nil
	}
	var id struct {
		Name     string          `json:"name"`
		BackFile string          `json:"back-file"`
		BackIno  json.RawMessage `json:"back-ino"`
		BackDev  json.RawMessage `json:"back-maj:min"`
	}
	if err := json.Unmarshal(line, &id); err != nil {
		return loopDevice{}, err
	}
	l = loopDevice{Name: id.Name, BackFile: id.BackFile, Unreadable: true}
	l.NoInode = l.BackIno.UnmarshalJSON(id.BackIno) != nil || l.BackDev.UnmarshalJSON(id.BackDev) != nil
	return l, nil
}

const deletedSuffix = " (deleted)"

// backingFile returns the path of the backing file and reports whether that file has been deleted.
func (l loopDevice) backingFile() (file string, deleted bool) {
	return strings.CutSuffix(l.BackFile, deletedSuffix)
}

// inspectLoop inspects a loop device that is attached to an image in a pool. It returns nil if the device no
// longer exists.
func inspectLoop(ctx context.Context, h hostio.Host, l loopDevice, users map[string]bool) (*attachment, error) {
	if l.Unreadable {
		return &attachment{Device: l.Name, Err: provider.UnparsableError("losetup --list", l.Name)}, nil
	}
	file := "/sys/class/block/" + path.Base(l.Name) + "/size"
	data, err := h.ReadFile(ctx, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the size of %s: %w", l.Name, err)
	}
	sectors, err := strconv.ParseInt(strings.TrimSpace(string(data)), 10, 64)
	if err != nil || sectors < 0 {
		return &attachment{Device: l.Name, Err: provider.UnparsableError("cat "+file, l.Name)}, nil
	}
	_, deleted := l.backingFile()
	return &attachment{Device: l.Name, SizeKiB: sectors / 2, Deleted: deleted, AutoClear: bool(l.AutoClear),
		Restricted: l.Offset != 0 || l.SizeLimit != 0 || bool(l.ReadOnly), Open: users[l.Name]}, nil
}

// loopsInUse returns the loop devices that are used by another device or by a mount. It cannot detect a
// process that has a device open. Detaching such a device only marks it for autoclear; see PlanDelete.
func loopsInUse(ctx context.Context, h hostio.Host) (map[string]bool, error) {
	users := map[string]bool{}
	holders, err := h.Glob(ctx, "/sys/class/block/loop*/holders/*")
	if err != nil {
		return nil, fmt.Errorf("cannot list the holders of loop devices: %w", err)
	}
	for _, p := range holders {
		users["/dev/"+path.Base(path.Dir(path.Dir(p)))] = true
	}
	// These directories also show mounts in other namespaces. In a container, those are the only mounts that
	// matter.
	for _, pattern := range []string{"/sys/fs/ext4/loop*", "/sys/fs/xfs/loop*"} {
		mounted, err := h.Glob(ctx, pattern)
		if err != nil {
			return nil, fmt.Errorf("cannot list mounted loop devices: %w", err)
		}
		for _, p := range mounted {
			users[parentDevice("/dev/"+path.Base(p))] = true
		}
	}
	mounts, err := h.ReadFile(ctx, "/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("cannot list mounted loop devices: %w", err)
	}
	for line := range strings.SplitSeq(string(mounts), "\n") {
		_, fields, _ := strings.Cut(line, " - ")
		if f := strings.Fields(fields); len(f) >= 2 && strings.HasPrefix(f[1], "/dev/loop") {
			users[parentDevice(f[1])] = true
		}
	}
	return users, nil
}

// parentDevice strips the partition suffix: it returns /dev/loop3 for /dev/loop3p1.
func parentDevice(dev string) string {
	if i := strings.LastIndexByte(dev, 'p'); i > len("/dev/loop") {
		return dev[:i]
	}
	return dev
}
