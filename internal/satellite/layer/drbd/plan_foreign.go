package drbd

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// minSecretLen is the minimum length of a shared secret that is accepted as proof of ownership.
const minSecretLen = 8

// checkOwnership rejects a resource of the same name that Holdfast does not own. Ownership is proven by a
// resource file that Holdfast wrote, or by the shared secret, which only the resource's nodes know. The
// secret allows taking over a cluster that other software managed before.
func checkOwnership(w *DesiredState, o *ObservedState) error {
	name := w.Resource.FullName()
	for path, text := range map[string][]byte{w.Path(): o.File, w.LastAppliedPath(): o.LastApplied} {
		if text != nil && !IsManaged(text) && !containsSecret(text, w.Resource.Secret) {
			return apierror.New(v1.FailExistsResource, "The file %s does not belong to Holdfast.", path).
				Because("it neither starts with Holdfast's header nor contains the resource's shared secret").
				Fix("If the existing resource '%s' on this node is not needed, move the file elsewhere.",
					name).Ref("RscDfn", w.Resource.Name)
		}
	}
	if o.State == nil || o.File != nil || o.LastApplied != nil {
		return nil
	}
	if len(w.Resource.Secret) >= minSecretLen && o.RunningSecret == w.Resource.Secret {
		return nil
	}
	return apierror.New(v1.FailExistsResource, "This node runs a DRBD resource '%s' that does not belong to Holdfast.",
		name).
		Because("it is in the kernel, but %s does not exist and its shared secret does not match", w.Path()).
		Fix("Use another name, or run drbdsetup down %s if the existing resource is not needed.",
			name).Ref("RscDfn", w.Resource.Name)
}

// unverifiedVolume returns a volume whose backing device has not been verified as the desired device, or -1
// if there is none. It only considers a resource that is running from files written by other software, such
// as LINSTOR. Holdfast's resource file could not list the unverified device, so applying that file would
// detach a disk that is in use.
func unverifiedVolume(w *DesiredState, o *ObservedState) int {
	me, _ := w.Resource.localNode()
	managed := IsManaged(o.File) || IsManaged(o.LastApplied)
	if o.State == nil || me.Diskless || managed {
		return -1
	}
	for _, v := range w.Resource.volumes() {
		if !v.OmitLocalDisk && !o.Lower[v.Number].Present {
			return v.Number
		}
	}
	return -1
}

// containsSecret reports whether a resource file written by other software contains the given shared secret,
// and therefore describes this resource.
func containsSecret(text []byte, secret string) bool {
	q, why := quote(secret)
	if why != "" || len(secret) < minSecretLen {
		return false
	}
	return regexp.MustCompile(`\sshared-secret\s+` + regexp.QuoteMeta(q) + `\s*;`).Match(Body(text))
}

// checkConflicts rejects configurations that DRBD would reject only after applying them in part. These either
// change the node ID or a minor number of a running resource, or use a device, minor number or port of
// another resource.
func checkConflicts(w *DesiredState, o *ObservedState) error {
	if err := checkRunningIdentity(w, o.State); err != nil {
		return err
	}
	for _, other := range slices.Sorted(maps.Keys(o.Others)) {
		if other == w.Resource.FullName() {
			continue
		}
		if err := deviceConflict(w, o.Others[other]); err != nil {
			return err
		}
		if err := portConflict(w, o.Others[other]); err != nil {
			return err
		}
	}
	return nil
}

func checkRunningIdentity(w *DesiredState, s *State) error {
	if s == nil {
		return nil
	}
	me, _ := w.Resource.localNode()
	why := ""
	if s.NodeID >= 0 && s.NodeID != me.NodeID {
		why = fmt.Sprintf("it runs with node ID %d instead of %d", s.NodeID, me.NodeID)
	}
	for _, v := range w.Resource.Volumes {
		if d, ok := s.Devices[v.Number]; ok && d.Minor != v.Minor {
			why = fmt.Sprintf("volume %d runs with minor number %d instead of %d", v.Number, d.Minor, v.Minor)
		}
	}
	if why == "" {
		return nil
	}
	f := apierror.New(v1.FailInvalidResourceState, "The running resource '%s' does not match its configuration.",
		w.Resource.FullName()).
		Because("%s, and DRBD cannot change this while the resource is up", why).Ref("RscDfn", w.Resource.Name)
	if s.hasOnlyUpToDateReplica() {
		return f.Fix("Leave it running: it has the newest known data, which no peer has. " +
			"If the controller's database was restored from an older backup, restore the newest backup. Otherwise, " +
			"first connect a peer and wait until it is UpToDate.")
	}
	return f.Fix("Stop the processes that use it and run drbdsetup down %s. "+
		"It is then brought up with the desired configuration.", w.Resource.FullName())
}

// hasOnlyUpToDateReplica reports whether some volume is UpToDate on this node but not on any connected peer.
func (s *State) hasOnlyUpToDateReplica() bool {
	for number, d := range s.Devices {
		if d.Disk == drbd.DiskUpToDate && len(s.upToDatePeers(number)) == 0 {
			return true
		}
	}
	return false
}

func deviceConflict(w *DesiredState, other State) error {
	for _, v := range w.Resource.Volumes {
		for _, d := range other.Devices {
			if d.BackingPath != "" && (d.BackingPath == v.BackingPath || d.BackingPath == v.MetaPath) {
				return apierror.New(v1.FailInvalidResourceState,
					"Cannot use backing device %s of volume %d of resource '%s'.",
					d.BackingPath, v.Number, w.Resource.FullName()).
					Because("DRBD resource '%s' uses it", other.Name).
					Fix("Find out why two resources use the same device. "+
						"Nothing is changed until the conflict is resolved.").Ref("RscDfn", w.Resource.Name)
			}
			if d.Minor != v.Minor {
				continue
			}
			return apierror.New(v1.FailInvalidMinorNumber,
				"Volume %d of resource '%s' cannot use minor number %d on this node.",
				v.Number, w.Resource.FullName(), v.Minor).
				Because("resource '%s' uses that minor number", other.Name).
				Fix("If '%s' is not needed, run drbdsetup down %s. Otherwise, "+
					"exclude its minor numbers with the property MinorNrAutoRange.", other.Name, other.Name).
				Ref("RscDfn", w.Resource.Name)
		}
	}
	return nil
}

// portConflict checks whether another resource uses one of the local addresses. Resources cannot share an
// address and port, even on different paths.
func portConflict(w *DesiredState, other State) error {
	me, _ := w.Resource.localNode()
	local := map[string]bool{}
	for _, p := range w.Resource.linkedPeers() {
		for _, path := range w.Resource.paths(me, p) {
			local[strings.Replace(formatAddress(path.A.Addr, path.A.Port), " ", ":", 1)] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(other.Connections)) {
		for key := range other.Connections[id].Paths {
			if !local[key.Local] {
				continue
			}
			return apierror.New(v1.FailInvalidTCPPort, "Resource '%s' cannot use the address %s on this node.",
				w.Resource.FullName(), key.Local).
				Because("resource '%s' uses it", other.Name).
				Fix("If '%s' is not needed, run drbdsetup down %s. Otherwise, "+
					"block its port with the property TcpPortsBlocked.", other.Name, other.Name).
				Ref("RscDfn", w.Resource.Name)
		}
	}
	return nil
}
