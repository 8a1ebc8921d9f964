package cli

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

const dateLayout = "2006-01-02 15:04:05"

// FormatDate formats Unix milliseconds as local time. It returns "" for zero and negative values.
func FormatDate(ms int64) string {
	if ms <= 0 {
		return ""
	}
	return time.UnixMilli(ms).Local().Format(dateLayout)
}

var agePattern = regexp.MustCompile(`^(?:(\d+)d)?\s*(?:(\d+)h?)?$`)

// ParseAge parses an age, such as 1d10h or 3h, and returns the time that long before now in Unix milliseconds.
func ParseAge(text string, now time.Time) (int64, error) {
	m := agePattern.FindStringSubmatch(strings.TrimSpace(text))
	if text == "" || m == nil {
		return 0, Usagef("Error: '%s' is not a valid age; use days and hours, such as 1d10h or 3h", text)
	}
	days, err := atoi(m[1])
	if err != nil {
		return 0, Usagef("Error: '%s': too many days", text)
	}
	hours, err := atoi(m[2])
	if err != nil {
		return 0, Usagef("Error: '%s': too many hours", text)
	}
	return now.Add(-time.Duration(days)*24*time.Hour - time.Duration(hours)*time.Hour).Truncate(time.Second).
		UnixMilli(), nil
}

func atoi(s string) (int64, error) {
	if s == "" {
		return 0, nil
	}
	return strconv.ParseInt(s, 10, 32)
}

// ParseEndOfDay parses a date and returns the last second of that day in Unix milliseconds.
func ParseEndOfDay(text string) (int64, error) {
	t, err := time.ParseInLocation("2006-01-02", text, time.Local)
	if err != nil {
		return 0, Usagef("Error: '%s' is not a valid date; use YYYY-MM-DD", text)
	}
	return t.AddDate(0, 0, 1).Add(-time.Second).UnixMilli(), nil
}

// ParseAgeOrDate parses an age, as ParseAge does, or a timestamp whose trailing components may be omitted.
func ParseAgeOrDate(text string, now time.Time) (int64, error) {
	for _, layout := range []string{dateLayout, "2006-01-02 15:04", "2006-01-02 15", "2006-01-02", "2006-01"} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t.UnixMilli(), nil
		}
	}
	return ParseAge(text, now)
}
