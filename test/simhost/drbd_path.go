package simhost

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// addPaths adds paths to a connection. If a path is refused, the connection is left StandAlone, because
// drbdadm disconnects it before it replaces the last path.
func (l *drbdLink) addPaths(paths ...drbdPath) *hostio.Result {
	defer l.res.d.m.noteChange()
	for _, p := range paths {
		if reason := l.res.pathConflict(p); reason != "" {
			l.drop(linkStandAlone)
			f := fail(10, "%s: Failure: %s", l.res.name, reason)
			return &f
		}
		l.paths = append(l.paths, p)
	}
	return nil
}

// pathConflict returns the kernel's reason for refusing a path, or "". Resources can share neither a local
// nor a remote endpoint.
func (r *drbdRes) pathConflict(p drbdPath) string {
	for _, other := range r.d.sortedResources() {
		if other == r {
			continue
		}
		for _, l := range other.sortedLinks() {
			if slices.ContainsFunc(l.paths, func(q drbdPath) bool { return q.local == p.local }) {
				return "(102) Local address(port) already in use."
			}
			if slices.ContainsFunc(l.paths, func(q drbdPath) bool { return q.remote == p.remote }) {
				return "(103) Remote address(port) already in use."
			}
		}
	}
	return ""
}

// replacePaths fails if it would delete the established path. drbdadm disconnects first only if the connection has a
// single path.
func (l *drbdLink) replacePaths(paths []drbdPath) *hostio.Result {
	if l.state == linkConnected && len(l.paths) > 1 && !slices.Contains(paths, l.paths[l.established]) {
		f := fail(10, "%s: Failure: (162) Invalid configuration request\nadditional info from kernel:\n"+
			"del_path on transport failed", l.res.name)
		return &f
	}
	l.paths = nil
	return l.addPaths(paths...)
}

// inKernelOrder returns the paths in the order that adjust leaves them in: it appends the new ones.
func (l *drbdLink) inKernelOrder(paths []drbdPath) []drbdPath {
	kept := slices.DeleteFunc(slices.Clone(l.paths), func(p drbdPath) bool { return !slices.Contains(paths, p) })
	added := slices.DeleteFunc(slices.Clone(paths), func(p drbdPath) bool { return slices.Contains(l.paths, p) })
	return append(kept, added...)
}
