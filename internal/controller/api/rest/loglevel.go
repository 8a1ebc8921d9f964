package rest

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// logLevelTimeout limits how long a satellite may take to change its log level.
const logLevelTimeout = 5 * time.Second

// settings returns the configuration with the current log level.
func (s *Server) settings() v1.ControllerConfig {
	out := s.cfg.Settings
	if s.cfg.LogLevel != nil {
		log := v1.ControllerConfigLog{}
		if out.Log != nil {
			log = *out.Log
		}
		log.Level, log.LevelLinstor = s.cfg.LogLevel(), s.cfg.LogLevel()
		out.Log = &log
	}
	return out
}

// requestedLevel returns the requested log level. The non-empty arguments must all name the same valid level.
func requestedLevel(given ...v1.LogLevel) (v1.LogLevel, error) {
	var level v1.LogLevel
	for _, l := range given {
		switch {
		case l == "" || l == level:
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

func (s *Server) putConfig(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskControllerConfig | v1.MaskModify
	var in v1.ControllerConfig
	if err := decode(r, &in, false); err != nil {
		s.fail(w, r, err, mask)
		return
	}
	log := v1.ControllerConfigLog{}
	if in.Log != nil {
		log = *in.Log
	}
	level, err := requestedLevel(log.Level, log.LevelLinstor, log.LevelGlobal, log.LevelLinstorGlobal)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	rcs := []v1.ApiCallRc{apicall.Info(v1.Modified, "Log level set to "+string(level)+".")}
	if !isDryRun(r) {
		s.cfg.SetLogLevel(level)
		if log.LevelGlobal != "" || log.LevelLinstorGlobal != "" {
			rcs = append(rcs, s.setSatelliteLevels(r.Context(), level)...)
		}
	}
	if isDryRun(r) {
		s.respondOrPlan(w, r, mask, rcs[0])
		return
	}
	s.respondRCs(w, http.StatusOK, mask, rcs)
}

// setSatelliteLevels sets the log level of all satellites concurrently. An unreachable satellite produces a
// warning and does not affect the others.
func (s *Server) setSatelliteLevels(ctx context.Context, level v1.LogLevel) []v1.ApiCallRc {
	var names []string
	for n := range s.cfg.Engine.World().Nodes.All {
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
func (s *Server) setSatelliteLevel(ctx context.Context, node string, level v1.LogLevel) (v1.LogLevel, error) {
	peer, ok := s.cfg.Satellites.Peer(node)
	if !ok {
		return "", offlineError(s.cfg.Engine.World(), node)
	}
	ctx, cancel := context.WithTimeout(ctx, logLevelTimeout)
	defer cancel()
	a, err := peer.LogLevel(ctx, wire.LogLevelRequest{Fence: s.cfg.Satellites.Fence(), Level: level})
	if err != nil {
		return "", satelliteError(node, err)
	}
	return a.Level, nil
}

func (s *Server) nodeConfig(r *http.Request) (any, error) {
	n, err := s.findNode(r)
	if err != nil {
		return nil, err
	}
	i, _ := n.SatelliteAddress()
	if !s.cfg.Engine.World().Online(n.Name) {
		return nil, offlineError(s.cfg.Engine.World(), n.Name)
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
	if level, err := s.setSatelliteLevel(r.Context(), n.Name, ""); err == nil {
		out.Log = &v1.SatelliteConfigLog{Level: level, LevelLinstor: level, PrintStackTrace: new(false)}
	}
	return out, nil
}

func (s *Server) putNodeConfig(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskNode | v1.MaskModify
	rc, err := s.changeNodeConfig(r)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	s.respondOrPlan(w, r, mask, rc)
}

func (s *Server) changeNodeConfig(r *http.Request) (v1.ApiCallRc, error) {
	n, err := s.findNode(r)
	if err != nil {
		return v1.ApiCallRc{}, err
	}
	var in v1.SatelliteConfig
	if err := decode(r, &in, false); err != nil {
		return v1.ApiCallRc{}, err
	}
	log := v1.SatelliteConfigLog{}
	if in.Log != nil {
		log = *in.Log
	}
	level, err := requestedLevel(log.Level, log.LevelLinstor)
	if err != nil {
		return v1.ApiCallRc{}, err
	}
	rc := v1.ApiCallRc{
		RetCode: v1.Modified,
		Message: "Log level of satellite '" + n.Name + "' set to " + string(level) + ".",
		ObjRefs: map[string]string{"Node": n.Name},
	}
	if isDryRun(r) {
		return rc, nil
	}
	_, err = s.setSatelliteLevel(r.Context(), n.Name, level)
	return rc, err
}
