package embedded

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
)

// peerInfo is an entry in the member list of another member.
type peerInfo struct {
	PeerURLs []string `json:"peerURLs"`
	Name     string   `json:"name"`
}

// peerTimeout limits how long a member may take to return its member list.
const peerTimeout = 5 * time.Second

// currentPeers fetches the current members, because more may have been invited after this member. A member
// must know all other members when it starts for the first time.
func (d Dir) currentPeers(ctx context.Context, id identity) (map[string]string, error) {
	if len(id.Others) == 0 || d.hasStarted() {
		return id.Others, nil
	}
	c, err := d.peerClient()
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, url := range id.Others {
		var all []peerInfo
		if err := getJSON(ctx, c, url+"/members", &all); err != nil {
			errs = append(errs, err)
			continue
		}
		out := map[string]string{}
		for i, m := range all {
			switch {
			case len(m.PeerURLs) == 0, m.PeerURLs[0] == id.URL: // no address, or this member
			case m.Name == "":
				out[fmt.Sprintf("invited-%d", i)] = m.PeerURLs[0]
			default:
				out[m.Name] = m.PeerURLs[0]
			}
		}
		return out, nil
	}
	return nil, fmt.Errorf("none of the other controllers responds, or the invitation has expired: %w",
		errors.Join(errs...))
}

func (d Dir) peerTLS() transport.TLSInfo {
	return transport.TLSInfo{
		CertFile:            d.file(fileCredentials),
		KeyFile:             d.file(fileCredentials),
		CRLFile:             d.file(fileRevoked),
		TrustedCAFile:       d.file(fileCACert),
		ClientCertAuth:      true,
		SkipClientSANVerify: true,
	}
}

func (d Dir) peerClient() (*http.Client, error) {
	tlsConfig, err := d.peerTLS().ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("cannot load the member's certificate: %w", err)
	}
	return &http.Client{
		Transport: &http.Transport{TLSClientConfig: tlsConfig, DisableKeepAlives: true},
		Timeout:   peerTimeout,
	}, nil
}

// isReachable reports whether this host can reach a member.
func (d Dir) isReachable(ctx context.Context, url string) bool {
	_, err := d.probe(ctx, url)
	return err == nil
}

// awaitRejection returns true if the other members persistently reject this member's certificate, and false when
// ctx is canceled. A member that was removed while it was stopped cannot learn of that in any other way.
func (d Dir) awaitRejection(ctx context.Context, server *embed.Etcd) bool {
	const rounds = 3 // a member that shuts down also closes connections
	for rejections := 0; rejections < rounds; {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(trustInterval):
		}
		accepted, rejected := false, false
		for _, m := range server.Server.Cluster().Members() {
			if m.ID != server.Server.MemberID() {
				handshake, err := d.probe(ctx, m.PeerURLs[0])
				accepted = accepted || err == nil
				closed := handshake && !os.IsTimeout(err)
				rejected = rejected || closed
			}
		}
		if rejections++; accepted || !rejected {
			rejections = 0
		}
	}
	return true
}

// probe sends a request to a member. handshake reports whether the member has proved its identity.
func (d Dir) probe(ctx context.Context, url string) (handshake bool, err error) {
	c, err := d.peerClient()
	if err != nil {
		return false, err
	}
	var done atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		TLSHandshakeDone: func(_ tls.ConnectionState, err error) { done.Store(err == nil) },
	})
	err = getJSON(ctx, c, url+"/members", new([]peerInfo))
	return done.Load(), err
}

// hasStarted reports whether the member has run before.
func (d Dir) hasStarted() bool {
	_, err := os.Stat(filepath.Join(d.file(dirData), "member", "wal"))
	return err == nil
}

func getJSON(ctx context.Context, c *http.Client, url string, into any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := c.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(into)
}
