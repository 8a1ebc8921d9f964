package identity

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
)

// Files that the satellite's runtime keeps beside those of this package.
const (
	// WantedFile is what the node shall have.
	WantedFile = "wanted.json"
	// FenceFile is which controller leads.
	FenceFile = "controller.json"
)

// ownKey reads the satellite's key, or makes one. A damaged one is kept aside: the node's
// volumes must come up all the same, and the controller says what to do.
func ownKey(dir string, log *slog.Logger) (*ecdsa.PrivateKey, error) {
	path := filepath.Join(dir, keyFile)
	key, err := readKey(path)
	if err == nil {
		return key, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		log.Error("this satellite's identity cannot be read; it gets a new one, which the cluster has to be told ('node adopt')", "err", err)
		if err := os.Rename(path, path+".damaged"); err != nil {
			return nil, fmt.Errorf("keep the damaged identity aside: %w", err)
		}
	}
	if key, err = pki.NewKey(); err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode this satellite's key: %w", err)
	}
	if err := atomicfile.Write(path, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})); err != nil {
		// Without the file the node still brings its volumes up; it cannot be claimed.
		log.Error("this satellite's identity cannot be kept", "err", err)
	}
	return key, nil
}

func readKey(path string) (*ecdsa.PrivateKey, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the satellite's key: %w", err)
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("%s holds no key in PEM form", path)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	own, ok := key.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s holds a key of another kind", path)
	}
	return own, nil
}

// readToken reads the join token that waits to be used; nil for none.
func readToken(dir string) (*pki.Token, error) {
	data, err := os.ReadFile(filepath.Join(dir, tokenFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the join token: %w", err)
	}
	t, err := pki.ReadToken(string(data))
	return &t, err
}

// Status is what a satellite's folder tells.
type Status struct {
	// Identity is the fingerprint of the satellite's key; empty before its first start.
	Identity string `json:"identity,omitempty"`
	// Cluster is the fingerprint of the cluster that it belongs to; empty for none.
	Cluster string     `json:"cluster,omitempty"`
	Since   *time.Time `json:"since,omitempty"`
	// Invited is the cluster of a join token that waits to be used.
	Invited string `json:"invited,omitempty"`
	// Resources are what the node shall have, as its controller said last.
	Resources []string `json:"resources"`
}

// Look reads the folder of a satellite, which may run or not.
func Look(dir string) (Status, error) {
	out := Status{Resources: []string{}}
	key, err := readKey(filepath.Join(dir, keyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	if err != nil {
		return out, err
	}
	m, err := machine(key, time.Now())
	if err != nil {
		return out, err
	}
	out.Identity = m.Identity
	t, err := readToken(dir)
	if err != nil {
		return out, err
	}
	if t != nil {
		out.Invited = t.Cluster
	}
	if out.Resources, err = held(dir); err != nil {
		return out, err
	}
	raw, err := os.ReadFile(filepath.Join(dir, clusterFile))
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	if err != nil {
		return out, fmt.Errorf("read to which cluster this satellite belongs: %w", err)
	}
	b, err := parseBond(raw)
	if err != nil {
		return out, fmt.Errorf("%s is damaged: %w", filepath.Join(dir, clusterFile), err)
	}
	out.Cluster, out.Since = b.cluster, &b.Since
	return out, nil
}

// held lists the resources of which the node shall have a part.
func held(dir string) ([]string, error) {
	out := []string{}
	data, err := os.ReadFile(filepath.Join(dir, WantedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	if err != nil {
		return out, fmt.Errorf("read what the node shall have: %w", err)
	}
	var set wire.Set
	if err := json.Unmarshal(data, &set); err != nil {
		return out, fmt.Errorf("%s is damaged: %w", filepath.Join(dir, WantedFile), err)
	}
	for _, r := range set.Resources {
		out = append(out, r.Name)
	}
	return out, nil
}

// Join has the satellite accept the cluster of a token, and no other one.
func Join(dir, token string) (cluster string, err error) {
	t, err := pki.ReadToken(token)
	if err != nil {
		return "", err
	}
	st, err := Look(dir)
	if err != nil {
		return "", err
	}
	if st.Cluster == t.Cluster {
		return t.Cluster, nil
	}
	if st.Cluster != "" {
		return "", fmt.Errorf("this satellite belongs to the cluster %s; run 'holdfast-satellite leave' first", st.Cluster)
	}
	return t.Cluster, atomicfile.Write(filepath.Join(dir, tokenFile), []byte(token+"\n"))
}

// Leave takes the satellite out of its cluster. With resources on the node it needs force.
func Leave(dir string, force bool) error {
	if !force {
		names, err := held(dir)
		if err != nil {
			return fmt.Errorf("%w; with --force the satellite leaves without a look at its volumes", err)
		}
		if len(names) > 0 {
			return fmt.Errorf("this node has a part of %d resources, such as %s; delete or move them first, or use --force: "+
				"the volumes stay where they are, and no controller looks after them any more", len(names), names[0])
		}
	}
	return forget(dir)
}

// forget removes all notes of a cluster. That of what the node shall have stays: its
// volumes are in use, perhaps.
func forget(dir string) error {
	return atomicfile.Remove(filepath.Join(dir, tokenFile), filepath.Join(dir, FenceFile), filepath.Join(dir, clusterFile))
}
