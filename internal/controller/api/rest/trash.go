package rest

import (
	"context"
	"net/http"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/trash"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// trashInTheWay returns the entries of the trash without which a request would not have failed with cause.
func (s *Server) trashInTheWay(
	r *http.Request, rt routes.Route, req routes.Request, cause error,
) (entries []*model.TrashEntry) {
	// A request for an entry must not displace other entries, which would also make an ambiguous name unique.
	if cause == nil || req.Param("entry") != "" || s.cfg.Engine.World().Trash.Len() == 0 {
		return nil
	}
	change := func(tx *model.Tx) error {
		attempt := req
		attempt.Placements = nil
		if _, err := rt.Write(tx, &attempt); err != nil {
			return err
		}
		return authorizeChange(r, tx)
	}
	_, err := s.cfg.Engine.Preview(actor(r), func(tx *model.Tx) error {
		switch pool := req.Param("storagepool"); {
		case pool == "" || rt.Method == http.MethodPost:
			entries = trash.InTheWay(tx, change)
		case rt.Method == http.MethodDelete:
			entries = trash.In(tx.World, model.Location{Node: req.Param("node"), Pool: pool})
			trash.AssumePurged(tx, entries)
			return change(tx)
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return entries
}

// purge purges entries of the trash for a request, and waits until their space is free.
func (s *Server) purge(ctx context.Context, r *http.Request, entries []*model.TrashEntry) error {
	_, err := s.cfg.Engine.Do(ctx, actor(r), func(tx *model.Tx) error {
		for _, e := range entries {
			trash.Purge(tx, e, "a request needed its space")
		}
		return nil
	})
	if err != nil {
		return err
	}
	// After a timeout, the request fails again with its own error.
	_ = s.cfg.Engine.Await(ctx, func(w *model.World) bool {
		return !slices.ContainsFunc(entries, func(e *model.TrashEntry) bool { return trash.IsBeingPurged(w, e) })
	})
	return nil
}

func purgeNotices(entries []*model.TrashEntry) (out []v1.ApiCallRc) {
	for _, e := range entries {
		var nodes []string
		for _, k := range e.Disks {
			nodes = append(nodes, k.Node)
		}
		out = append(out, v1.ApiCallRc{RetCode: v1.MaskInfo, Message: "Resource '" + e.Definition.Name +
			"' purged from the trash on " + describe.NodeNames(nodes) + " to free its space.",
			ObjRefs: map[string]string{v1.RefPlanDetail: "purge"}})
	}
	return out
}

// withPurgeNotices adds to the error of a request what was purged for it in vain.
func withPurgeNotices(err error, entries []*model.TrashEntry) error {
	if f, ok := apierror.As(err); ok {
		for _, rc := range purgeNotices(entries) {
			f.Details = strings.TrimSpace(f.Details + "\n" + rc.Message)
		}
	}
	return err
}
