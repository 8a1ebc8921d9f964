package tlshd

import (
	"fmt"
	"os"
	"path/filepath"
)

// Command is the subcommand of holdfast-satellite that becomes tlshd. A service manager runs and restarts it.
const Command = "tlshd"

// ConfigureOwnCertificates returns a new directory with a configuration for the files ca.crt, tls.crt and tls.key in
// another directory.
func ConfigureOwnCertificates(from string) (dir string, err error) {
	trust := filepath.Join(from, "ca.crt")
	if _, err := os.Stat(trust); err != nil {
		return "", fmt.Errorf("tlshd would trust the system's CAs: %w", err)
	}
	if dir, err = os.MkdirTemp("", "tlshd"); err != nil {
		return "", err
	}
	text := configText(trust, filepath.Join(from, "tls.crt"), filepath.Join(from, "tls.key"))
	return dir, os.WriteFile(filepath.Join(dir, configFile), text, 0o600)
}
