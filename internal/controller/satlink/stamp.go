package satlink

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// stamp is a position in the history of the database. Every set carries a signed stamp, which the satellite
// returns to later controllers. A node can therefore prove that a controller is behind, but cannot pretend it.
type stamp struct {
	lineage         int64
	epoch, revision uint64
	holder          string
}

const stampFormat = "%d %d %d %q"

func stampSignature(a *model.Authority, text string) string {
	mac := hmac.New(sha256.New, a.Key)
	mac.Write([]byte("stamp " + text))
	return hex.EncodeToString(mac.Sum(nil))
}

// signedStamp returns the stamp for a set that is derived from w.
func (m *Manager) signedStamp(w *model.World, epoch uint64) string {
	a := w.ClusterCA()
	if a == nil {
		return ""
	}
	text := fmt.Sprintf(stampFormat, a.Lineage, epoch, w.Rev, m.cfg.Controller)
	return stampSignature(a, text) + " " + text
}

// parseStamp returns false unless a controller with the CA a has signed the stamp.
func parseStamp(a *model.Authority, signed string) (s stamp, ok bool) {
	signature, text, _ := strings.Cut(signed, " ")
	if a == nil || !hmac.Equal([]byte(signature), []byte(stampSignature(a, text))) {
		return s, false
	}
	_, err := fmt.Sscanf(text, stampFormat, &s.lineage, &s.epoch, &s.revision, &s.holder)
	return s, err == nil
}

// isAheadOf reports whether a node has seen changes that are missing from the database of a controller. The
// revision in own is that at which the controller began to lead, because its later changes do not replace the
// missing changes.
func (s stamp) isAheadOf(own stamp) bool {
	switch {
	case s.lineage != own.lineage:
		return s.lineage > own.lineage
	case s.epoch > own.epoch:
		return true
	}
	return s.holder != own.holder && s.revision > own.revision
}

// checkStamp enters safe mode and returns an error if a satellite's stamp proves that the database is stale.
// Without safe mode, the nodes would receive outdated instructions.
func (m *Manager) checkStamp(ctx context.Context, node, signed string) (err error) {
	eng := m.cfg.Engine
	w := eng.World()
	seen, ok := parseStamp(w.ClusterCA(), signed)
	if !ok {
		return nil
	}
	own := stamp{w.ClusterCA().Lineage, eng.Epoch(), m.firstRevision, m.cfg.Controller}
	if own.epoch != m.firstEpoch {
		own.revision = w.Rev // another controller may have led in between
	}
	if !seen.isAheadOf(own) {
		return nil
	}
	reason := fmt.Sprintf("satellite '%s' has seen revision %d of the database (epoch %d), but this controller "+
		"started from revision %d (epoch %d), so this database is stale",
		node, seen.revision, seen.epoch, own.revision, own.epoch)
	if seen.epoch > own.epoch {
		reason += "; to use it anyway, run 'holdfast-controller db export' and then 'db import --force'"
	}
	if err = eng.EnterSafeMode(ctx, reason); err == nil {
		_, err = eng.Do(ctx, "controller", func(tx *model.Tx) error { tx.RaiseLineage(seen.lineage); return nil })
	}
	if err != nil {
		return fmt.Errorf("%s; cannot enter safe mode: %w", reason, err)
	}
	return errors.New(reason)
}

// checkRefusal returns the error that ends a session in place of err. A satellite chooses the content of its
// refusal, so only a stamp can put the controller into safe mode.
func (s *session) checkRefusal(ctx context.Context, err error) error {
	r, ok := errors.AsType[*link.RefusedError](err)
	if !ok {
		return err
	}
	switch model.ConnState(r.State) {
	case "", model.ConnVersionMismatch, model.ConnAuthError, model.ConnHostname, model.ConnOtherController: // valid
	default:
		return violationf("it rejected the controller with the invalid state %.40q", r.State)
	}
	if !r.Superseded {
		return err
	}
	stale := s.m.checkStamp(ctx, s.node.Name, r.Stamp)
	seen, genuine := parseStamp(s.m.cfg.Engine.World().ClusterCA(), r.Stamp)
	// The stamp of an abandoned history causes no safe mode, but still explains the refusal.
	if stale != nil || (genuine && seen.epoch > s.epoch) {
		return err
	}
	return violationf("it claims to have a newer controller, but has no proof from a controller of this cluster: %s",
		r.Problem.Cause)
}
