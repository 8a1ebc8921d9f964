package prop

// controllerTable returns the settings for the controller's own services.
func controllerTable() []Property {
	return []Property{
		{Key: "REST/disable-http-metrics", Constraint: trueFalse(), in: ctrl,
			Help: "Whether metrics are disabled on plain HTTP while HTTPS is enabled"},
		{Key: "REST/AutoHTTPS", Constraint: trueFalse(), in: ctrl,
			Help:       "Whether HTTPS is enabled with a generated certificate if no certificate is configured",
			Deprecated: "It has no effect: HTTPS is set up in the controller's configuration file."},
		{
			Key:        "Auth/TokenAuthenticationEnabled",
			Constraint: trueFalse(),
			in:         ctrl,
			Help: "Whether clients need a token even if the controller's configuration does not require " +
				"authentication",
		},
		{Key: "SearchDomain", in: ctrl,
			Help:       "Domain in which node names without a dot are looked up",
			Deprecated: "It has no effect: node names are used as given."},
	}
}
