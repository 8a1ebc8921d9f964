package prop

// noScriptAdvice explains why scripts are rejected: placement must not depend on the output of an external
// process (ADR 7).
const noScriptAdvice = "The placer does not run scripts. Use the properties 'Autoplacer/Weights/…' to rank pools, " +
	"'AutoplaceTarget' to exclude nodes and pools, or 'Aux/…' on nodes together with resource group filters " +
	"(replicas_on_same, replicas_on_different, node and pool lists)."

// autoplacerTable returns the properties that guide the selection of nodes and pools.
func autoplacerTable() []Property {
	return []Property{
		{Key: "Autoplacer/Weights/MaxFreeSpace", Constraint: weight(), Default: "1.0", in: ctrl,
			Help: "Weight of free space when pools are ranked"},
		{Key: "Autoplacer/Weights/MinReservedSpace", Constraint: weight(), Default: "0.0", in: ctrl,
			Help: "Weight of low reserved space when pools are ranked"},
		{Key: "Autoplacer/Weights/MinRscCount", Constraint: weight(), Default: "0.00001", in: ctrl,
			Help: "Weight of a low resource count on the node when pools are ranked"},
		{Key: "Autoplacer/Weights/MaxThroughput", Constraint: weight(), Default: "0.0", in: ctrl,
			Help: "Weight of unused throughput when pools are ranked"},
		{Key: "Autoplacer/PreSelectScript", in: ctrl,
			Help: "Script that may change the scores of pools", RejectReason: noScriptAdvice},
		{Key: "Autoplacer/PreSelectScriptTimeout", Constraint: integer(), Default: "5000", Unit: "milliseconds",
			in:   ctrl,
			Help: "Timeout of the script", RejectReason: noScriptAdvice},
		{Key: "Autoplacer/MaxThroughput", Constraint: integer(), Unit: "bytes/second", in: ctrl | node | pool,
			Help: "Throughput that a storage pool can deliver, for Autoplacer/Weights/MaxThroughput"},
		{
			Key:     "Autoplacer/MinThinFreeSpace",
			Default: "10%",
			in:      ctrl | node | pool | rscDefOrGroup,
			Constraint: pattern(`(\d+(?:[.]\d+)?)\s*([kKmMgGtT](?:i[bB]|[bB])?|[bB]|[sS]|%|)`,
				"a size such as 50GiB, or a percentage of the pool such as 10%"),
			Help: "Minimum physical free space that a thin pool needs to receive new volumes",
		},
		{Key: "AutoplaceTarget", Constraint: trueFalse(), Default: "true", in: ctrl | node | pool,
			Help: "Whether automatic placement may choose the node or storage pool; manual placement is not affected"},
	}
}
