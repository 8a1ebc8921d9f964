package client

import (
	"context"
	"net/http"
)

// RemoteService calls the endpoints of remotes.
type RemoteService struct{ c *Client }

// Delete removes a remote.
func (s *RemoteService) Delete(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("remotes"), nil, append(opts, Query("remote_name", name)))
}
