package server

import "github.com/holdfast-storage/holdfast/internal/shared/model/prop"

// defaultProps returns the controller properties of a new cluster. They are stored rather than built in, so that an
// upgrade never changes the options of a running volume. docs/operations/tuning.md gives the reason for each DRBD
// option.
func defaultProps() map[string]string {
	return map[string]string{
		prop.KeyTrashRetention:                   "24",
		"DrbdOptions/auto-quorum":                "io-error",
		"DrbdOptions/auto-add-quorum-tiebreaker": "True",
		"DrbdOptions/auto-diskful-allow-cleanup": "True",
		"DrbdOptions/AutoEvictAllowEviction":     "True",

		"DrbdOptions/auto-verify-algo-allowed-list": "sha256;sha256-generic;sha512;crc32c",

		"DrbdOptions/Net/ping-int":     "2",
		"DrbdOptions/Net/ping-timeout": "15",
		// DRBD waits this long before it uses a new connection. It would otherwise follow ping-timeout.
		"DrbdOptions/Net/socket-check-timeout": "5",
		"DrbdOptions/Net/max-buffers":          "10000",
		"DrbdOptions/Disk/al-extents":          "6007",

		// Rates are in KiB/s, and the fill target is in sectors. The satellite's pause of a resync into a filling pool
		// assumes that it is no faster than c-max-rate.
		"DrbdOptions/PeerDevice/c-max-rate":    "1048576",
		"DrbdOptions/PeerDevice/c-min-rate":    "20480",
		"DrbdOptions/PeerDevice/resync-rate":   "102400",
		"DrbdOptions/PeerDevice/c-fill-target": "2048",
	}
}
