package torture

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// The resource groups of the tenant. The second one protects its resources.
const (
	tenantGroup    = "tenant"
	protectedGroup = "protected"
)

const tenantRequests = 200

// runTenant lets a restricted token send random requests about its own resources, about those of the workers, and
// with the names of their deleted resources. Its protected resource must survive. The next checkpoint verifies the
// workers' data, and the final verification their snapshots and backups.
func (r *run) runTenant(ctx context.Context) error {
	w := r.workers[0]
	protected, err := w.createSmall(ctx)
	if err != nil {
		return err
	}
	api, err := r.createTenant(ctx, protected)
	if err != nil {
		return fmt.Errorf("create the tenant: %s", detailedMessage(err))
	}
	defer api.Close()
	var others []string
	for _, res := range r.allResources() {
		others = append(others, res.name)
	}
	own := []string{"tenant1"}
	for _, other := range r.workers {
		for _, b := range other.backups {
			name, _, _ := strings.Cut(b.id, "_")
			if len(own) < 3 && !slices.Contains(others, name) {
				own = append(own, name)
			}
		}
	}
	for range tenantRequests {
		name := pick(w.random, pick(w.random, [][]string{own, own, others, {protected.name}}))
		kind, err := w.sendAsTenant(ctx, api, name, pick(w.random, own))
		r.logf("tenant: %s %s: %v", kind, name, err)
		r.count(fmt.Sprintf("tenant: requests (accepted=%t)", err == nil), 1)
	}
	if _, err := r.API.ResourceDefinitions.Get(ctx, protected.name); client.IsNotFound(err) {
		return newViolation("the tenant has deleted its protected resource")
	}
	if err := w.complete(ctx, protected); err != nil {
		return err
	}
	if err := r.verify(ctx, protected, exactly(protected.data)); err != nil {
		return err
	}
	return r.removeTenant(ctx, append(own, protected.name))
}

func (r *run) createTenant(ctx context.Context, protected *resource) (*client.Client, error) {
	template, err := r.API.ResourceGroups.Get(ctx, groupName(protected.disks))
	if err != nil {
		return nil, err
	}
	for name, props := range map[string]map[string]string{
		tenantGroup:    {"Quota/Volumes": "3"},
		protectedGroup: {"Holdfast/DeleteProtection": "true"},
	} {
		group := v1.ResourceGroup{Name: name, SelectFilter: template.SelectFilter, Props: props}
		if _, err := r.API.ResourceGroups.Create(ctx, group); err != nil {
			return nil, err
		}
	}
	move := v1.ResourceDefinitionModify{ResourceGroup: protectedGroup}
	if _, err := r.API.ResourceDefinitions.Modify(ctx, protected.name, move); err != nil {
		return nil, err
	}
	reply, err := r.API.Controller.CreateToken(ctx, v1.CreateAuthToken{Description: "tenant", Role: "operator",
		ResourceGroups: []string{tenantGroup, protectedGroup}})
	if err != nil {
		return nil, err
	}
	return r.Connect(reply.Ref("token"))
}

// sendAsTenant sends a random request about a resource. own is a name that the tenant may create.
func (w *worker) sendAsTenant(ctx context.Context, api *client.Client, name, own string) (kind string, err error) {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	node, snap := pick(w.random, w.Nodes), "snap"
	for _, res := range w.allResources() {
		if res.name == name && len(res.snapshots) > 0 {
			snap = res.snapshots[0].name
		}
	}
	modify := func(m v1.ResourceDefinitionModify) error {
		return errorOf(api.ResourceDefinitions.Modify(ctx, name, m))
	}
	requests := map[string]func() error{
		"spawn": func() error {
			spawn := v1.ResourceGroupSpawn{ResourceDefinitionName: name, VolumeSizes: []int64{4096}}
			return errorOf(api.ResourceGroups.Spawn(ctx, tenantGroup, spawn))
		},
		"clone": func() error {
			clone := v1.ResourceDefinitionCloneRequest{Name: own, ResourceGroup: tenantGroup}
			return errorOf(api.ResourceDefinitions.Clone(ctx, name, clone))
		},
		"unprotect": func() error {
			props := map[string]string{"Holdfast/DeleteProtection": "false"}
			return modify(v1.ResourceDefinitionModify{OverrideProps: props})
		},
		"regroup":         func() error { return modify(v1.ResourceDefinitionModify{ResourceGroup: tenantGroup}) },
		"delete":          func() error { return errorOf(api.ResourceDefinitions.Delete(ctx, name)) },
		"truncate":        func() error { return errorOf(api.ResourceDefinitions.Truncate(ctx, name)) },
		"delete volume":   func() error { return errorOf(api.VolumeDefinitions.Delete(ctx, name, 0)) },
		"delete replica":  func() error { return errorOf(api.Resources.Delete(ctx, name, node)) },
		"snapshot":        func() error { return errorOf(api.Snapshots.Create(ctx, name, v1.Snapshot{Name: snap})) },
		"delete snapshot": func() error { return errorOf(api.Snapshots.Delete(ctx, name, snap)) },
		"roll back": func() error {
			return errorOf(api.Snapshots.Rollback(ctx, name, snap, v1.SnapshotRollback{}))
		},
		"delete backups": func() error {
			return errorOf(api.Backups.Delete(ctx, Remote, client.Query("resource_name", name)))
		},
	}
	kind = pick(w.random, slices.Sorted(maps.Keys(requests)))
	return kind, requests[kind]()
}

// removeTenant deletes the tenant's resources with their snapshots and trash entries.
func (r *run) removeTenant(ctx context.Context, names []string) error {
	unprotect := v1.ResourceGroupModify{DeleteProps: []string{"Holdfast/DeleteProtection"}}
	if _, err := r.API.ResourceGroups.Modify(ctx, protectedGroup, unprotect); err != nil {
		return err
	}
	return r.await(ctx, "the removal of the tenant", func(ctx context.Context) (errs error) {
		for _, name := range names {
			if _, err := r.API.Snapshots.Delete(ctx, name, "snap"); !client.IsNotFound(err) {
				errs = errors.Join(errs, err)
			}
			errs = errors.Join(errs, errorOf(r.API.ResourceDefinitions.Delete(ctx, name)))
		}
		entries, err := r.API.Trash.List(ctx)
		for _, e := range entries {
			if slices.Contains(names, e.ResourceName) {
				errs = errors.Join(errs, errorOf(r.API.Trash.Purge(ctx, e.ID)))
			}
		}
		return errors.Join(errs, err)
	})
}
