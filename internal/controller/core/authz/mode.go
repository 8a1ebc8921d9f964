package authz

// Mode selects the credentials that callers must present.
type Mode string

// Authentication modes. The zero value requires credentials.
const (
	// ByToken accepts tokens, and also client certificates or passwords if they are configured.
	ByToken Mode = "token"
	// ByCertificate requires a client certificate and rejects plain HTTP.
	ByCertificate Mode = "certificate"
	// Open disables authentication and authorization.
	Open Mode = "open"
)
