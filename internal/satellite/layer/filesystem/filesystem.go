// Package filesystem creates the requested file system on the top device of a new volume. It is a finisher
// rather than a layer: nothing is stacked on it, and it has nothing to take down.
//
// Invariants:
//   - A file system is created only under a grant in the instruction, and only on a device on which blkid
//     finds no signature. The controller issues the grant to the first replica of a replicated volume and to
//     every new unreplicated volume. No option overrides the checks of mkfs.
//   - A single command creates the file system and sets its owner, so no follow-up step is needed.
package filesystem

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// Property keys.
const (
	KeyType   = "FileSystem/Type"
	KeyParams = "FileSystem/MkfsParams"
	KeyUser   = "FileSystem/User"
	KeyGroup  = "FileSystem/Group"
)

// protoDir is the directory for the mkfs.xfs prototype file, which describes the root directory.
const protoDir = "/run"

// State is the result of Probe.
type State struct {
	// Signature is the signature found on the device, or empty if there is none.
	Signature string
	// UID and GID are the owner of the root directory, or -1 if no owner is configured.
	UID, GID int64
}

// Probe inspects the top device of a volume. It returns nil if there is nothing to do. A device that is only
// planned is assumed to be empty and is not accessed.
func Probe(ctx context.Context, h hostio.Host, v *link.Volume, top layer.Device) (*State, error) {
	if !v.Format || (!top.Present && !top.Planned) {
		return nil, nil
	}
	st := &State{UID: -1, GID: -1}
	var err error
	if top.Present {
		if st.Signature, err = layer.ProbeSignature(ctx, h, top.Path); err != nil || st.Signature != "" {
			return st, err
		}
	}
	st.UID, st.GID, err = resolveOwner(ctx, h, v.Props[KeyUser], v.Props[KeyGroup])
	return st, err
}

// MinXFSKiB returns the minimum size that xfsprogs 5.19 has introduced, or 0 if the host's mkfs.xfs is not known to
// enforce it. The version does not tell, because some distributions have removed the check. The dry run only creates
// an empty file.
func MinXFSKiB(ctx context.Context, h hostio.Host) int64 {
	r, err := h.Run(ctx, hostio.Command("mkfs.xfs", "-N", "-d", "file,size=100m,name="+protoDir+"/holdfast-xfs.probe"))
	if err != nil || r.ExitCode == 0 || !strings.Contains(string(r.Stderr), "must be larger than 300MB") {
		return 0
	}
	return 300 << 10
}

// resolveOwner resolves the user and group names, because mkfs takes numeric IDs.
func resolveOwner(ctx context.Context, h hostio.Host, user, group string) (uid, gid int64, err error) {
	if user == "" && group == "" {
		return -1, -1, nil
	}
	if user == "" {
		user = "nobody"
	}
	if uid, err = resolveID(ctx, h, KeyUser, user, "id", "-u", "--", user); err != nil {
		return -1, -1, err
	}
	if group == "" {
		gid, err = resolveID(ctx, h, KeyGroup, "", "id", "-g", "--", user)
		return uid, gid, err
	}
	gid, err = resolveID(ctx, h, KeyGroup, group, "getent", "group", "--", group)
	return uid, gid, err
}

// resolveID returns name if it is numeric, and otherwise the ID that the command prints.
func resolveID(ctx context.Context, h hostio.Host, key, name string, argv ...string) (int64, error) {
	if n, err := strconv.ParseUint(name, 10, 32); err == nil {
		return int64(n), nil
	}
	lookupError := func(why string) error {
		return apierror.New(v1.FailInvalidProp, "Cannot determine the owner of the file system.").
			Because("%s on this node: %s", key, why).
			Fix("Create '%s' on the node, or set the property '%s' to a numeric ID.", argv[len(argv)-1], key)
	}
	r, err := h.Run(ctx, hostio.Command(argv...))
	if err != nil {
		return -1, fmt.Errorf("cannot determine the owner of the file system: %w", err)
	}
	if r.ExitCode != 0 {
		return -1, lookupError(fmt.Sprintf("%s exited with %d", argv[0], r.ExitCode))
	}
	text := strings.TrimSpace(string(r.Stdout))
	if f := strings.Split(text, ":"); len(f) > 2 {
		text = f[2] // name:x:number:members
	}
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return -1, lookupError(fmt.Sprintf("%s printed '%s'", argv[0], text))
	}
	return int64(n), nil
}

// Plan returns the steps that create the file system, or else the signature that is already on the device.
// Once the controller receives that signature, it withdraws the grant. Existing content is never overwritten.
// Plan has no side effects.
func Plan(resource string, v *link.Volume, top layer.Device, st *State) ([]layer.Step, string, error) {
	if st == nil {
		return nil, "", nil
	}
	if st.Signature != "" {
		return nil, st.Signature, nil
	}
	kind := v.Props[KeyType]
	tool, ok := toolopt.Mkfs(kind)
	if !ok {
		return nil, "", apierror.New(v1.FailInvalidProp, "Cannot create the file system of volume %d of resource '%s'.",
			v.Number, resource).
			Because("the property '%s' is '%s'", KeyType, kind).Fix("Set it to ext4 or xfs, or remove it.")
	}
	params, err := tool.Parse(v.Props[KeyParams])
	if err != nil {
		return nil, "", apierror.New(v1.FailInvalidProp, "The property '%s' is invalid.", KeyParams).
			Because("%v", err).Fix("Use only %s.", tool.AllowedOptions())
	}
	var steps []layer.Step
	add := func(s provider.Step) { steps = append(steps, layer.Step{Step: s, Volume: v.Number}) }
	why := fmt.Sprintf("create the %s file system on the new volume %d", kind, v.Number)
	var argv []string
	if kind == "ext4" {
		// mkfs.ext4 honors only the last -E option, so merge the user's value into Holdfast's.
		extended := "nodiscard" + rootOwnerOption(st)
		if userValue, isSet := params.Value("-E"); isSet {
			extended += "," + userValue
		}
		argv, params = []string{"mkfs.ext4", "-q", "-E", extended}, params.Without("-E")
	} else {
		argv = []string{"mkfs.xfs", "-q", "-K"}
		if st.UID >= 0 {
			proto := fmt.Sprintf("%s/holdfast-%s-%d.proto", protoDir, resource, v.Number)
			add(provider.Step{
				Write:  &hostio.File{Path: proto, Data: fmt.Appendf(nil, "/\n0 0\nd--755 %d %d\n$\n", st.UID, st.GID)},
				Why:    "write the prototype file that sets the owner of the file system",
				Effect: provider.EffectCreate,
			})
			argv = append(argv, "-p", proto)
		}
	}
	c := hostio.Command(append(append(argv, params.Args()...), top.Path)...)
	add(provider.Step{Cmd: &c, Why: why, Effect: provider.EffectCreate, Destructive: true})
	return steps, "", nil
}

func rootOwnerOption(st *State) string {
	if st.UID < 0 {
		return ""
	}
	return fmt.Sprintf(",root_owner=%d:%d", st.UID, st.GID)
}
