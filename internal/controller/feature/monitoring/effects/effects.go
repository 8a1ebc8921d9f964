// Package effects serves what the controller keeps outside of its database: error reports, the journal and support
// archives. Its subpackages sample the I/O statistics and deliver notifications.
package effects

import (
	"context"
	"io"
	"net/url"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/errorreport"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects/notifier"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
	Reports *errorreport.Store
	Version v1.ControllerVersion
	Sender  notifier.Sender
	// Get returns the response of an endpoint without wildcards.
	Get func(ctx context.Context, path string, query url.Values) (any, error)
	// Export writes the entire database, including secrets. It is nil if the database is not on disk.
	Export func(ctx context.Context, w io.Writer) error
	// LogDir is the directory for SOS reports, or empty if there is none. RecentLog, if set, returns the
	// controller's most recent log lines.
	LogDir    string
	RecentLog func() []byte
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title:  monitoring.Title,
		Routes: s.routes(),
	}
}

func (s *Service) routes() []route.Route {
	return []route.Route{
		route.Fetch("GET /v1/journal", s.journal, route.Spec{
			Access: authz.Readers, Query: "offset limit",
			Summary: "List recent changes of the cluster state.",
		}),
		route.Fetch("GET /v1/error-reports", s.listReports, route.Spec{
			Access: authz.Readers, Query: "node since to withContent offset limit",
			Summary: "List error reports.",
		}),
		route.Act("PATCH /v1/error-reports", s.deleteReports, route.Spec{
			Name: "ErrorReport.Delete", Access: authz.Administrators, BodyOptional: true, Mask: v1.MaskDelete,
			Summary: "Delete the error reports that match a filter.",
		}),
		route.Fetch("GET /v1/error-reports/{reportid}", s.getReport, route.Spec{
			Access:  authz.Readers,
			Summary: "Get an error report, as a list that is empty if there is none.",
		}),
		route.Act("DELETE /v1/error-reports/{reportid}", s.deleteReport, route.Spec{
			Name: "ErrorReport.DeleteOne", Access: authz.Administrators, Mask: v1.MaskDelete,
			Summary: "Delete an error report.",
		}),
		route.Fetch("GET /v1/stats/error-reports", s.countReports, route.Spec{
			Access:  authz.Readers,
			Summary: "Count the error reports.",
		}),
		route.Act("GET /v1/sos-report", s.createSOS, route.Spec{
			Access: authz.Administrators, Status: 201, IsAudited: true,
			Mask: v1.MaskControllerConfig | v1.MaskCreate, Query: "since nodes exclude rscs include-ctrl",
			Summary: "Write a support archive to the controller's log directory.",
		}),
		route.Fetch("GET /v1/sos-report/download", s.downloadSOS, route.Spec{
			Access: authz.Administrators, IsAudited: true, Query: "since nodes exclude rscs include-ctrl",
			Response: "application/octet-stream",
			Summary:  "Download a support archive.",
		}),
		route.Act("POST /v1/notifications/receivers/{receiver}/test", s.testReceiver, route.Spec{
			Name: "Monitoring.TestReceiver", Access: authz.Administrators,
			Summary: "Send a test notification.",
		}),
	}
}

func (s *Service) journal(_ context.Context, r *route.Request) ([]v1.JournalEntry, error) {
	return route.Page(r, s.Engine.Journal()), nil
}

func (s *Service) testReceiver(ctx context.Context, r *route.Request, _ *route.NoBody) (v1.Plan, error) {
	if err := monitoring.CheckReceiverName(r.Param("receiver")); err != nil {
		return v1.Plan{}, err
	}
	w := s.World()
	receiver, ok := w.Receivers.Get(r.Param("receiver"))
	if !ok {
		return v1.Plan{}, apicall.NotFound(v1.FailNotFoundRemote, "receiver '"+r.Param("receiver")+"'").
			Fix("See 'notification list'.")
	}
	if r.DryRun {
		return v1.Plan{Messages: []v1.ApiCallRc{apicall.Info(v1.MaskInfo, "A test would be sent.")}}, nil
	}
	if err := s.Sender.Test(ctx, receiver.NotificationReceiver, w); err != nil {
		return v1.Plan{}, apierror.New(v1.FailInvalidRequest, "Receiver '%s' did not accept the test.", receiver.Name).
			Because("%v", err).
			Fix("Fix the cause at the receiver. To correct its URL, password or addresses, delete and create it again.")
	}
	return route.Reply(apicall.Info(v1.Created, "Receiver '"+receiver.Name+"' accepted the test.")), nil
}
