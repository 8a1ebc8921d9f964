package embedded

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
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
			case len(m.PeerURLs) == 0, m.PeerURLs[0] == id.URL:
			case m.Name == "":
				out[fmt.Sprintf("invited-%d", i)] = m.PeerURLs[0]
			default:
				out[m.Name] = m.PeerURLs[0]
			}
		}
		return out, nil
	}
	return nil, fmt.Errorf("none of the other controllers responds: %w", errors.Join(errs...))
}

func (d Dir) peerTLS() transport.TLSInfo {
	return transport.TLSInfo{
		CertFile:            d.file(fileCertificate),
		KeyFile:             d.file(fileKey),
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
	c, err := d.peerClient()
	return err == nil && getJSON(ctx, c, url+"/members", new([]peerInfo)) == nil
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
