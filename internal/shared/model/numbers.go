package model

import (
	"fmt"
	"strconv"
	"strings"
)

// numberSet tracks the numbers in use, separately for each owner. It stores runs of consecutive numbers, so
// the cost of finding the lowest free number does not depend on how many are in use. Copies share their
// storage until they are modified.
type numberSet struct {
	// runs maps OWNER/FIRST to the last number of a run.
	runs sortedMap
	// duplicates counts the additional users of a number. No number is allocated twice, but the state may
	// still contain duplicates.
	duplicates sortedMap
}

func newNumberSet() numberSet {
	return numberSet{runs: newMap(), duplicates: newMap()}
}

func (s numberSet) copy() numberSet {
	return numberSet{runs: s.runs.copy(), duplicates: s.duplicates.copy()}
}

func numberKey(owner string, n int) string { return fmt.Sprintf("%s/%08d", owner, n) }

// findRun returns the owner's run that contains n.
func (s numberSet) findRun(owner string, n int) (first, last int, ok bool) {
	key := numberKey(owner, n)
	s.runs.descend(key, func(k string, v any) bool {
		end := v.(int)
		if rest, sameOwner := strings.CutPrefix(k, owner+"/"); sameOwner && end >= n {
			ok = true
			last = end
			first, _ = strconv.Atoi(rest)
		}
		return false
	})
	return first, last, ok
}

// has reports whether n is in use.
func (s numberSet) has(owner string, n int) bool {
	_, _, ok := s.findRun(owner, n)
	return ok
}

// add marks n as in use.
func (s numberSet) add(owner string, n int) {
	if s.has(owner, n) {
		k := numberKey(owner, n)
		count, _ := s.duplicates.get(k).(int)
		s.duplicates.set(k, count+1)
		return
	}
	first, last := n, n
	if f, _, ok := s.findRun(owner, n-1); ok {
		first = f
	}
	if _, l, ok := s.findRun(owner, n+1); ok {
		s.runs.delete(numberKey(owner, n+1))
		last = l
	}
	s.runs.set(numberKey(owner, first), last)
}

// release removes one use of n.
func (s numberSet) release(owner string, n int) {
	k := numberKey(owner, n)
	if count, ok := s.duplicates.get(k).(int); ok {
		if count > 1 {
			s.duplicates.set(k, count-1)
		} else {
			s.duplicates.delete(k)
		}
		return
	}
	first, last, ok := s.findRun(owner, n)
	if !ok {
		return
	}
	s.runs.delete(numberKey(owner, first))
	if first < n {
		s.runs.set(numberKey(owner, first), n-1)
	}
	if n < last {
		s.runs.set(numberKey(owner, n+1), last)
	}
}

// nextFree returns the lowest unused number that is at least n.
func (s numberSet) nextFree(owner string, n int) int {
	if _, last, ok := s.findRun(owner, n); ok {
		return last + 1
	}
	return n
}

// clusterOwner is the owner of the DRBD minor numbers, which are unique across the cluster.
const clusterOwner = ""

// MinorUsed reports whether a volume uses DRBD minor number n.
func (w *World) MinorUsed(n int) bool { return w.minors.has(clusterOwner, n) }

// FreeMinor returns the lowest unused DRBD minor number that is at least n.
func (w *World) FreeMinor(n int) int { return w.minors.nextFree(clusterOwner, n) }

// PortUsed reports whether a replica on the node uses TCP port n.
func (w *World) PortUsed(node string, n int) bool { return w.ports.has(Key(node), n) }

// FreePort returns the lowest TCP port that is at least n and is not used by a replica on the node.
func (w *World) FreePort(node string, n int) int { return w.ports.nextFree(Key(node), n) }

// PortRetired reports whether TCP port n of the node is among the RetiredPorts of a definition.
func (w *World) PortRetired(node string, n int) bool { return w.retiredPorts.has(Key(node), n) }

// PortsOf returns the TCP ports of a definition's replicas.
func (w *World) PortsOf(definition string) (out []NodePort) {
	for r := range w.Resources.Under(definition) {
		for _, p := range r.ports() {
			out = append(out, NodePort{r.Node, p})
		}
	}
	return out
}

func (w *World) indexNumbers(d *Definition) {
	for _, p := range d.DRBD.RetiredPorts {
		w.retiredPorts.add(Key(p.Node), p.Port)
	}
	for i := range d.Volumes {
		if d.Volumes[i].Minor >= 0 {
			w.minors.add(clusterOwner, d.Volumes[i].Minor)
		}
	}
}

func (w *World) dropNumbers(d *Definition) {
	for _, p := range d.DRBD.RetiredPorts {
		w.retiredPorts.release(Key(p.Node), p.Port)
	}
	for i := range d.Volumes {
		if d.Volumes[i].Minor >= 0 {
			w.minors.release(clusterOwner, d.Volumes[i].Minor)
		}
	}
}

// ports returns the replica's TCP ports.
func (r *Resource) ports() []int {
	if r.DRBD == nil {
		return nil
	}
	return r.DRBD.Ports
}

func (w *World) indexPorts(r *Resource) {
	for _, p := range r.ports() {
		w.ports.add(Key(r.Node), p)
	}
}

func (w *World) dropPorts(r *Resource) {
	for _, p := range r.ports() {
		w.ports.release(Key(r.Node), p)
	}
}
