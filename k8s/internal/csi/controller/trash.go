package controller

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
)

// propKeptForTrash marks a generated resource group that only entries of the trash may still need.
const propKeptForTrash = "Aux/csi-kept-for-trash"

// recordVolume stores the persistent volume in the resource definition, which takes it to the trash. A failure must
// not keep the volume from being deleted; its data can still be restored without the record.
func (s *Server) recordVolume(ctx context.Context, id string) {
	if s.cfg.Kube == nil || isConsistencyGroup(id) {
		return
	}
	pv, err := s.cfg.Kube.DeletedVolume(ctx, id)
	if pv != nil {
		text, _ := json.Marshal(pv) // it has only strings
		_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, id, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{record.PropVolume: string(text), propClaim: pv.Spec.ClaimRef.Name,
				propClaimNamespace: pv.Spec.ClaimRef.Namespace}})
	}
	if err != nil {
		s.cfg.Log.Warn("failed to record the persistent volume for the trash", "volume", id, "error", err)
	}
}

// keepGroupForTrash reports whether a resource group must remain, because a restored volume would inherit its
// placement and its options.
func (s *Server) keepGroupForTrash(ctx context.Context, name string) bool {
	entries, err := s.cfg.Client.Trash.List(ctx)
	isInGroup := func(e v1.TrashEntry) bool { return strings.EqualFold(e.ResourceGroup, name) }
	if err == nil && !slices.ContainsFunc(entries, isInGroup) {
		return false
	}
	g, err := s.cfg.Client.ResourceGroups.Get(ctx, name)
	if err == nil && g.Props[propKeptForTrash] == "" {
		_, err = s.cfg.Client.ResourceGroups.Modify(ctx, name,
			v1.ResourceGroupModify{OverrideProps: map[string]string{propKeptForTrash: "true"}})
	}
	if err != nil {
		s.cfg.Log.Warn("failed to mark a resource group for cleanup", "group", name, "error", err)
	}
	return true
}

// cleanUpGroups deletes the resource groups that were kept for the trash, once nothing needs them.
func (s *Server) cleanUpGroups(ctx context.Context, definitions []v1.ResourceDefinition) error {
	groups, err := s.cfg.Client.ResourceGroups.List(ctx)
	if err != nil {
		return rpcError(err, "cannot list the resource groups")
	}
	for _, g := range groups {
		isMember := func(rd v1.ResourceDefinition) bool { return strings.EqualFold(rd.ResourceGroupName, g.Name) }
		if g.Props[propKeptForTrash] != "" && !slices.ContainsFunc(definitions, isMember) {
			s.deleteGroupIfUnused(ctx, g.Name)
		}
	}
	return nil
}
