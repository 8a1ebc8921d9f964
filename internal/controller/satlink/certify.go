package satlink

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"strings"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxPublicKeyBytes bounds the certificate, which is stored and sent to every node.
const maxPublicKeyBytes = 256

// certify issues the node's certificate for replication, unless it has one for its key and host name. Every node gets
// one in advance, so that the peers trust it before its first connection.
func (s *session) certify(ctx context.Context, welcome wire.Welcome) error {
	n, ok := s.m.cfg.Engine.World().Nodes.Get(s.node.Name)
	if !ok || len(welcome.ReplicationKey) == 0 || isCertified(n, welcome) {
		return nil
	}
	return s.record(ctx, "certificate", func(tx *model.Tx) error {
		n, ok := tx.Nodes.Get(s.node.Name)
		if !ok || s.needsReconnect(n) {
			return nil
		}
		next := *n
		var err error
		if next.Certificate, err = issueReplication(tx.World, n, welcome); err != nil {
			s.m.cfg.Log.Warn("the node gets no certificate for replication", "node", n.Name, "err", err)
		}
		if next.Certificate != n.Certificate {
			tx.PutNode(&next)
		}
		return nil
	})
}

func isCertified(n *model.Node, welcome wire.Welcome) bool {
	if n.Certificate == nil || n.Certificate.Host != welcome.Uname {
		return false
	}
	c, err := x509.ParseCertificate(n.Certificate.DER)
	return err == nil && bytes.Equal(c.RawSubjectPublicKeyInfo, welcome.ReplicationKey)
}

func issueReplication(w *model.World, n *model.Node, welcome wire.Welcome) (*model.NodeCertificate, error) {
	if len(welcome.ReplicationKey) > maxPublicKeyBytes {
		return nil, fmt.Errorf("its public key has %d bytes", len(welcome.ReplicationKey))
	}
	// This is stricter than checkUname, because the peers trust a certificate even if its node has no DRBD.
	for other := range w.Nodes.All {
		hasCertificate := other.Certificate != nil && strings.EqualFold(other.Certificate.Host, welcome.Uname)
		if other != n && (other.HasHostName(welcome.Uname) || hasCertificate) {
			return nil, fmt.Errorf("node '%s' has the same host name", other.Name)
		}
	}
	if w.ClusterCA() == nil {
		return nil, errNoAuthority
	}
	a, err := readAuthority(w.ClusterCA())
	if err != nil {
		return nil, err
	}
	der, err := a.IssueReplication(welcome.Uname, welcome.ReplicationKey)
	if err != nil {
		return nil, err
	}
	return &model.NodeCertificate{Host: welcome.Uname, DER: der}, nil
}

// certificateOf returns nil if the node does not exist or has no certificate.
func certificateOf(w *model.World, node string) *model.NodeCertificate {
	if n, ok := w.Nodes.Get(node); ok {
		return n.Certificate
	}
	return nil
}
