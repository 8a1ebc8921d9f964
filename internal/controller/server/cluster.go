package server

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	backupeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/backup/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
)

// clusterDialer connects to the controllers of other clusters. Tests set transport to replace the network.
type clusterDialer struct{ transport http.RoundTripper }

// otherCluster is the controller of another cluster.
type otherCluster struct{ api *client.Client }

var _ backupeffects.Linstor = otherCluster{}

func (c clusterDialer) open(to *route.OtherCluster) (backupeffects.Cluster, error) {
	api, err := c.client(to)
	return otherCluster{api}, err
}

// client returns an API client for another cluster. It accepts only the certificate with the configured
// fingerprint or, without a fingerprint, a certificate that the system's CAs have signed.
func (c clusterDialer) client(to *route.OtherCluster) (*client.Client, error) {
	cfg := client.Config{
		Controllers: []string{to.URL},
		Token:       to.Token,
		Timeout:     -1,
		UserAgent:   "holdfast-controller",
		Transport:   c.transport,
	}
	if to.Fingerprint != "" {
		cfg.TLS = &tls.Config{
			MinVersion:         tls.VersionTLS12,
			InsecureSkipVerify: true,
			VerifyConnection:   pinCertificate(to.Fingerprint),
		} //nolint:gosec // its fingerprint is compared
	}
	return client.New(cfg)
}

// pinCertificate returns a TLS check that accepts only the certificate with the given fingerprint.
func pinCertificate(fingerprint string) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		if seen := certs.Fingerprint(s.PeerCertificates[0]); seen != fingerprint {
			return fmt.Errorf("its certificate has the SHA-256 fingerprint %s instead of %s; "+
				"if the new certificate is legitimate, run 'remote modify linstor' with --fingerprint",
				seen, fingerprint)
		}
		return nil
	}
}

// discover asks another cluster for its ID. A certificate that no CA has signed is trusted on first use and
// pinned. A token is never sent to such a certificate unless the user has given its fingerprint.
func (c clusterDialer) discover(ctx context.Context, other *route.OtherCluster) error {
	err := c.identify(ctx, other)
	var unknown *tls.CertificateVerificationError
	if !errors.As(err, &unknown) || len(unknown.UnverifiedCertificates) == 0 {
		return err
	}
	seen := certs.Fingerprint(unknown.UnverifiedCertificates[0])
	if other.Token != "" {
		other.UntrustedFingerprint = seen
		return err
	}
	other.Fingerprint = seen
	return c.identify(ctx, other)
}

func (c clusterDialer) identify(ctx context.Context, other *route.OtherCluster) error {
	api, err := c.client(other)
	if err != nil {
		return err
	}
	defer api.Close()
	props, err := api.Controller.Properties(ctx)
	if err != nil {
		return err
	}
	other.ID = props["Cluster/LocalID"]
	if other.ID == "" {
		return errors.New("it has no property Cluster/LocalID")
	}
	// Detect Holdfast by asking for a transfer that does not exist. LINSTOR does not have this endpoint.
	_, err = api.Backups.ReceiveStatus(ctx, "none")
	other.IsHoldfast = client.HasCode(err, v1.FailNotFoundBackup) || client.HasCode(err, v1.FailAccessDeniedCommand)
	return nil
}

// Receive implements backupeffects.Cluster.
func (o otherCluster) Receive(ctx context.Context, r v1.BackupReceive) error {
	_, err := o.api.Backups.Receive(ctx, r)
	if client.HasCode(err, v1.FailNotFoundSnapshot) {
		return fmt.Errorf("%w: %w", backupeffects.ErrNoBase, classifyRejection(err))
	}
	if isUnknownEndpoint(err, "/internal/backups/receive") {
		return backupeffects.ErrLinstor
	}
	return classifyRejection(err)
}

// isUnknownEndpoint reports whether err means that a controller has no endpoint at path. LINSTOR names the
// path in its 404 response.
func isUnknownEndpoint(err error, path string) bool {
	apiErr, ok := errors.AsType[*client.APIError](err)
	if !ok || apiErr.Status != http.StatusNotFound {
		return false
	}
	return len(apiErr.RCs) == 0 || strings.Contains(apiErr.RCs[0].Message, path)
}

// RequestReceiver implements backupeffects.Linstor. LINSTOR accepts only clusters of exactly its own version.
func (o otherCluster) RequestReceiver(ctx context.Context, r v1.LinstorShipRequest) error {
	version, err := o.api.Controller.Version(ctx)
	if err != nil {
		return classifyRejection(err)
	}
	for part := range strings.SplitSeq(version.Version, ".") {
		number, _ := strconv.Atoi(part) // LINSTOR also compares a non-numeric part as 0
		r.SrcVersion = append(r.SrcVersion, number)
	}
	base, err := o.api.Backups.LinstorBase(ctx, v1.LinstorBaseRequest{
		SrcVersion:      r.SrcVersion,
		SrcClusterID:    r.SrcClusterID,
		DstRscName:      r.DstRscName,
		SrcSnapDfnUUIDs: []string{},
		DstNodeName:     r.DstNodeName,
	})
	if err != nil {
		return classifyRejection(err)
	}
	if !base.CanReceive {
		return linstorRejection(base.Responses)
	}
	r.ResetData = base.ResetData
	response, err := o.api.Backups.LinstorShip(ctx, r)
	if err == nil && !response.CanReceive {
		return linstorRejection(response.Responses)
	}
	if apiErr, ok := errors.AsType[*client.APIError](err); ok && json.Unmarshal(apiErr.Raw, &response) == nil &&
		len(response.Responses) > 0 {
		return linstorRejection(response.Responses)
	}
	return classifyRejection(err)
}

// linstorRejection returns the error for a LINSTOR controller that does not accept a snapshot.
func linstorRejection(messages []v1.LinstorMessage) error {
	var out []string
	for _, w := range messages {
		out = append(out, strings.TrimSpace(w.Message+" "+w.Cause+" "+w.Correction))
	}
	return fmt.Errorf("%w: %s", backupeffects.ErrRejected, strings.Join(out, "; "))
}

// SendListenAddress implements backupeffects.Linstor.
func (o otherCluster) SendListenAddress(ctx context.Context, r v1.LinstorReceiveRequest) error {
	_, err := o.api.Backups.LinstorReceive(ctx, r)
	return classifyRejection(err)
}

// NotifyReceived implements backupeffects.Linstor.
func (o otherCluster) NotifyReceived(ctx context.Context, r v1.LinstorDone) error {
	_, err := o.api.Backups.LinstorDone(ctx, r)
	return classifyRejection(err)
}

// ReceiveStatus implements backupeffects.Cluster.
func (o otherCluster) ReceiveStatus(ctx context.Context, id string) (v1.BackupReceived, error) {
	got, err := o.api.Backups.ReceiveStatus(ctx, id)
	return got, classifyRejection(err)
}

// AbortReceive implements backupeffects.Cluster.
func (o otherCluster) AbortReceive(ctx context.Context, id string) error {
	_, err := o.api.Backups.AbortReceive(ctx, id)
	return classifyRejection(err)
}

// classifyRejection wraps err in ErrRejected if the other cluster has rejected the request. Errors that may be
// temporary are returned unchanged, so that the request is retried.
func classifyRejection(err error) error {
	var apiErr *client.APIError
	if !errors.As(err, &apiErr) || (apiErr.Status >= http.StatusInternalServerError && len(apiErr.RCs) == 0) {
		return err
	}
	// During a failover or a database outage the request may have been applied, so it is repeated.
	failover := apiErr.Status == http.StatusBadGateway || apiErr.Status == http.StatusServiceUnavailable
	if failover || client.HasCode(err, v1.FailSQL) {
		return err
	}
	return fmt.Errorf("%w: %s", backupeffects.ErrRejected, apiErr.Detailed())
}
