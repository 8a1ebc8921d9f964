package prop

// networkTable returns the properties that select network interfaces.
func networkTable() []Property {
	return []Property{
		{Key: "PrefNic", Constraint: netInterface(), in: node | pool | rscDefOrGroup | res | ctrl,
			Help: "Network interface to use for replication"},
		{Key: "Linstor/Drbd/OutsideAddress", Constraint: netInterface(), in: ctrl | node | pool | rscDefOrGroup | res,
			Help: "Network interface whose address external peers connect to"},
		{Key: "Site", in: ctrl | node,
			Help: "Site of the node; replication between sites may use a proxy"},
	}
}

// nvmeTable returns the options of the NVMe layer.
func nvmeTable() []Property {
	return []Property{
		{Key: "NVMe/TRType", Constraint: oneOf("rdma", "tcp"), Default: "rdma", in: ctrl | rscDefOrGroup,
			Help: "NVMe transport type"},
		{
			Key:        "NVMe/Port",
			Constraint: between(1, 65535),
			in:         ctrl | rscDefOrGroup,
			Help:       "Port on which NVMe targets listen",
		},
		{Key: "NVMe/PrefNic", Constraint: netInterface(), in: ctrl | pool | res,
			Help: "Network interface to use for NVMe"},
	}
}
