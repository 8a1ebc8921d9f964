package gatewayconf

import (
	"fmt"
	"maps"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// attachmentKey returns the resource definition property that deploys the target's external file to its
// nodes.
func attachmentKey(t *model.Target) string { return "files" + Path(t) }

// ExternalTarget is a target that LINSTOR Gateway stores as an external file.
type ExternalTarget struct {
	*model.Target
	// Err is why the target cannot be adopted; nil if it can.
	Err error
}

// ExternalTargets returns the targets in the cluster's external files, including targets whose file is invalid.
func ExternalTargets(w *model.World) (out []ExternalTarget) {
	for f := range w.Files.All {
		t, err := Read(f.Path, f.Content)
		if t == nil {
			continue
		}
		t.UUID = f.UUID
		d, ok := w.Definitions.Get(t.Definition)
		if !ok {
			err = fmt.Errorf("resource definition %s of %s does not exist", t.Definition, f.Path)
		}
		t.Stopped = !ok || !strings.EqualFold(d.Props[attachmentKey(t)], "true")
		out = append(out, ExternalTarget{t, err})
	}
	return out
}

// Adopt replaces an external file with the target that was read from it.
func Adopt(tx *model.Tx, t *model.Target) {
	tx.DeleteFile(Path(t))
	setAttachment(tx, t, false, SetSuspendIOPolicy)
	tx.PutTarget(t)
}

// Revert replaces a target with an external file, which returns the target to LINSTOR Gateway. The nodes
// already have exactly this content, so nothing is restarted. The file has the password in clear text.
func Revert(tx *model.Tx, t *model.Target) error {
	if len(t.Networks) > 0 {
		return apierror.New(v1.FailInvalidRequest, "Cannot return target '%s' to LINSTOR Gateway.", t.ID).
			Because("LINSTOR Gateway cannot restrict the networks of NVMe clients").
			Fix("Restrict port %d with a firewall, and run: holdfast gateway nvme modify %s --allowed-ips ''",
				nvmePort, t.ID)
	}
	d, ok := tx.Definitions.Get(t.Definition)
	t, err := tx.DecryptTarget(t)
	if !ok || err != nil {
		return err
	}
	tx.PutFile(&model.ExternalFile{Path: Path(t), UUID: t.UUID, Content: []byte(FileContent(t, d, ReadyVolumes(t, d)))})
	setAttachment(tx, t, t.ShouldRun(), setIOErrorPolicy)
	tx.DeleteTarget(t.Kind, t.ID)
	return nil
}

// ReadyVolumes returns the numbers of the volumes that can be served.
func ReadyVolumes(t *model.Target, d *model.Definition) (numbers []int) {
	for _, v := range t.Volumes {
		if vd, ok := d.Volume(v.Number); ok && vd.Deleting == nil && v.Ready {
			numbers = append(numbers, v.Number)
		}
	}
	return numbers
}

// SetSuspendIOPolicy sets the properties with which a node that loses its quorum or its data suspends I/O.
// The satellite then disconnects the clients before it fails the I/O, so that they see no error.
func SetSuspendIOPolicy(props map[string]string) { setIOPolicy(props, "suspend-io") }

// setIOErrorPolicy sets the properties that drbd-reactor needs: it cannot stop services whose I/O is
// suspended.
func setIOErrorPolicy(props map[string]string) { setIOPolicy(props, "io-error") }

// SuspendsIO reports whether the properties of SetSuspendIOPolicy are in effect for a definition.
func SuspendsIO(w *model.World, d *model.Definition) bool {
	quorum, _ := w.Prop(d, keyNoQuorum)
	data, _ := w.Prop(d, keyNoData)
	// DRBD's defaults are suspend-io without quorum, and io-error without data.
	return quorum != "io-error" && data == "suspend-io"
}

const (
	keyNoQuorum = "DrbdOptions/Resource/on-no-quorum"
	keyNoData   = "DrbdOptions/Resource/on-no-data-accessible"
)

func setIOPolicy(props map[string]string, policy string) {
	props[keyNoQuorum], props[keyNoData] = policy, policy
}

// setAttachment attaches the target's external file to its resource definition or detaches it, and applies ioPolicy to
// the properties of the definition.
func setAttachment(tx *model.Tx, t *model.Target, attached bool, ioPolicy func(props map[string]string)) {
	d, ok := tx.Definitions.Get(t.Definition)
	if !ok {
		return
	}
	next := *d
	next.Props = map[string]string{}
	maps.Copy(next.Props, d.Props)
	ioPolicy(next.Props)
	delete(next.Props, attachmentKey(t))
	if attached {
		next.Props[attachmentKey(t)] = "True"
	}
	tx.PutDefinition(&next)
}
