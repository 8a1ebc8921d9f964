package zfs

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

const (
	poolFields = "name,size,allocated,free,health,readonly"
	listFields = "name,type,used,available,volsize,volblocksize,origin,keystatus," + propUUID + "," + propFormerName +
		",readonly," + propStopped
)

type poolRow struct {
	name     string
	health   string
	readOnly bool
}

type datasetRow struct {
	name       string
	kind       string
	used       int64
	available  int64
	volsize    int64
	blockSize  int64
	origin     string
	locked     bool
	uuid       string
	formerName string
	readOnly   bool
	stopped    bool
}

// parsePools parses the output of zpool list -H -p -o poolFields. A malformed line hides only its own pool.
func parsePools(out []byte) ([]poolRow, error) {
	var rows []poolRow
	malformed, err := forEachLine(out, 6, func(f []string) {
		rows = append(rows, poolRow{name: f[0], health: f[4], readOnly: f[5] == "on"})
	})
	if len(rows) == 0 && len(malformed) > 0 {
		return nil, fmt.Errorf("the line for %q does not have 6 fields", malformed[0])
	}
	return rows, err
}

// parseList parses the output of zfs list -H -p -o listFields. malformed lists the names on the lines that it
// skips.
func parseList(out []byte) (rows []datasetRow, malformed []string, err error) {
	malformed, err = forEachLine(out, 12, func(f []string) {
		rows = append(rows, datasetRow{
			name:       f[0],
			kind:       f[1],
			used:       parseNumber(f[2]),
			available:  parseNumber(f[3]),
			volsize:    parseNumber(f[4]),
			blockSize:  parseNumber(f[5]),
			origin:     emptyIfDash(f[6]),
			locked:     f[7] == "unavailable",
			uuid:       emptyIfDash(f[8]),
			formerName: emptyIfDash(f[9]),
			readOnly:   f[10] == "on",
			stopped:    f[11] == "yes",
		})
	})
	return rows, malformed, err
}

// forEachLine splits scripted (-H) output into tab-separated fields. It returns the first field of each line
// that has the wrong number of fields.
func forEachLine(out []byte, fields int, each func(f []string)) (malformed []string, err error) {
	if len(out) > 0 && out[len(out)-1] != '\n' {
		return nil, errors.New("the output of zfs is truncated")
	}
	for line := range strings.Lines(string(out)) {
		f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(f) != fields || f[0] == "" {
			malformed = append(malformed, f[0])
			continue
		}
		each(f)
	}
	return malformed, nil
}

func emptyIfDash(s string) string {
	if s == "-" {
		return ""
	}
	return s
}

// parseNumber returns -1 for an invalid value, so that only the dataset on that line is affected.
func parseNumber(s string) int64 {
	if s == "-" || s == "none" || s == "" {
		return 0
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < 0 {
		return -1
	}
	return n
}
