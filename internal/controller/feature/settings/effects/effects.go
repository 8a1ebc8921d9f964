// Package effects reads and changes the settings of the running daemons, and inspects external files on the nodes.
package effects

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/settings"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
	// Configured is the configuration at the start of the controller.
	Configured v1.ControllerConfig
	// SetLogLevel changes the level of the running controller.
	SetLogLevel func(v1.LogLevel)
	// LogLevel returns the current log level. If it is nil, the configured level is reported.
	LogLevel func() v1.LogLevel
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title:  settings.Title,
		Routes: s.routes(),
	}
}

func (s *Service) routes() []route.Route {
	return []route.Route{
		route.Fetch("GET /v1/controller/config", s.getConfig, route.Spec{
			Name: "Controller.Config", Access: authz.Readers,
			Summary: "Get the controller's configuration.",
		}),
		route.Act("PUT /v1/controller/config", s.putConfig, route.Spec{
			Name: "Controller.SetConfig", Access: authz.Administrators,
			Mask:    v1.MaskControllerConfig | v1.MaskModify,
			Summary: "Change the log level.",
		}),
		route.Fetch("GET /v1/nodes/{node}/config", s.nodeConfig, route.Spec{
			Name: "Node.Config", Access: authz.Readers,
			Summary: "Get a satellite's configuration.",
		}),
		route.Act("PUT /v1/nodes/{node}/config", s.putNodeConfig, route.Spec{
			Name: "Node.SetConfig", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify,
			Summary: "Change a satellite's log level.",
		}),
		route.Fetch("GET /v1/files/{file}/check/{node}", s.checkFile, route.Spec{
			Name: "File.Check", Access: authz.Readers,
			Summary: "Check whether a node allows a file to be written.",
		}),
		route.Fetch("GET /v1/files/{file}/status/{node}", s.fileStatus, route.Spec{
			Name: "File.Status", Access: authz.Readers,
			Summary: "Check whether a node has the current content of a file.",
		}),
	}
}
