// Package systemd has the units of the daemons, for installing them without a package.
package systemd

import "embed"

// Units are the files holdfast-controller.service and holdfast-satellite.service.
//
//go:embed holdfast-controller.service holdfast-satellite.service
var Units embed.FS
