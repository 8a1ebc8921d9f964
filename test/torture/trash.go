package torture

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

var errNotInTrash = errors.New("it is not in the trash")

// undelete deletes a resource, and restores it from the trash under another name. Only a full pool may prevent that.
func (w *worker) undelete(ctx context.Context, res *resource) error {
	w.resources = slices.DeleteFunc(w.resources, func(r *resource) bool { return r == res })
	if err := w.retire(ctx, res); err != nil {
		return err
	}
	start, deleted := time.Now(), res.name
	if err := w.checkProtection(ctx, deleted); err != nil {
		return err
	}
	if err := w.moveToTrash(ctx, deleted); err != nil {
		return err
	}
	res.name = w.newName("r")
	return w.do(ctx, "undelete", deleted, func(request requester) error {
		refused := request(func(ctx context.Context, wait client.Option) error {
			return errorOf(w.API.Trash.Restore(ctx, deleted, v1.TrashRestore{ResourceName: res.name}, wait))
		})
		if err := w.findInTrash(ctx, deleted); !errors.Is(err, errNotInTrash) {
			return cmp.Or(refused, err, errStillExists)
		}
		switch err := errorOf(w.API.ResourceDefinitions.Get(ctx, res.name)); {
		case err == nil:
			return w.keepRestored(ctx, res, start)
		case !client.IsNotFound(err):
			return err
		case w.faults.hadFullPoolSince(start):
			return errNotApplicable
		}
		return newViolation("it is neither in the trash nor restored")
	})
}

func (w *worker) keepRestored(ctx context.Context, res *resource, deleted time.Time) error {
	// A full pool purges only its own disk, which may be the one of two unrelated disks that was written to.
	if res.home != "" && w.faults.hadFullPoolSince(deleted) {
		disks, err := w.API.Resources.View(ctx, client.Filter("resources", res.name))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(disks, func(r v1.ResourceWithVolumes) bool { return r.NodeName == res.home }) {
			return cmp.Or(w.remove(ctx, res.name), errNotApplicable)
		}
		res.disks = len(disks)
	}
	if err := w.complete(ctx, res); err != nil {
		return err
	}
	err := w.verify(ctx, res, exactly(res.data))
	if err == nil {
		w.resources = append(w.resources, res)
	}
	return err
}

// checkProtection tries to delete a resource while it is protected, and leaves it unprotected.
func (w *worker) checkProtection(ctx context.Context, name string) error {
	return w.do(ctx, "protect", name, func(request requester) error {
		return request(func(ctx context.Context, wait client.Option) error {
			protect := func(value string) error {
				props := map[string]string{"Holdfast/DeleteProtection": value}
				change := v1.ResourceDefinitionModify{OverrideProps: props}
				return errorOf(w.API.ResourceDefinitions.Modify(ctx, name, change, wait))
			}
			if err := protect("true"); err != nil {
				return err
			}
			switch err := errorOf(w.API.ResourceDefinitions.Delete(ctx, name, wait)); {
			case err == nil:
				return newViolation("it was deleted although it is protected")
			case !strings.Contains(err.Error(), "is protected"):
				return err
			}
			return protect("false")
		})
	})
}

// purge removes a deleted resource from the trash, if it is there.
func (w *worker) purge(ctx context.Context, name string) error {
	return w.do(ctx, "purge", name, func(request requester) error {
		return request(func(ctx context.Context, wait client.Option) error {
			if err := errorOf(w.API.Trash.Purge(ctx, name, wait)); !client.IsNotFound(err) {
				return err
			}
			return nil
		})
	})
}

func (w *worker) findInTrash(ctx context.Context, name string) error {
	all, err := w.API.Trash.List(ctx)
	if err == nil && !slices.ContainsFunc(all, func(e v1.TrashEntry) bool { return e.ResourceName == name }) {
		return errNotInTrash
	}
	return err
}
