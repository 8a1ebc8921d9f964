package vm

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
)

// Config holds the user's settings for the lab.
type Config struct {
	// CacheDir holds the image, the saved VM state and the files of running VMs.
	CacheDir string
	// ModulesDir is an optional directory of kernel modules (*.ko) to load in every VM.
	ModulesDir string
	// DRBDUtilsDir is an optional directory with the programs of DRBDUtils, which replace Debian's in every VM.
	DRBDUtilsDir string
	// Mirror is the URL of the Debian mirror.
	Mirror string
	// Suite is the release of Debian in the VMs, or empty for the default.
	Suite string
	// Accel forces "kvm" or "tcg". If empty, the accelerator is detected.
	Accel string
	// Log receives progress messages.
	Log *slog.Logger
}

// ConfigFromEnv reads the HOLDFAST_LAB_* variables.
func ConfigFromEnv(log *slog.Logger) (Config, error) {
	c := Config{
		CacheDir:     os.Getenv("HOLDFAST_LAB_CACHE"),
		ModulesDir:   os.Getenv("HOLDFAST_LAB_MODULES"),
		DRBDUtilsDir: os.Getenv("HOLDFAST_LAB_DRBD_UTILS"),
		Mirror:       os.Getenv("HOLDFAST_LAB_MIRROR"),
		Accel:        os.Getenv("HOLDFAST_LAB_ACCEL"),
		Log:          log,
	}
	if c.CacheDir == "" {
		base, err := os.UserCacheDir()
		if err != nil {
			return c, fmt.Errorf("find the cache directory (or set HOLDFAST_LAB_CACHE): %w", err)
		}
		c.CacheDir = filepath.Join(base, "holdfast-lab")
	}
	if c.Mirror == "" {
		c.Mirror = "http://deb.debian.org"
	}
	return c, c.check()
}

// WithSuite returns the configuration of a lab with another release of Debian. The user's modules and tools are built
// for the default release, so that lab does without them.
func (c Config) WithSuite(suite string) Config {
	if suite != "" {
		c.Suite, c.CacheDir, c.ModulesDir, c.DRBDUtilsDir = suite, filepath.Join(c.CacheDir, suite), "", ""
	}
	return c
}

func (c Config) suite() string { return cmp.Or(c.Suite, defaultSuite) }

func (c *Config) check() error {
	abs, err := filepath.Abs(c.CacheDir)
	if err != nil {
		return fmt.Errorf("HOLDFAST_LAB_CACHE: %w", err)
	}
	c.CacheDir = abs
	switch c.Accel {
	case "", accelKVM, accelTCG:
	default:
		return fmt.Errorf("invalid HOLDFAST_LAB_ACCEL %q: use kvm or tcg, or unset it", c.Accel)
	}
	if _, err := drbdUtilsKey(c.DRBDUtilsDir); err != nil {
		return err
	}
	if c.ModulesDir == "" {
		return nil
	}
	if c.ModulesDir, err = filepath.Abs(c.ModulesDir); err != nil {
		return fmt.Errorf("HOLDFAST_LAB_MODULES: %w", err)
	}
	files, err := moduleFiles(c.ModulesDir)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return errors.New("HOLDFAST_LAB_MODULES is " + c.ModulesDir +
			", which contains no *.ko file; set it to a directory of kernel modules or unset it")
	}
	return nil
}
