package gateway

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Restore recreates a deleted target for its resource d, which has been restored from the trash. Clients find the same
// addresses, credentials and volume identities. It fails if another target conflicts with it.
func Restore(tx *model.Tx, deleted *model.Target, d *model.Definition) error {
	name := DisplayName(deleted.Kind, deleted.ID)
	if d.Name != deleted.Definition {
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "The " + name + " is not restored.",
			Cause: "A target requires the resource name '" + deleted.Definition + "'."})
		return nil
	}
	t := *deleted
	t.Deleting, t.ReplacedChecksum, t.Volumes = nil, "", slices.Clone(t.Volumes)
	for i, v := range t.Volumes {
		if !strings.HasPrefix(v.Device, "/dev/drbd/by-res/") {
			t.Volumes[i].Device = "" // the former minor number may belong to another resource now
		}
	}
	if err := checkRestorable(tx.World, &t); err != nil {
		return apierror.New(v1.FailInUse, "Cannot restore the %s from the trash.", name).Because("%v", err).
			Fix("Change or delete what conflicts with it, or restore only its data under another name with --as.")
	}
	tx.PutTarget(&t)
	tx.Note(v1.ApiCallRc{RetCode: v1.MaskInfo, Message: "The " + name + " is restored with its former settings.",
		Details: "'holdfast gateway' shows when it is served."})
	return nil
}

func checkRestorable(w *model.World, t *model.Target) error {
	p := protocolOf(t.Kind)
	for _, address := range t.Addresses {
		if _, err := checkServiceAddress(w, t, "service_ips", address); err != nil {
			return err
		}
	}
	if _, err := w.DecryptTarget(t); err != nil {
		return err
	}
	if probe := *t; t.Kind == model.TargetNFS {
		if err := setNFSServer(w, &probe, cmp.Or(t.Implementation, "kernel")); err != nil {
			return err
		}
	}
	return cmp.Or(p.checkUnused(w, t.ID), checkPortIDs(w, t))
}
