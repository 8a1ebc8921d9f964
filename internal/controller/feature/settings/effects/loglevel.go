package effects

import (
	"context"
	"errors"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// logLevelTimeout limits how long a satellite may take to change its log level.
const logLevelTimeout = 5 * time.Second

// getConfig returns the configuration with the current log level.
func (s *Service) getConfig(context.Context, *route.Request) (v1.ControllerConfig, error) {
	out := s.Configured
	if s.LogLevel != nil {
		log := v1.ControllerConfigLog{}
		if out.Log != nil {
			log = *out.Log
		}
		log.Level, log.LevelLinstor = s.LogLevel(), s.LogLevel()
		out.Log = &log
	}
	return out, nil
}

// requestedLevel returns the requested log level. The non-empty arguments must all name the same valid level.
func requestedLevel(given ...v1.LogLevel) (v1.LogLevel, error) {
	var level v1.LogLevel
	for _, l := range given {
		switch {
		case l == "" || l == level: // no conflict
		case level != "":
			return "", apierror.New(v1.FailInvalidRequest, "Conflicting log levels %s and %s.", level, l).
				Because("a process has only one log level").Fix("Specify only one level.")
		default:
			level = l
		}
	}
	switch level {
	case v1.LogLevelError, v1.LogLevelWarn, v1.LogLevelInfo, v1.LogLevelDebug, v1.LogLevelTrace:
		return level, nil
	}
	return "", apierror.New(v1.FailInvalidRequest, "Only the log level can be changed at runtime.").
		Because("field 'log.level' is missing or unknown").Fix("Use ERROR, WARN, INFO, DEBUG or TRACE.")
}

func (s *Service) putConfig(ctx context.Context, r *route.Request, in *v1.ControllerConfig) (v1.Plan, error) {
	log := v1.ControllerConfigLog{}
	if in.Log != nil {
		log = *in.Log
	}
	level, err := requestedLevel(log.Level, log.LevelLinstor, log.LevelGlobal, log.LevelLinstorGlobal)
	if err != nil {
		return v1.Plan{}, err
	}
	rcs := []v1.ApiCallRc{apicall.Info(v1.Modified, "Log level set to "+string(level)+".")}
	if !r.DryRun {
		s.SetLogLevel(level)
		if log.LevelGlobal != "" || log.LevelLinstorGlobal != "" {
			rcs = append(rcs, s.setSatelliteLevels(ctx, level)...)
		}
	}
	return v1.Plan{Messages: rcs}, nil
}

// setSatelliteLevels sets the log level of all satellites concurrently. An unreachable satellite produces a
// warning and does not affect the others.
func (s *Service) setSatelliteLevels(ctx context.Context, level v1.LogLevel) []v1.ApiCallRc {
	var names []string
	for n := range s.World().Nodes.All {
		if n.Type.HasSatellite() {
			names = append(names, n.Name)
		}
	}
	out := make([]v1.ApiCallRc, len(names))
	var wg sync.WaitGroup
	for i, n := range names {
		wg.Go(func() {
			refs := map[string]string{"Node": n}
			out[i] = v1.ApiCallRc{
				RetCode: v1.Modified,
				Message: "Log level of satellite '" + n + "' set to " + string(level) + ".",
				ObjRefs: refs,
			}
			if _, err := s.setSatelliteLevel(ctx, n, level); err != nil {
				rc := v1.ApiCallRc{Message: err.Error()}
				if f := (&apierror.Error{}); errors.As(err, &f) {
					rc = f.RC()
				}
				rc.Message = "Node '" + n + "': " + rc.Message
				rc.RetCode, rc.ObjRefs = v1.WarnNotConnected, refs
				out[i] = rc
			}
		})
	}
	wg.Wait()
	return out
}

// setSatelliteLevel sets the log level of a satellite and returns the resulting level. If level is empty, it
// only returns the current level.
func (s *Service) setSatelliteLevel(ctx context.Context, node string, level v1.LogLevel) (v1.LogLevel, error) {
	peer, ok := s.Satellites.Peer(node)
	if !ok {
		return "", apicall.OfflineError(s.World(), node)
	}
	ctx, cancel := context.WithTimeout(ctx, logLevelTimeout)
	defer cancel()
	a, err := peer.LogLevel(ctx, wire.LogLevelRequest{Fence: s.Satellites.Fence(), Level: level})
	if err != nil {
		return "", runtime.SatelliteError(node, err)
	}
	return a.Level, nil
}

func (s *Service) nodeConfig(ctx context.Context, r *route.Request) (v1.SatelliteConfig, error) {
	n, err := apicall.FindNode(s.World(), r.Param("node"))
	if err != nil {
		return v1.SatelliteConfig{}, err
	}
	i, _ := n.SatelliteAddress()
	if !s.World().Online(n.Name) {
		return v1.SatelliteConfig{}, apicall.OfflineError(s.World(), n.Name)
	}
	out := v1.SatelliteConfig{
		StltOverrideNodeName: n.Name,
		Debug:                &v1.ControllerConfigDebug{},
		RemoteSpdk:           new(n.Type == model.NodeRemoteSPDK),
		Ebs:                  new(n.Type == model.NodeEBSTarget),
		SpecialSatellite:     new(n.Type.IsSpecial()),
		Net: &v1.SatelliteConfigNet{
			BindAddress: i.Address,
			Port:        int32(i.Port),
			ComType:     i.Encryption,
		},
	}
	// A satellite of the previous version does not report its level; return the other settings anyway.
	if level, err := s.setSatelliteLevel(ctx, n.Name, ""); err == nil {
		out.Log = &v1.SatelliteConfigLog{Level: level, LevelLinstor: level, PrintStackTrace: new(false)}
	}
	return out, nil
}

func (s *Service) putNodeConfig(ctx context.Context, r *route.Request, in *v1.SatelliteConfig) (v1.Plan, error) {
	n, err := apicall.FindNode(s.World(), r.Param("node"))
	if err != nil {
		return v1.Plan{}, err
	}
	log := v1.SatelliteConfigLog{}
	if in.Log != nil {
		log = *in.Log
	}
	level, err := requestedLevel(log.Level, log.LevelLinstor)
	if err != nil {
		return v1.Plan{}, err
	}
	rc := v1.ApiCallRc{
		RetCode: v1.Modified,
		Message: "Log level of satellite '" + n.Name + "' set to " + string(level) + ".",
		ObjRefs: map[string]string{"Node": n.Name},
	}
	if r.DryRun {
		return route.Reply(rc), nil
	}
	_, err = s.setSatelliteLevel(ctx, n.Name, level)
	return route.Reply(rc), err
}
