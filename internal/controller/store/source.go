package store

import "crypto/tls"

// Source holds the address and credentials of a database server.
type Source struct {
	// URL has the format described in the LINSTOR User's Guide, such as jdbc:postgresql://host/db.
	URL string
	// User and Password override the credentials in the URL.
	User, Password string
	// Prefix is prepended to all keys in a key-value store that is shared with other applications.
	Prefix string
	// TLS is used for every connection. If it is nil, the URL determines whether TLS is used.
	TLS *tls.Config
}
