package placer

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Reason explains why the placer chose, passed over or rejected the pool.
func (d *Decision) Reason() string {
	switch d.Code {
	case CodeChosen:
		return "chosen"
	case CodeNotNeeded:
		return "eligible, but no additional replica is needed"
	case CodeUnsatisfied:
		return "eligible, but there are not enough other eligible pools"
	case CodeLowerScore:
		return "eligible, but other pools score higher"
	case CodeNodeTaken:
		return "pool " + d.cause.item + " of the same node was chosen"
	case CodeConflictsWithChosen:
		if d.cause.observed == "" {
			return d.cause.item
		}
		return d.cause.item + " of node " + d.cause.observed
	}
	return d.cause.text(d.Pool)
}

// text explains why pool p was rejected.
func (c *cause) text(p *Pool) string {
	if s := c.nodeText(); s != "" {
		return s
	}
	switch c.code {
	case CodeMinIOSize:
		return fmt.Sprintf("the pool's minimum IO size is %d bytes, but the resource has been used with a block "+
			"size of %d", c.have, c.want)
	case CodeFull:
		return "the pool is full"
	case CodeNoCapacity:
		return noCapacityText(p)
	case CodeNotEnoughSpace:
		return "needs " + sizeText(c.want) + ", " + usableText(p)
	case CodeThinFree:
		return fmt.Sprintf("the thin pool has only %s free, but property %s requires %s",
			sizeText(c.have), KeyMinThinFree, minThinFreeText(p, c.want))
	case CodePoolNotListed:
		return "the pool is not one of the requested pools: " + c.item
	case CodeKindNotListed:
		return "kind " + c.item + " is not one of the requested provider kinds"
	case CodeSharedSpace:
		return "the replica on node " + c.observed + " already uses shared space " + c.item
	case CodeMixing:
		return "kind " + c.item + " cannot be mixed with the pool kinds of the existing replicas: " + c.observed
	}
	return string(c.code)
}

// nodeText describes a rejection that concerns the entire node. It returns "" for other rejections.
func (c *cause) nodeText() string {
	switch c.code {
	case CodeUnknownNode:
		return "the node is unknown"
	case CodeDisklessMismatch:
		return "not a pool for " + c.item + " replicas"
	case CodeOffline:
		return "the node is offline" + inParentheses(c.observed)
	case CodeDeleting:
		return "the node is being deleted"
	case CodeEvacuating:
		return "the node is being evacuated"
	case CodeMaintenance:
		return "the node is in maintenance mode"
	case CodeEvicted:
		return "the node is evicted"
	case CodeNotListed:
		return "the node is not one of the requested nodes: " + c.item
	case CodeReplicasOnSame:
		return "replicas_on_same requires " + c.item + ", the node has " + c.observed
	case CodeForbiddenValue:
		return "replicas_on_different excludes nodes with " + c.item
	case CodeReplicasOnDifferent:
		return fmt.Sprintf("nodes with %s already hold %s, and the limit is %d",
			c.observed, plural(c.have, "replica"), c.want)
	case CodeFailingDisk:
		return "one of its disks is failing"
	case CodeNoRoomForData:
		return c.item
	case CodeAutoplaceTarget:
		return "AutoplaceTarget is false for the " + c.item
	case CodeLayer, CodeProvider:
		return "the node does not support " + c.item + inParentheses(c.observed)
	case CodeAlreadyHasReplica:
		if c.item == "deleting" {
			return "a replica on the node is still being deleted"
		}
		return "the node already has a " + c.item + " replica"
	case CodeDoNotPlaceWith:
		return "the node has resource " + c.item + ", which must not be on the same node"
	case CodeRequirementNotMet:
		return c.observed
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

// noCapacityText passes on the satellite's diagnosis, if there is one. It includes the correction, which differs
// from pool to pool.
func noCapacityText(p *Pool) string {
	if p.Problem == nil {
		return "the capacity of the pool is unknown"
	}
	why := strings.TrimSuffix(cmp.Or(p.Problem.Cause, p.Problem.Message), ".")
	return "the pool cannot be used (" + strings.TrimSpace(why+". "+p.Problem.Correction) + ")"
}
