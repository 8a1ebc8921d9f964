package prop

import "strconv"

// Properties that control scrubs.
const (
	KeyScrubInterval   = "Scrub/IntervalDays"
	KeyScrubWindow     = "Scrub/Window"
	KeyScrubMaxRate    = "Scrub/MaxRate"
	KeyScrubMaxPerNode = "Scrub/MaxPerNode"
	KeySuspectData     = "Scrub/SuspectData"
)

// DefaultScrubIntervalDays is the default of KeyScrubInterval.
const DefaultScrubIntervalDays = 30

func scrubTable() []Property {
	const clock = `([01][0-9]|2[0-3]):[0-5][0-9]`
	return []Property{
		{Key: KeyScrubInterval, Constraint: between(0, 3650), Default: strconv.Itoa(DefaultScrubIntervalDays),
			Unit: "days", in: ctrl | rscDefOrGroup,
			Help: "Interval at which the replicas are compared and repaired; 0 disables scheduled scrubs"},
		{Key: KeyScrubWindow, Constraint: pattern(clock+"-"+clock, "two times such as 22:00-06:00"),
			in: ctrl | rscDefOrGroup, Help: "Time of day, in UTC, outside of which scheduled scrubs pause"},
		{Key: KeyScrubMaxRate, Constraint: between(0, 1<<31-1), Unit: "KiB/s", in: ctrl | rscDefOrGroup,
			Help: "Limit for the rate at which a scrub reads each replica; 0 means no limit. " +
				"By default, automatic scrubs read 100 MiB/s, and requested scrubs have no limit"},
		{Key: KeyScrubMaxPerNode, Constraint: between(1, 64), Default: "1", in: ctrl | node,
			Help: "Maximum number of scrubs in which a node takes part at the same time"},
		{Key: KeySuspectData, Constraint: text(), in: rscDef,
			Help: "Why all replicas may have the same damaged blocks; delete it once you have checked the data"},
	}
}
