package placer

import (
	"fmt"
	"strconv"
)

// Reason explains why the pool has its state.
func (v *Decision) Reason() string {
	switch v.Code {
	case CodeChosen:
		return "chosen"
	case CodeNotNeeded:
		return "eligible, but no additional replica is needed"
	case CodeUnsatisfied:
		return "eligible, but there are not enough other eligible pools"
	case CodeLowerScore:
		return "eligible, but other pools score higher"
	case CodeNodeTaken:
		return "pool " + v.cause.subject + " of the same node was chosen"
	case CodeNoFit:
		if v.cause.found == "" {
			return v.cause.subject
		}
		return v.cause.subject + " of node " + v.cause.found
	}
	return v.cause.text(v.Pool)
}

// text describes a rejection.
func (y *cause) text(p *Pool) string {
	if s := y.nodeText(); s != "" {
		return s
	}
	switch y.code {
	case CodeMinIOSize:
		return fmt.Sprintf("the pool's minimum IO size is %d bytes, but the resource has been used with a block "+
			"size of %d", y.have, y.want)
	case CodeNoCapacity:
		return "the capacity of the pool is unknown"
	case CodeSpace:
		return "needs " + sizeText(y.want) + ", " + usableText(p)
	case CodeThinFree:
		return fmt.Sprintf("thin pool has %s free, %s requires %s",
			sizeText(y.have), KeyMinThinFree, minThinFreeText(p, y.want))
	case CodePoolNotListed:
		return "the pool is not in the list: " + y.subject
	case CodeKindNotListed:
		return "kind " + y.subject + " is not in the list of providers"
	case CodeSharedSpace:
		return "the replica on node " + y.found + " already uses shared space " + y.subject
	case CodeMixing:
		return "kind " + y.subject + " cannot be mixed with the deployed kinds: " + y.found
	}
	return string(y.code)
}

// nodeText describes a rejection that concerns the entire node. It returns "" for other rejections.
func (y *cause) nodeText() string {
	switch y.code {
	case CodeUnknownNode:
		return "the node is unknown"
	case CodeWrongClass:
		return "not a pool for " + y.subject + " replicas"
	case CodeOffline:
		return "the node is offline" + inParentheses(y.found)
	case CodeDeleting:
		return "the node is being deleted"
	case CodeEvacuating:
		return "the node is being evacuated"
	case CodeEvicted:
		return "the node is evicted"
	case CodeNotListed:
		return "the node is not in the list: " + y.subject
	case CodeSame:
		return "replicas_on_same requires " + y.subject + ", the node has " + y.found
	case CodeForbiddenValue:
		return "replicas_on_different excludes nodes with " + y.subject
	case CodeDifferent:
		return fmt.Sprintf("nodes with %s already hold %s, and the limit is %d",
			y.found, plural(y.have, "replica"), y.want)
	case CodeAutoplaceTarget:
		return "AutoplaceTarget is false for the " + y.subject
	case CodeLayer, CodeProvider:
		return "the node does not support " + y.subject + inParentheses(y.found)
	case CodeDeployed:
		if y.subject == "deleting" {
			return "a replica on the node is still being deleted"
		}
		return "the node already has a " + y.subject + " replica"
	case CodeNotWith:
		return "the node has resource " + y.subject + ", which must not be on the same node"
	case CodeVeto:
		return y.found
	}
	return ""
}

// usableText shows how the usable space of a pool is calculated.
func usableText(p *Pool) string {
	usable := sizeText(UsableKiB(p)) + " usable: "
	if !p.Thin {
		if p.PendingKiB > 0 {
			return usable + "free " + sizeText(p.FreeKiB) + " − pending " + sizeText(p.PendingKiB)
		}
		return usable + "free " + sizeText(p.FreeKiB)
	}
	if scale(p.FreeKiB, p.RatioFree) <= scale(p.TotalKiB, p.RatioTotal)-p.committedKiB() {
		return usable + "free " + sizeText(p.FreeKiB) + " × ratio " + ratioText(p.RatioFree)
	}
	return usable + "total " + sizeText(p.TotalKiB) + " × ratio " + ratioText(p.RatioTotal) +
		" − committed " + sizeText(p.committedKiB())
}

func minThinFreeText(p *Pool, floor int64) string {
	if p.MinThinFree.Percent > 0 && p.MinThinFree.KiB < floor {
		return sizeText(floor) + " (" + strconv.FormatFloat(p.MinThinFree.Percent, 'f', -1, 64) + "% of " +
			sizeText(p.TotalKiB) + ")"
	}
	return sizeText(floor)
}

func ratioText(r float64) string {
	s := strconv.FormatFloat(r, 'f', -1, 64)
	if r == float64(int64(r)) {
		s += ".0"
	}
	return s
}

// sizeText formats a size. It rounds down, so that an insufficient size never appears sufficient.
func sizeText(kib int64) string {
	const units = "KMGTP"
	n, unit := float64(kib), 0
	for n >= 1024 && unit < len(units)-1 {
		n, unit = n/1024, unit+1
	}
	prec := 100.0
	if unit == 0 {
		prec = 1
	}
	n = float64(int64(n*prec)) / prec
	return strconv.FormatFloat(n, 'f', -1, 64) + " " + units[unit:unit+1] + "iB"
}

func inParentheses(s string) string {
	if s == "" {
		return ""
	}
	return " (" + s + ")"
}

func plural(n int64, word string) string {
	if n == 1 {
		return "1 " + word
	}
	return strconv.FormatInt(n, 10) + " " + word + "s"
}
