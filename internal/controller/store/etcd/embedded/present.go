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

// known is a member as the others know it.
type known struct {
	PeerURLs []string `json:"peerURLs"`
	Name     string   `json:"name"`
}

// asked is how long one member may take to say who the others are.
const asked = 5 * time.Second

// present asks who the members are at present: more may have been invited since this one was.
// A member must know all of them when it starts for the first time.
func (f Folder) present(ctx context.Context, id identity) (map[string]string, error) {
	if len(id.Others) == 0 || f.began() {
		return id.Others, nil
	}
	c, err := f.peerClient()
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, url := range id.Others {
		var all []known
		if err := get(ctx, c, url+"/members", &all); err != nil {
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
	return nil, fmt.Errorf("none of the other controllers answers: %w", errors.Join(errs...))
}

func (f Folder) peerTLS() transport.TLSInfo {
	return transport.TLSInfo{CertFile: f.file(fileCertificate), KeyFile: f.file(fileKey), TrustedCAFile: f.file(fileAuthority),
		ClientCertAuth: true, SkipClientSANVerify: true}
}

func (f Folder) peerClient() (*http.Client, error) {
	secured, err := f.peerTLS().ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("use the member's certificate: %w", err)
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: secured, DisableKeepAlives: true}, Timeout: asked}, nil
}

// answers tells whether this host reaches a member.
func (f Folder) answers(ctx context.Context, url string) bool {
	c, err := f.peerClient()
	return err == nil && get(ctx, c, url+"/members", new([]known)) == nil
}

// began tells whether the member has taken part before.
func (f Folder) began() bool {
	_, err := os.Stat(filepath.Join(f.file(dirData), "member", "wal"))
	return err == nil
}

func get(ctx context.Context, c *http.Client, url string, into any) error {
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
