package prop

// Keys of the properties for platform drivers.
const (
	KeyNodeToken      = "Holdfast/NodeToken"
	KeyNodeTokenGroup = "Holdfast/NodeTokenGroup"
	KeyLiveMigration  = "Holdfast/LiveMigration"
)

// KeyDeleteProtection protects a resource definition or a snapshot from deletion. Snapshots do not inherit it.
const KeyDeleteProtection = "Holdfast/DeleteProtection"

// controllerTable returns the settings for the controller's own services.
func controllerTable() []Property {
	return []Property{
		{Key: "REST/disable-http-metrics", Constraint: trueFalse(), in: ctrl,
			Help: "Whether metrics are disabled on plain HTTP while HTTPS is enabled"},
		{Key: "REST/AutoHTTPS", Constraint: trueFalse(), in: ctrl,
			Help:     "Whether HTTPS is enabled with a generated certificate if no certificate is configured",
			NoEffect: "It has no effect: HTTPS is enabled unless the controller's configuration file disables it."},
		{Key: KeyNodeToken, Constraint: trueFalse(), in: ctrl | node,
			Help: "Whether a node gets an API token for platform drivers; outside Kubernetes, " +
				"the default is the value of Auth/TokenAuthenticationEnabled"},
		{Key: KeyDeleteProtection, Constraint: trueFalse(), Default: "false", in: rscDefOrGroup | snap,
			Help: "Whether every request that would delete the data is refused"},
		{Key: KeyNodeTokenGroup, Constraint: pattern(`[A-Za-z0-9_][A-Za-z0-9_.-]*`, "the name or ID of a group"),
			Default: "holdfast", in: ctrl | node, Help: "Group that may read a node's API token"},
		{Key: KeyLiveMigration, in: rscConn, ReadOnlyReason: "make-available sets it, and unmake-available deletes it",
			Help: "Set while both nodes may be Primary for a live migration"},
		{
			Key:        "Auth/TokenAuthenticationEnabled",
			Constraint: trueFalse(),
			in:         ctrl,
			Help: "Whether clients need a token even if the controller's configuration does not require " +
				"authentication",
		},
		{Key: "SearchDomain", in: ctrl,
			Help:     "Domain in which node names without a dot are looked up",
			NoEffect: "It has no effect: node names are used as given."},
	}
}
