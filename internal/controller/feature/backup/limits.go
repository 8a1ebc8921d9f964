package backup

import (
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keyMaxRateKiB is the property that limits the total bandwidth of a node's transfers, in KiB per second.
const keyMaxRateKiB = "BackupShipping/MaxRate"

// defaultMaxTransfers applies if backingup.KeyMaxTransfers is not set. It is low because concurrent transfers
// share the same network.
const defaultMaxTransfers = 3

// Stalled marks the transfers that make no progress, by ID. They use no bandwidth, so they count against the limit of
// their node only for transfers with the same remote.
type Stalled map[string]bool

// nodeBusyReason returns why a node cannot start another transfer with a remote, or "" if it can.
func nodeBusyReason(w *model.World, node, rem string, stalled Stalled) string {
	if !w.Online(node) {
		return "node '" + node + "' is offline"
	}
	n := 0
	for t := range w.Transfers.All {
		competes := !stalled[t.ID] || model.Key(t.Remote) == model.Key(rem)
		if competes && isRunningOn(t, node) {
			n++
		}
	}
	if limit := maxTransfersOnNode(w, node); limit >= 0 && n >= limit {
		return fmt.Sprintf("node '%s' is already running %d transfers", node, n)
	}
	return ""
}

func isRunningOn(t *model.Transfer, node string) bool {
	return t.Phase == model.TransferRunning && model.Key(t.Node) == model.Key(node)
}

func countRunningOnNode(w *model.World, node string) int {
	n := 0
	for t := range w.Transfers.All {
		if isRunningOn(t, node) {
			n++
		}
	}
	return n
}

func maxTransfersOnNode(w *model.World, node string) int {
	return intProp(w, node, backingup.KeyMaxTransfers, defaultMaxTransfers)
}

// NodeRateLimitKiB returns the bandwidth limit for a node's transfers in KiB per second. 0 means no limit.
func NodeRateLimitKiB(w *model.World, node string) int64 {
	return int64(max(intProp(w, node, keyMaxRateKiB, 0), 0))
}

// intProp returns an integer property of a node, or of the controller if the node does not set it.
func intProp(w *model.World, node, key string, fallback int) int {
	if n, err := strconv.Atoi(prop.FirstNonEmpty(key, w.NodeScope(node).NodeOptions()...)); err == nil {
		return n
	}
	return fallback
}

// countRunningOnRemote counts the running backups to a remote, and all running transfers that move data to or
// from it.
func countRunningOnRemote(w *model.World, rem string) (backups, transfers int64) {
	for t := range w.Transfers.All {
		if t.Phase != model.TransferRunning || t.Kind == model.TransferDelete || model.Key(t.Remote) != model.Key(rem) {
			continue
		}
		transfers++
		if t.Kind == model.TransferBackup {
			backups++
		}
	}
	return backups, transfers
}

// remoteBusyReason returns why a remote cannot accept another backup, or "" if it can.
func remoteBusyReason(w *model.World, rem string) string {
	r, ok := w.Remotes.Get(rem)
	if !ok || r.MaxConcurrent == 0 {
		return ""
	}
	if n, _ := countRunningOnRemote(w, rem); n < int64(r.MaxConcurrent) {
		return ""
	}
	return fmt.Sprintf("remote '%s' has reached its limit of %d concurrent backups", r.Name, r.MaxConcurrent)
}

// bandwidthShareKiB returns one transfer's equal share of a remote's bandwidth in KiB per second. 0 means no
// limit.
func bandwidthShareKiB(w *model.World, rem string) int64 {
	r, ok := w.Remotes.Get(rem)
	if !ok || r.MaxRateKiB == 0 {
		return 0
	}
	_, n := countRunningOnRemote(w, rem)
	return max(int64(r.MaxRateKiB)/max(n, 1), 1)
}
