package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// EncryptionService calls the endpoints of the cluster passphrase.
type EncryptionService struct{ c *Client }

// Create sets the first passphrase.
func (s *EncryptionService) Create(ctx context.Context, passphrase string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("encryption", "passphrase"),
		v1.PassPhraseCreate{NewPassphrase: passphrase}, opts)
}
