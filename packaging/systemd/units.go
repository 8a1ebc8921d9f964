// Package systemd embeds the daemons' units, so that they can be installed without a package.
package systemd

import "embed"

// Units are the files holdfast-controller.service, holdfast-satellite.service and holdfast-tlshd.service.
//
//go:embed holdfast-controller.service holdfast-satellite.service holdfast-tlshd.service
var Units embed.FS
