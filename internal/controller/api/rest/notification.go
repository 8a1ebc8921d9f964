package rest

import (
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

func (s *Server) testReceiver(r *http.Request) (any, error) {
	if err := monitoring.CheckReceiverName(r.PathValue("receiver")); err != nil {
		return nil, err
	}
	w := s.cfg.Engine.World()
	receiver, ok := w.Receivers.Get(r.PathValue("receiver"))
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundRemote, "receiver '"+r.PathValue("receiver")+"'").
			Fix("See 'notification list'.")
	}
	if isDryRun(r) {
		return v1.Plan{Messages: []v1.ApiCallRc{apicall.Info(v1.MaskInfo, "A test would be sent.")}}, nil
	}
	if err := s.cfg.TestReceiver(r.Context(), receiver.NotificationReceiver, w); err != nil {
		return nil, apierror.New(v1.FailInvalidRequest, "Receiver '%s' did not accept the test.", receiver.Name).
			Because("%v", err).
			Fix("Fix the cause at the receiver. To correct its URL, password or addresses, delete and create it again.")
	}
	return []v1.ApiCallRc{{RetCode: v1.Created, Message: "Receiver '" + receiver.Name + "' accepted the test."}}, nil
}
