package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	api "github.com/holdfast-storage/holdfast/api/v1"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// defaultReattachTimeout is how long an evacuation waits by default for pods to move their volumes to other
// nodes.
const defaultReattachTimeout = 5 * time.Minute

// EvacuationBlocker describes the volumes that an evacuation is still waiting for, or returns "" if it can
// start. Pods move first, because a replica is best created on the new node of its pod. elapsed is the time
// since the removal of the node was requested, and replicas holds all replicas of the node's volumes.
//
// The evacuation waits for unused volumes only if the strategy says so, because most of them will not get a
// pod.
func EvacuationBlocker(
	replicas []api.ResourceWithVolumes, node string, s *v1.EvacuationStrategy, elapsed time.Duration,
) string {
	attachedTimeout, unattachedTimeout := defaultReattachTimeout, time.Duration(0)
	if s != nil && s.AttachedVolumeReattachTimeout != nil {
		attachedTimeout = s.AttachedVolumeReattachTimeout.Duration
	}
	if s != nil && s.UnattachedVolumeAttachTimeout != nil {
		unattachedTimeout = s.UnattachedVolumeAttachTimeout.Duration
	}
	users := map[string]string{} // node that uses each volume, or ""
	for _, r := range replicas {
		if r.State != nil && r.State.InUse != nil && *r.State.InUse {
			users[r.Name] = r.NodeName
		} else if _, known := users[r.Name]; !known {
			users[r.Name] = ""
		}
	}
	var attached, unattached []string
	for name, user := range users {
		switch {
		case strings.EqualFold(user, node):
			attached = append(attached, name)
		case user == "":
			unattached = append(unattached, name)
		}
	}
	slices.Sort(attached)
	slices.Sort(unattached)
	switch {
	case len(attached) > 0 && elapsed < attachedTimeout:
		return fmt.Sprintf("pods on the node still use %d volumes, such as %s; its replicas are moved once the pods "+
			"have left, or in %s", len(attached), attached[0], (attachedTimeout - elapsed).Round(time.Second))
	case len(unattached) > 0 && elapsed < unattachedTimeout:
		return fmt.Sprintf("%d volumes are not in use yet, such as %s; replicas are moved once they are in use, "+
			"or in %s", len(unattached), unattached[0], (unattachedTimeout - elapsed).Round(time.Second))
	}
	return ""
}
