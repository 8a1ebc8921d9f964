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

// Files that other satellite packages store in the state directory.
const (
	// DesiredStateFile stores the node's desired state.
	DesiredStateFile = "wanted.json"
	// FenceFile records which controller is the leader.
	FenceFile = "controller.json"
	// StampFile stores the stamp of the last set, which proves the database revision that the node has seen.
	StampFile = "stamp"
)

// loadOrCreateKey reads the satellite's private key, or generates one. A corrupt key file is renamed and
// replaced, because the node's volumes must still come up. The controller then notices the new identity and
// tells the user how to accept it.
func loadOrCreateKey(dir string, log *slog.Logger) (*ecdsa.PrivateKey, error) {
	path := filepath.Join(dir, keyFile)
	key, err := readKey(path)
	if err == nil {
		return key, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		log.Error("cannot read the satellite's identity; generating a new one, "+
			"which the cluster must accept with 'node adopt'", "err", err)
		if err := os.Rename(path, path+".damaged"); err != nil {
			return nil, fmt.Errorf("cannot rename the corrupt identity file: %w", err)
		}
	}
	if key, err = pki.NewKey(); err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the satellite's key: %w", err)
	}
	if err := atomicfile.Write(path, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})); err != nil {
		// Without the file, the node still brings up its volumes, but it cannot be claimed.
		log.Error("cannot store the satellite's identity", "err", err)
	}
	return key, nil
}

func readKey(path string) (*ecdsa.PrivateKey, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the satellite's key: %w", err)
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("%s contains no PEM key", path)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	ecKey, ok := key.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s does not contain an ECDSA key", path)
	}
	return ecKey, nil
}

// readToken returns the pending join token, or nil if there is none.
func readToken(dir string) (*pki.Token, error) {
	data, err := os.ReadFile(filepath.Join(dir, tokenFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the join token: %w", err)
	}
	t, err := pki.ReadToken(string(data))
	return &t, err
}

// Status summarizes a satellite's state directory.
type Status struct {
	// Identity is the fingerprint of the satellite's key. It is empty before the first start.
	Identity string `json:"identity,omitempty"`
	// Cluster is the fingerprint of the satellite's cluster, or empty if it has none.
	Cluster string     `json:"cluster,omitempty"`
	Since   *time.Time `json:"since,omitempty"`
	// TokenIssuer is the cluster that issued the pending join token.
	TokenIssuer string `json:"invited,omitempty"`
	// Resources lists the resources in the most recent desired state from the controller.
	Resources []string `json:"resources"`
}

// ReadStatus reads a satellite's state directory. The satellite does not need to be running.
func ReadStatus(dir string) (Status, error) {
	out := Status{Resources: []string{}}
	key, err := readKey(filepath.Join(dir, keyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	if err != nil {
		return out, err
	}
	m, err := newIdentity(key, time.Now())
	if err != nil {
		return out, err
	}
	out.Identity = m.Identity
	t, err := readToken(dir)
	if err != nil {
		return out, err
	}
	if t != nil {
		out.TokenIssuer = t.Cluster
	}
	if out.Resources, err = desiredResources(dir); err != nil {
		return out, err
	}
	raw, err := os.ReadFile(filepath.Join(dir, clusterFile))
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	if err != nil {
		return out, fmt.Errorf("cannot read the cluster membership: %w", err)
	}
	b, err := parseMembership(raw)
	if err != nil {
		return out, fmt.Errorf("%s is corrupt: %w", filepath.Join(dir, clusterFile), err)
	}
	out.Cluster, out.Since = b.cluster, &b.Since
	return out, nil
}

// desiredResources returns the names of the resources in the node's desired state.
func desiredResources(dir string) ([]string, error) {
	out := []string{}
	data, err := os.ReadFile(filepath.Join(dir, DesiredStateFile))
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	if err != nil {
		return out, fmt.Errorf("cannot read the desired state: %w", err)
	}
	var set wire.Set
	if err := json.Unmarshal(data, &set); err != nil {
		return out, fmt.Errorf("%s is corrupt: %w", filepath.Join(dir, DesiredStateFile), err)
	}
	for _, r := range set.Resources {
		out = append(out, r.Name)
	}
	return out, nil
}

// Join stores a join token, so that only the cluster that issued it can claim the satellite.
func Join(dir, token string) (cluster string, err error) {
	t, err := pki.ReadToken(token)
	if err != nil {
		return "", err
	}
	st, err := ReadStatus(dir)
	if err != nil {
		return "", err
	}
	if st.Cluster == t.Cluster {
		return t.Cluster, nil
	}
	if st.Cluster != "" {
		return "", fmt.Errorf("this satellite belongs to cluster %s; run 'holdfast-satellite leave' first", st.Cluster)
	}
	return t.Cluster, atomicfile.Write(filepath.Join(dir, tokenFile), []byte(token+"\n"))
}

// Leave removes the satellite from its cluster. If the node has resources, force is required.
func Leave(dir string, force bool) error {
	if !force {
		names, err := desiredResources(dir)
		if err != nil {
			return fmt.Errorf("%w; use --force to leave without checking for volumes", err)
		}
		if len(names) > 0 {
			return fmt.Errorf("this node has %d resources, including %s; delete or move them first, "+
				"or use --force to keep the volumes without a controller to manage them", len(names), names[0])
		}
	}
	return removeMembership(dir)
}

// removeMembership deletes the files that tie the satellite to a cluster. It keeps the desired state, because
// the volumes may be in use.
func removeMembership(dir string) error {
	return atomicfile.Remove(filepath.Join(dir, tokenFile), filepath.Join(dir, FenceFile),
		filepath.Join(dir, clusterFile))
}
