package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// GatewayProtocol is the protocol over which a target is exported.
type GatewayProtocol string

// The protocols, as they appear in URL paths.
const (
	GatewayISCSI GatewayProtocol = "iscsi"
	GatewayNFS   GatewayProtocol = "nfs"
	GatewayNVMe  GatewayProtocol = "nvme-of"
)

// GatewayService calls the endpoints of gateway targets. Its mutating methods return once the target has
// reached the desired state.
type GatewayService struct{ c *Client }

func (p GatewayProtocol) path(parts ...string) string {
	out := "/api/v2/" + string(p)
	for _, part := range parts {
		out += "/" + url.PathEscape(part)
	}
	return out
}

// List returns all targets of a protocol.
func (s *GatewayService) List(ctx context.Context, p GatewayProtocol, opts ...Option) ([]v1.GatewayTarget, error) {
	out, err := get[[]v1.GatewayTarget](ctx, s.c, p.path(), opts)
	return out, gatewayError(err)
}

// Create creates a target and its resource.
func (s *GatewayService) Create(
	ctx context.Context, p GatewayProtocol, t v1.GatewayTarget, opts ...Option,
) (*Reply, error) {
	return s.change(ctx, http.MethodPost, p.path(), t, opts)
}

// Modify changes the addresses, clients or secrets of a target.
func (s *GatewayService) Modify(
	ctx context.Context, p GatewayProtocol, id string, t v1.GatewayTarget, opts ...Option,
) (*Reply, error) {
	return s.change(ctx, http.MethodPut, p.path(id), t, opts)
}

// Delete deletes a target and its data.
func (s *GatewayService) Delete(ctx context.Context, p GatewayProtocol, id string, opts ...Option) (*Reply, error) {
	return s.change(ctx, http.MethodDelete, p.path(id), nil, opts)
}

// Start starts a stopped target.
func (s *GatewayService) Start(ctx context.Context, p GatewayProtocol, id string, opts ...Option) (*Reply, error) {
	return s.change(ctx, http.MethodPost, p.path(id, "start"), nil, opts)
}

// Stop stops a target and keeps its data.
func (s *GatewayService) Stop(ctx context.Context, p GatewayProtocol, id string, opts ...Option) (*Reply, error) {
	return s.change(ctx, http.MethodPost, p.path(id, "stop"), nil, opts)
}

// Upgrade adopts a target from LINSTOR Gateway. Any other change to the target also adopts it.
func (s *GatewayService) Upgrade(ctx context.Context, p GatewayProtocol, id string, opts ...Option) (*Reply, error) {
	return s.change(ctx, http.MethodPost, p.path(id, "upgrade"), nil, opts)
}

// Revert converts a target into the external file through which LINSTOR Gateway manages it.
func (s *GatewayService) Revert(ctx context.Context, p GatewayProtocol, id string, opts ...Option) (*Reply, error) {
	return s.change(ctx, http.MethodPost, p.path(id, "revert"), nil, opts)
}

// Health reports which nodes can serve which kinds of targets.
func (s *GatewayService) Health(ctx context.Context, opts ...Option) ([]v1.GatewayHealth, error) {
	out, err := get[[]v1.GatewayHealth](ctx, s.c, "/api/v2/health", opts)
	return out, gatewayError(err)
}

// PutVolume adds a volume to a target, or grows it.
func (s *GatewayService) PutVolume(
	ctx context.Context, p GatewayProtocol, id string, v v1.GatewayVolume, opts ...Option,
) (*Reply, error) {
	return s.change(ctx, http.MethodPut, p.path(id, strconv.Itoa(v.Number)), v, opts)
}

// DeleteVolume deletes a volume of a target, including its data.
func (s *GatewayService) DeleteVolume(
	ctx context.Context, p GatewayProtocol, id string, number int, opts ...Option,
) (*Reply, error) {
	return s.change(ctx, http.MethodDelete, p.path(id, strconv.Itoa(number)), nil, opts)
}

// change sends a mutating request. The reply contains a plan for a dry run, and otherwise only the target's
// JSON.
func (s *GatewayService) change(ctx context.Context, method, path string, body any, opts []Option) (*Reply, error) {
	if applyOptions(opts).dryRun {
		r, err := s.c.change(ctx, method, path, body, opts)
		return r, gatewayError(err)
	}
	raw, err := doJSON[json.RawMessage](ctx, s.c, method, path, body, opts)
	if err != nil {
		return nil, gatewayError(err)
	}
	return &Reply{Status: http.StatusOK, Raw: raw}, nil
}

// gatewayError copies the message of a gateway API error response into the RCs of the APIError.
func gatewayError(err error) error {
	e, ok := errors.AsType[*APIError](err)
	if !ok || len(e.RCs) > 0 {
		return err
	}
	var body v1.GatewayError
	if json.Unmarshal(e.Raw, &body) == nil && body.Message != "" {
		e.RCs = []v1.ApiCallRc{{RetCode: v1.FailUnknownError, Message: body.Message}}
	}
	return e
}
