package lvm

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// report is the top-level structure of --reportformat json, in which all values are strings.
type report struct {
	Report []struct {
		LV []lvRow `json:"lv"`
		VG []vgRow `json:"vg"`
		PV []pvRow `json:"pv"`
	} `json:"report"`
}

type vgRow struct {
	Name      string    `json:"vg_name"`
	UUID      string    `json:"vg_uuid"`
	Attr      string    `json:"vg_attr"`
	Size      byteSize  `json:"vg_size"`
	Free      byteSize  `json:"vg_free"`
	Extent    byteSize  `json:"vg_extent_size"`
	MissingPV count     `json:"vg_missing_pv_count"`
	Tags      commaList `json:"vg_tags"`
	PV        string    `json:"pv_name"`
	PVUsed    byteSize  `json:"pv_used"`
	PVMissing string    `json:"pv_missing"`
}

type lvRow struct {
	Name        string    `json:"lv_name"`
	VG          string    `json:"vg_name"`
	Size        byteSize  `json:"lv_size"`
	Attr        string    `json:"lv_attr"`
	SegType     string    `json:"segtype"`
	Pool        string    `json:"pool_lv"`
	Origin      string    `json:"origin"`
	Data        percent   `json:"data_percent"`
	Meta        percent   `json:"metadata_percent"`
	Health      string    `json:"lv_health_status"`
	CheckNeeded string    `json:"lv_check_needed"`
	Chunk       byteSize  `json:"chunk_size"`
	Active      string    `json:"lv_active"`
	Open        string    `json:"lv_device_open"`
	Path        string    `json:"lv_path"`
	Role        string    `json:"lv_role"`
	Tags        commaList `json:"lv_tags"`
	VDOMode     string    `json:"vdo_operating_mode"`
}

type pvRow struct {
	Name string `json:"pv_name"`
	VG   string `json:"vg_name"`
}

// parse parses one report. LVM completes a report even if it has to omit a volume group, so a malformed
// report means that the entire state is unknown.
func parse(out []byte) (lvs []lvRow, vgs []vgRow, pvs []pvRow, err error) {
	var r report
	if err := json.Unmarshal(out, &r); err != nil {
		return nil, nil, nil, fmt.Errorf("cannot parse LVM report: %w", err)
	}
	if len(r.Report) == 0 {
		return nil, nil, nil, fmt.Errorf("cannot parse LVM report: the output contains no report")
	}
	for _, part := range r.Report {
		lvs = append(lvs, part.LV...)
		vgs = append(vgs, part.VG...)
		pvs = append(pvs, part.PV...)
	}
	return lvs, vgs, pvs, nil
}

// byteSize is a size printed with --units b --nosuffix. LVM prints an empty string if there is no value.
type byteSize int64

// UnmarshalJSON parses the size.
func (b *byteSize) UnmarshalJSON(data []byte) error {
	*b = byteSize(parseNumber(data))
	return nil
}

func (b byteSize) kib() int64 { return max(0, int64(b)) / 1024 }

type count int64

// UnmarshalJSON parses the number.
func (c *count) UnmarshalJSON(data []byte) error {
	*c = count(parseNumber(data))
	return nil
}

// parseNumber returns -1 for an invalid value, so that only the object in that row is affected.
func parseNumber(data []byte) int64 {
	s := strings.Trim(string(data), `"`)
	if s == "" || s == "null" {
		return 0
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < 0 {
		return -1
	}
	return n
}

// percent is a usage percentage. It is -1 if LVM does not know it, as for inactive volumes.
type percent float64

// UnmarshalJSON parses the percentage.
func (p *percent) UnmarshalJSON(data []byte) error {
	f, err := strconv.ParseFloat(strings.Trim(string(data), `"`), 64)
	if err != nil || !(f >= 0 && f <= 100) {
		f = -1
	}
	*p = percent(f)
	return nil
}

// commaList is a list that LVM joins with commas, such as tags.
type commaList []string

// UnmarshalJSON parses the list.
func (w *commaList) UnmarshalJSON(data []byte) error {
	var s string
	if err := json.Unmarshal(data, &s); err != nil {
		return err
	}
	*w = nil
	if s != "" {
		*w = strings.Split(s, ",")
	}
	return nil
}

// attr returns one character of lv_attr or vg_attr.
func attr(s string, i int) byte {
	if i >= len(s) {
		return 0
	}
	return s[i]
}

func (l lvRow) isThinPool() bool { return l.SegType == "thin-pool" }

// isActive reports whether the volume has a device node. A suspended volume counts as active.
func (l lvRow) isActive() bool {
	c := attr(l.Attr, 4)
	return c == 'a' || c == 's' || l.Active == "active"
}
