package prop

// balanceTable returns the settings for the background task that balances replicas.
func balanceTable() []Property {
	return []Property{
		{Key: "BalanceResourcesEnabled", Constraint: trueFalse(), Default: "true", in: ctrl | rscDefOrGroup,
			Help: "Whether a background task restores the number of replicas to the place count"},
		{Key: "BalanceResourcesInterval", Constraint: integer(), Default: "3600", Unit: "seconds", in: ctrl,
			Help: "Interval between balancing runs"},
		{Key: "BalanceResourcesGracePeriod", Constraint: integer(), Default: "3600", Unit: "seconds", in: ctrl,
			Help: "Minimum age of a replica before balancing may remove it"},
		{Key: "BalanceResourcesSkipDiskLimit", Constraint: integer(), Default: "1", in: ctrl | rscDefOrGroup,
			Help: "Balancing skips a resource if more than this number of its replicas have DrbdOptions/SkipDisk set"},
	}
}
