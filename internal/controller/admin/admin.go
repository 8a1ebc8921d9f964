// Package admin implements the administrative commands of holdfast-controller (db, member and adopt),
// and the control socket through which they ask a running controller to change its database.
package admin

import (
	"os"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

const binaryName = "holdfast-controller"

// Load reads the settings from the arguments, the environment and the configuration file.
func Load(args []string) (*config.Controller, error) {
	return config.LoadController(config.Input{Args: args, Getenv: os.Getenv, ReadFile: os.ReadFile, Stat: os.Stat})
}
