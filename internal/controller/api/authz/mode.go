package authz

// Mode is what callers have to show.
type Mode string

// The modes. Zero asks for credentials.
const (
	// ByToken takes a token, and also a certificate or a password where these are set up.
	ByToken Mode = "token"
	// ByCertificate takes nobody without a certificate, and nothing over plain HTTP.
	ByCertificate Mode = "certificate"
	// Open lets everybody do everything.
	Open Mode = "open"
)
