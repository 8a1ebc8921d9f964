package store

import "crypto/tls"

// Source says where a database server is and how to get in.
type Source struct {
	// URL is in the form of the User's Guide, such as jdbc:postgresql://host/db.
	URL string
	// User and Password go before those in the URL.
	User, Password string
	// Prefix begins the keys in a key-value store that others use too.
	Prefix string
	// TLS is for every connection; nil leaves it to the URL whether there is TLS.
	TLS *tls.Config
}
