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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/runner/backuprunner"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
)

// clusters reaches the controllers of other clusters; transport replaces the network.
type clusters struct{ transport http.RoundTripper }

// otherCluster is the controller of another cluster.
type otherCluster struct{ api *client.Client }

var _ backuprunner.Linstor = otherCluster{}

func (c clusters) open(to *routes.OtherCluster) (backuprunner.Cluster, error) {
	api, err := c.client(to)
	return otherCluster{api}, err
}

// client speaks to another cluster: to the certificate of its fingerprint, or else to one that
// the system's authorities vouch for.
func (c clusters) client(to *routes.OtherCluster) (*client.Client, error) {
	cfg := client.Config{Controllers: []string{to.URL}, Token: to.Token, Timeout: -1, UserAgent: "holdfast-controller", Transport: c.transport}
	if to.Fingerprint != "" {
		cfg.TLS = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, VerifyConnection: is(to.Fingerprint)} //nolint:gosec // its fingerprint is compared
	}
	return client.New(cfg)
}

// is accepts one certificate only.
func is(fingerprint string) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		if seen := certs.Fingerprint(s.PeerCertificates[0]); seen != fingerprint {
			return fmt.Errorf("its certificate has the SHA-256 fingerprint %s and not %s; if that is right, use 'remote modify linstor' with --fingerprint", seen, fingerprint)
		}
		return nil
	}
}

// meet asks another cluster for its identity. A certificate that no authority vouches for is
// taken as it is, and has to be the same from then on; but no token is sent to it before its
// fingerprint was given.
func (c clusters) meet(ctx context.Context, other *routes.OtherCluster) error {
	err := c.identify(ctx, other)
	var unknown *tls.CertificateVerificationError
	if !errors.As(err, &unknown) || len(unknown.UnverifiedCertificates) == 0 {
		return err
	}
	seen := certs.Fingerprint(unknown.UnverifiedCertificates[0])
	if other.Token != "" {
		other.Unvouched = seen
		return err
	}
	other.Fingerprint = seen
	return c.identify(ctx, other)
}

func (c clusters) identify(ctx context.Context, other *routes.OtherCluster) error {
	api, err := c.client(other)
	if err != nil {
		return err
	}
	defer api.Close()
	props, err := api.Controller.Properties(ctx)
	if err != nil {
		return err
	}
	if other.ID = props["Cluster/LocalID"]; other.ID == "" {
		return errors.New("it has no property Cluster/LocalID")
	}
	// LINSTOR does not have this call.
	_, err = api.Backups.Received(ctx, "none")
	other.Holdfast = client.HasCode(err, v1.FailNotFoundBackup) || client.HasCode(err, v1.FailAccessDeniedCommand)
	return nil
}

// Receive implements shipper.Cluster.
func (o otherCluster) Receive(ctx context.Context, r v1.BackupReceive) error {
	_, err := o.api.Backups.Receive(ctx, r)
	if client.HasCode(err, v1.FailNotFoundSnapshot) {
		return fmt.Errorf("%w: %w", backuprunner.ErrNoBase, refused(err))
	}
	if lacksCall(err, "/internal/backups/receive") {
		return backuprunner.ErrLinstor
	}
	return refused(err)
}

// lacksCall tells whether a controller does not have a call: LINSTOR's say so of its path.
func lacksCall(err error, path string) bool {
	said, ok := errors.AsType[*client.APIError](err)
	return ok && said.Status == http.StatusNotFound && (len(said.RCs) == 0 || strings.Contains(said.RCs[0].Message, path))
}

// ToLinstor implements shipper.Linstor. LINSTOR speaks only to clusters of its very own version.
func (o otherCluster) ToLinstor(ctx context.Context, r v1.LinstorShipRequest) error {
	about, err := o.api.Controller.Version(ctx)
	if err != nil {
		return refused(err)
	}
	for part := range strings.SplitSeq(about.Version, ".") {
		number, _ := strconv.Atoi(part) // what is no number is compared as 0 there, too
		r.SrcVersion = append(r.SrcVersion, number)
	}
	base, err := o.api.Backups.LinstorBase(ctx, v1.LinstorBaseRequest{SrcVersion: r.SrcVersion, SrcClusterID: r.SrcClusterID, DstRscName: r.DstRscName, SrcSnapDfnUUIDs: []string{}, DstNodeName: r.DstNodeName})
	if err != nil {
		return refused(err)
	}
	if !base.CanReceive {
		return unwilling(base.Responses)
	}
	r.ResetData = base.ResetData
	answer, err := o.api.Backups.LinstorShip(ctx, r)
	if err == nil && !answer.CanReceive {
		return unwilling(answer.Responses)
	}
	if said, ok := errors.AsType[*client.APIError](err); ok && json.Unmarshal(said.Raw, &answer) == nil && len(answer.Responses) > 0 {
		return unwilling(answer.Responses)
	}
	return refused(err)
}

// unwilling is what a controller of LINSTOR's says that does not take a snapshot.
func unwilling(words []v1.LinstorMessage) error {
	var out []string
	for _, w := range words {
		out = append(out, strings.TrimSpace(w.Message+" "+w.Cause+" "+w.Correction))
	}
	return fmt.Errorf("%w: %s", backuprunner.ErrRefused, strings.Join(out, "; "))
}

// FromLinstor implements shipper.Linstor.
func (o otherCluster) FromLinstor(ctx context.Context, r v1.LinstorReceiveRequest) error {
	_, err := o.api.Backups.LinstorReceive(ctx, r)
	return refused(err)
}

// LinstorDone implements shipper.Linstor.
func (o otherCluster) LinstorDone(ctx context.Context, r v1.LinstorDone) error {
	_, err := o.api.Backups.LinstorDone(ctx, r)
	return refused(err)
}

// Received implements shipper.Cluster.
func (o otherCluster) Received(ctx context.Context, id string) (v1.BackupReceived, error) {
	got, err := o.api.Backups.Received(ctx, id)
	return got, refused(err)
}

// EndReceive implements shipper.Cluster.
func (o otherCluster) EndReceive(ctx context.Context, id string) error {
	_, err := o.api.Backups.EndReceive(ctx, id)
	return refused(err)
}

// refused tells what the other cluster has decided from what keeps it from answering.
func refused(err error) error {
	var said *client.APIError
	if !errors.As(err, &said) || said.Status >= http.StatusInternalServerError && len(said.RCs) == 0 {
		return err
	}
	// During a failover or a database outage the request may have been applied, so it is repeated.
	failover := said.Status == http.StatusBadGateway || said.Status == http.StatusServiceUnavailable
	if failover || client.HasCode(err, v1.FailSQL) {
		return err
	}
	return fmt.Errorf("%w: %s", backuprunner.ErrRefused, said.Detailed())
}
