// Package qos limits the read and write rates of volumes with the kernel's control groups (cgroups). It is a
// finisher rather than a layer, because it provides no device.
//
// With cgroup v1, a limit is set in the root group and applies to the entire node. cgroup v2 has no limits in
// the root group, so they are set in every group directly below it. Each of those groups then gets the full
// limit, and I/O that the kernel issues on its own behalf is not limited.
//
// Invariant: only the entries for the given devices are changed.
package qos

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// The cgroup paths, and the values that mean "no limit".
const (
	cgroupRoot  = "/sys/fs/cgroup"
	blkioPrefix = cgroupRoot + "/blkio/blkio.throttle."
	unlimitedV2 = "max"
	unlimitedV1 = "0"
)

// limitType is one type of limit: its property key and its names in cgroup v1 and v2.
type limitType struct{ key, v1Name, v2Name string }

func limitTypes() []limitType {
	return []limitType{
		{"sys/fs/blkio_throttle_read", "read_bps_device", "rbps"},
		{"sys/fs/blkio_throttle_write", "write_bps_device", "wbps"},
		{"sys/fs/blkio_throttle_read_iops", "read_iops_device", "riops"},
		{"sys/fs/blkio_throttle_write_iops", "write_iops_device", "wiops"},
	}
}

// Target is a device with the effective properties of its volume.
type Target struct {
	Volume int
	Path   string
	Props  map[string]string
	// Planned reports that the device does not exist yet, so it has no device number and no limits.
	Planned bool
}

// placeholderNumber is used as the device number of a device that does not exist yet.
const placeholderNumber = "(new device)"

// State is the current I/O limits in the node's cgroups.
type State struct {
	// limitsByFile contains the limits by file, device number and limit name.
	limitsByFile map[string]map[string]map[string]string
	// deviceNumbers maps device paths to device numbers, such as 253:4.
	deviceNumbers map[string]string
	isV2          bool
}

// Probe reads the current limits. It runs a command only if a limit is set or requested.
func Probe(ctx context.Context, h hostio.Host, targets []Target) (*State, error) {
	s := &State{limitsByFile: map[string]map[string]map[string]string{}, deviceNumbers: map[string]string{}}
	files, err := h.Glob(ctx, blkioPrefix+"*_device")
	if err != nil {
		return nil, fmt.Errorf("cannot list control groups: %w", err)
	}
	if len(files) == 0 {
		s.isV2 = true
		if files, err = h.Glob(ctx, cgroupRoot+"/*/io.max"); err != nil {
			return nil, fmt.Errorf("cannot list control groups: %w", err)
		}
	}
	hasLimits := slices.ContainsFunc(targets, func(t Target) bool { return t.isLimited() })
	for _, f := range files {
		data, err := h.ReadFile(ctx, f)
		if errors.Is(err, fs.ErrNotExist) {
			continue // The group was removed.
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read I/O limits: %w", err)
		}
		s.limitsByFile[f] = s.parse(path.Base(f), string(data))
		hasLimits = hasLimits || len(s.limitsByFile[f]) > 0
	}
	if !hasLimits || len(targets) == 0 {
		return s, nil
	}
	return s, s.resolveNumbers(ctx, h, targets)
}

func (t Target) isLimited() bool {
	return slices.ContainsFunc(limitTypes(), func(l limitType) bool { return t.Props[l.key] != "" })
}

// parse parses lines such as "253:4 1048576" or "253:4 rbps=max wbps=1048576".
func (s *State) parse(file, text string) map[string]map[string]string {
	out := map[string]map[string]string{}
	for l := range strings.Lines(text) {
		f := strings.Fields(l)
		if len(f) < 2 {
			continue
		}
		out[f[0]] = map[string]string{}
		for _, w := range f[1:] {
			name, value, hasName := strings.Cut(w, "=")
			if !hasName {
				name, value = strings.TrimPrefix(file, path.Base(blkioPrefix)), w
			}
			out[f[0]][name] = value
		}
	}
	return out
}

// resolveNumbers determines the device numbers with a single command.
func (s *State) resolveNumbers(ctx context.Context, h hostio.Host, targets []Target) error {
	argv := []string{"stat", "--dereference", "--format=%t:%T"}
	var existing []Target
	for _, t := range targets {
		if t.Planned {
			s.deviceNumbers[t.Path] = placeholderNumber
			continue
		}
		existing = append(existing, t)
		argv = append(argv, t.Path)
	}
	if targets = existing; len(targets) == 0 {
		return nil
	}
	r, err := hostio.RunChecked(ctx, h, hostio.Command(argv...))
	if err != nil {
		return fmt.Errorf("cannot determine device numbers: %w", err)
	}
	lines := strings.Fields(string(r.Stdout))
	if len(lines) != len(targets) {
		return fmt.Errorf("cannot determine device numbers: got %d of %d", len(lines), len(targets))
	}
	for i, t := range targets {
		major, minor, _ := strings.Cut(lines[i], ":")
		a, err1 := strconv.ParseUint(major, 16, 32)
		b, err2 := strconv.ParseUint(minor, 16, 32)
		if err := errors.Join(err1, err2); err != nil || a == 0 {
			return fmt.Errorf("cannot determine device numbers: stat printed '%s' for %s", lines[i], t.Path)
		}
		s.deviceNumbers[t.Path] = fmt.Sprintf("%d:%d", a, b)
	}
	return nil
}

// Plan returns the steps that set, change and remove limits. It has no side effects.
func Plan(targets []Target, s *State) ([]layer.Step, error) {
	var steps []layer.Step
	for _, t := range targets {
		want := map[string]string{}
		for _, l := range limitTypes() {
			n, err := strconv.ParseUint(t.Props[l.key], 10, 63)
			if t.Props[l.key] != "" && err != nil {
				return nil, apierror.New(v1.FailInvalidProp, "The property '%s' is invalid.", l.key).
					Because("its value is '%s'", t.Props[l.key]).Fix("Set it to a non-negative integer, or remove it.")
			}
			if n > 0 {
				want[l.v2Name] = strconv.FormatUint(n, 10)
			}
		}
		if len(want) > 0 && len(s.limitsByFile) == 0 {
			return nil, apierror.New(v1.FailInvalidProp, "Cannot set the I/O limits of volume %d.", t.Volume).
				Because("the node has no control groups with I/O limits: neither %s nor %s exists",
					blkioPrefix+"*", cgroupRoot+"/*/io.max").
				Fix("Enable the 'io' controller with 'systemctl set-property system.slice IOAccounting=yes', " +
					"or remove the sys/fs/blkio_throttle_* properties.")
		}
		if number := s.deviceNumbers[t.Path]; number != "" {
			steps = append(steps, s.steps(t, number, want)...)
		}
	}
	return steps, nil
}

func (s *State) steps(t Target, number string, want map[string]string) []layer.Step {
	var out []layer.Step
	for _, file := range s.sortedFiles() {
		have, line, differs := s.limitsByFile[file][number], number, false
		for _, l := range limitTypes() {
			name, wanted, unlimited := l.v2Name, want[l.v2Name], unlimitedV2
			if !s.isV2 {
				name, unlimited = l.v1Name, unlimitedV1
				if file != blkioPrefix+l.v1Name {
					continue
				}
			}
			if wanted == "" {
				wanted = unlimited
			}
			current := have[name]
			if current == "" {
				current = unlimited
			}
			differs = differs || current != wanted
			if s.isV2 {
				line += " " + name + "=" + wanted
			} else {
				line += " " + wanted
			}
		}
		if !differs {
			continue
		}
		c := hostio.Cmd{Argv: []string{"tee", file}, Stdin: []byte(line + "\n")}
		out = append(out, layer.Step{Volume: t.Volume, Step: provider.Step{Cmd: &c, Effect: provider.EffectModify,
			Why: fmt.Sprintf("set the I/O limits of volume %d to %s", t.Volume, line)}})
	}
	return out
}

func (s *State) sortedFiles() []string {
	out := make([]string, 0, len(s.limitsByFile))
	for f := range s.limitsByFile {
		out = append(out, f)
	}
	slices.Sort(out)
	return out
}
