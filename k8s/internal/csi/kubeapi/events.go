package kubeapi

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

const snapshotAPI = "snapshot.storage.k8s.io/v1"

func (c *Client) snapshotClassRequest() *rest.Request {
	return c.rest.Get().AbsPath("/apis/" + snapshotAPI).Resource("volumesnapshotclasses")
}

// WarnOnSnapshotClass records a warning event for a volume snapshot class, unless it has an event with this message.
func (c *Client) WarnOnSnapshotClass(ctx context.Context, name, reason, message string) error {
	var class struct{ Metadata metadata }
	if err := fetch(ctx, c.snapshotClassRequest().Name(name), &class); err != nil {
		return err
	}
	uid, now := class.Metadata.UID, time.Now().UTC().Format(time.RFC3339)
	event, err := json.Marshal(map[string]any{
		"metadata": map[string]string{"name": fmt.Sprintf("%s.%.8x", uid, sha256.Sum256([]byte(message)))},
		"involvedObject": map[string]string{
			"apiVersion": snapshotAPI, "kind": "VolumeSnapshotClass", "name": name, "uid": uid},
		"type": "Warning", "reason": reason, "message": message,
		"source": map[string]string{"component": handle.Driver}, "firstTimestamp": now, "lastTimestamp": now,
	})
	if err == nil {
		_, err = c.rest.Post().AbsPath("/api/v1/namespaces/default/events").
			SetHeader("Content-Type", "application/json").Body(event).DoRaw(ctx)
	}
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("cannot record an event for volume snapshot class %s: %w", name, err)
	}
	return nil
}
