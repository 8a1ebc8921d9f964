package switchover

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkImageSizes reads lines with a size in bytes and a path, and fails if one of these files is larger.
const checkImageSizes = `status=0; while read -r limit file; do
	size=$(stat -c %s -- "$file" 2>/dev/null) && test "$size" -gt "$limit" || continue
	echo "LINSTOR would truncate $file; first grow its volume to $((size / 1024 + 4))KiB with 'holdfast volume-definition set-size'" >&2
	status=1
done; exit $status`

// checkImages returns a function that fails if LINSTOR would truncate an image file on a node. An image is larger
// than its volume needs if it was restored from a pool that rounds sizes up, or cloned without DRBD.
func (s *Switchover) checkImages(w *model.World) nodeFunc {
	return func(ctx context.Context, n node) error {
		limits := imageLimits(w, n.Name)
		if limits == "" {
			return nil
		}
		_, err := s.shell(ctx, n, checkImageSizes, []byte(limits))
		return err
	}
}

// imageLimits returns the input of checkImageSizes for a node. It omits the replicas that have other layers than
// DRBD, because LINSTOR may calculate their overhead differently.
func imageLimits(w *model.World, node string) string {
	isOtherLayer := func(l v1.LayerType) bool { return l != v1.LayerTypeDrbd && l != v1.LayerTypeStorage }
	var lines strings.Builder
	for r := range w.Resources.All {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok || r.Node != node || slices.ContainsFunc(r.Stack, isOtherLayer) {
			continue
		}
		for _, v := range r.Volumes {
			p, ok := w.Pools.Get(node, v.Pool)
			vd, defined := d.Volume(v.Number)
			if !ok || !defined || !adopt.IsFilePool(p) {
				continue
			}
			vd.SizeKiB = adopt.ImageKiB(vd.RequiredKiB())
			file := path.Join(p.Props[model.KeyPoolBacking], fmt.Sprintf("%s_%05d.img", d.Name, v.Number))
			fmt.Fprintln(&lines, adopt.ImageKiB(model.StorageKiB(&vd, r, &v))<<10, file)
		}
	}
	return lines.String()
}
