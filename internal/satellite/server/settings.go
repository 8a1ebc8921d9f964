package server

import (
	"crypto/tls"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/satellite/mounts"
)

// EnableMounts makes the satellite of a real host mount volumes at boot and link to their devices. StateDir, Host
// and Log must be set.
func (cfg *Config) EnableMounts() {
	// A second satellite on the host, as in the demo, must not remove the links of the first.
	if cfg.StateDir == config.DefaultSatellite().StateDir {
		cfg.SetLinks = mounts.Links(mounts.LinkDir).Set
	}
	table, err := mounts.NewTable(cfg.StateDir, cfg.Host)
	if err != nil {
		cfg.Log.Warn("volumes are not mounted at boot", "err", err)
		return
	}
	cfg.Mounts = &table
}

// LoadUserTLS sets UserTLS if the settings name the user's own certificates.
func (cfg *Config) LoadUserTLS(s *config.Satellite) (err error) {
	if !s.IsSSL() {
		return nil
	}
	minVersion := uint16(tls.VersionTLS12)
	if strings.EqualFold(s.MinTLSVersion, "TLSv1.3") {
		minVersion = tls.VersionTLS13
	}
	var source certs.Source = certs.Files(s.PEM)
	if !s.PEM.IsSet() {
		source = certs.Keystores(s.Keystores)
	}
	if cfg.UserTLS, err = certs.ServerConfig(source, minVersion, cfg.Log); err != nil {
		return fmt.Errorf("[netcom]: %w", err)
	}
	return nil
}
