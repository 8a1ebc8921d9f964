package drbd

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// nodeSection writes the "on" section of one node, including its volumes.
func (w *writer) nodeSection(n Node) {
	w.open("on " + w.quoted("the host name of node "+n.Name, n.Uname))
	for _, v := range w.r.volumes() {
		w.volume(n, v)
	}
	w.line("node-id %d;", n.NodeID)
	w.close()
}

func (w *writer) volume(n Node, v Volume) {
	local := n.Name == w.r.Local
	w.open(fmt.Sprintf("volume %d", v.Number))
	w.line("disk %s;", w.disk(n, v, local))
	w.tiebreaker(n)
	w.diskOptions(n, v, local)
	w.line("meta-disk %s;", w.metaDisk(n, v, local))
	w.line("device minor %d;", v.Minor)
	w.close()
}

func (w *writer) disk(n Node, v Volume, local bool) string {
	switch {
	case n.Diskless || (local && v.OmitLocalDisk):
		return "none"
	case local:
		return w.quoted(fmt.Sprintf("the backing device path of volume %d", v.Number), v.BackingPath)
	}
	return `"` + dummyDisk + `"`
}

func (w *writer) metaDisk(n Node, v Volume, local bool) string {
	hasLocalDisk := local && !n.Diskless && !v.OmitLocalDisk
	if v.MetaPath == "" || !hasLocalDisk {
		return "internal"
	}
	return w.quoted(fmt.Sprintf("the metadata device path of volume %d", v.Number), v.MetaPath)
}

func (w *writer) hasTiebreakerOption() bool {
	return w.tools.Kernel.AtLeast(drbd.SinceTiebreaker.Kernel) && w.tools.Utils.AtLeast(drbd.SinceTiebreaker.Utils)
}

func (w *writer) tiebreaker(n Node) {
	if !w.hasTiebreakerOption() {
		w.line("# tiebreaker needs DRBD %s and drbd-utils %s", drbd.SinceTiebreaker.Kernel, drbd.SinceTiebreaker.Utils)
		return
	}
	vote := "yes"
	if n.NonVoting {
		vote = "no"
	}
	w.line("tiebreaker %s;", vote)
}

func (w *writer) diskOptions(n Node, v Volume, local bool) {
	opts := n.VolumeOptions[v.Number]
	if !local && !w.tools.Utils.AtLeast(drbd.SincePeersResyncAfter) {
		opts = slices.DeleteFunc(slices.Clone(opts), func(o Option) bool { return o.Name == resyncAfter })
	}
	lines := w.options(drbd.SectionDisk, opts, true)
	diskful := !n.Diskless && (!local || !v.OmitLocalDisk)
	if v.SizeKiB > 0 && diskful {
		lines = append(lines, fmt.Sprintf("size %dk;", v.SizeKiB))
	}
	if len(lines) == 0 {
		return
	}
	w.open("disk")
	for _, l := range lines {
		w.line("%s", l)
	}
	w.close()
}
