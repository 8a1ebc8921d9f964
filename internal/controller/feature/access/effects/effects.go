// Package effects replaces the certificate authority of the cluster, and keeps the tokens of the nodes up to date.
package effects

import (
	"context"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
	// RotateAuthority generates the new authority.
	RotateAuthority func(*model.Tx) error
	// InPod is set if the controller runs on Kubernetes.
	InPod bool
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title:  access.Title,
		Routes: s.routes(),
		Timers: []operation.Timer{{
			Name: "update of the node tokens",
			Wake: func(c operation.Change) time.Duration { return operation.WakeIf(c.Files || c.ChangesNodes(), 0) },
			Run:  s.updateNodeTokens,
		}},
	}
}

func (s *Service) routes() []route.Route {
	return []route.Route{
		route.Act("POST /v1/controller/rotate-ca", s.rotateAuthority, route.Spec{
			Name: "Controller.RotateCA", Access: authz.Administrators,
			Mask:    v1.MaskControllerConfig | v1.MaskModify,
			Summary: "Replace the certificate authority of the controller and the satellites.",
		}),
	}
}

// rotateAuthority replaces the CA of the link between the controller and the satellites.
func (s *Service) rotateAuthority(ctx context.Context, r *route.Request, _ *route.NoBody) (v1.Plan, error) {
	if s.World().ControllerStatus().SafeModeReason != "" {
		return v1.Plan{}, apierror.New(v1.FailInvalidRequest, "Cannot rotate the cluster's certificate authority.").
			Because("the controller is in safe mode, and a newer database backup would not have the new one").
			Fix("End safe mode first; see 'controller compare'.")
	}
	if r.DryRun {
		if _, err := s.Engine.Preview(r.Actor, s.RotateAuthority); err != nil {
			return v1.Plan{}, err
		}
		return route.Reply(apicall.Info(v1.Modified, "The cluster's certificate authority can be rotated.")), nil
	}
	out, err := s.Engine.Do(ctx, r.Actor, s.RotateAuthority)
	if err != nil {
		return v1.Plan{}, err
	}
	rc := apicall.Info(v1.Modified,
		"The cluster has a new certificate authority with the fingerprint "+out.World.ClusterCA().Cluster+".")
	rc.Details = "Each node switches to it when it connects; 'holdfast status' shows the nodes that have not. " +
		"The nodes reject a controller with an earlier database backup, so an automatic backup follows, if enabled."
	return v1.Plan{Messages: []v1.ApiCallRc{rc}}, nil
}

func (s *Service) updateNodeTokens(_ context.Context, t operation.Tick) (time.Duration, error) {
	return 0, t.Commit("housekeeping", func(tx *model.Tx) []string { return nodetoken.Reconcile(tx, !s.InPod) })
}
