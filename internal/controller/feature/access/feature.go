// Package access manages the secrets that open the cluster: API tokens, the master passphrase and the certificate
// authority. Package api/authn checks a token, and core/authz decides what its role may do.
//
// Only a hash of each token is stored, so the token itself appears only in the response to its creation. The passphrase
// wraps the master key, which is kept only in memory.
//
// Invariant: no response and no error contains a passphrase.
package access

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/feature"
)

// Title is the name of the feature in the API reference.
const Title = "Tokens and encryption"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:  Title,
		Routes: slices.Concat(tokenRoutes(), passphraseRoutes()),
		Alerts: alerts(),
	}
}
