package backup

import (
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keyLimit is the property with the number of transfers that a node works on at a time.
const keyLimit = "BackupShipping/MaxConcurrentBackupsPerNode"

// keyRate is the property with the limit for all of them together.
const keyRate = "BackupShipping/MaxRate"

// defaultLimit holds where nobody has set one: many at once only share one network.
const defaultLimit = 3

// busy says why a node takes no more work; empty where it does.
func busy(w *model.World, node string) string {
	if !w.Online(node) {
		return "node '" + node + "' is not online"
	}
	if n, limit := moving(w, node), limitOn(w, node); limit >= 0 && n >= limit {
		return fmt.Sprintf("node '%s' is working on %d others", node, n)
	}
	return ""
}

func moving(w *model.World, node string) int {
	n := 0
	for t := range w.Transfers.All {
		if t.Phase == model.TransferRunning && model.Key(t.Node) == model.Key(node) {
			n++
		}
	}
	return n
}

func limitOn(w *model.World, node string) int { return setting(w, node, keyLimit, defaultLimit) }

// Rate is how much a node may move for its backups, in KiB a second; 0 is no limit.
func Rate(w *model.World, node string) int64 { return int64(max(setting(w, node, keyRate, 0), 0)) }

// setting is a number that a node has, or the controller for all of them.
func setting(w *model.World, node, key string, missing int) int {
	if n, err := strconv.Atoi(prop.NonEmpty(key, w.NodeScope(node).NodeOptions()...)); err == nil {
		return n
	}
	return missing
}

// movingAt counts the backups that are being sent to a remote, and all transfers that move data there.
func movingAt(w *model.World, rem string) (backups, transfers int64) {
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

// remoteBusy says why a remote takes no more backups; empty where it does.
func remoteBusy(w *model.World, rem string) string {
	r, ok := w.Remotes.Get(rem)
	if !ok || r.MaxConcurrent == 0 {
		return ""
	}
	if n, _ := movingAt(w, rem); n < int64(r.MaxConcurrent) {
		return ""
	}
	return fmt.Sprintf("remote '%s' takes %d at a time", r.Name, r.MaxConcurrent)
}

// share is an equal part of a remote's bandwidth, in KiB a second; 0 is no limit.
func share(w *model.World, rem string) int64 {
	r, ok := w.Remotes.Get(rem)
	if !ok || r.MaxRateKiB == 0 {
		return 0
	}
	_, n := movingAt(w, rem)
	return max(int64(r.MaxRateKiB)/max(n, 1), 1)
}

// listenPorts are where nodes may listen for a transfer.
func listenPorts(w *model.World) (out []link.PortRange) {
	ranges, err := name.ParseRanges(w.Props()["SnapshotShipping/TcpPortRange"], 1, name.MaxPort)
	if err != nil || len(ranges) == 0 {
		ranges = name.DefaultShippingPorts()
	}
	for _, r := range ranges {
		out = append(out, link.PortRange(r))
	}
	return out
}
