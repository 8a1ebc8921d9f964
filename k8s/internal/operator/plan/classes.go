package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	storagev1 "k8s.io/api/storage/v1"

	api "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// StorageClasses says which classes of the driver can never get a volume. For these the scheduler only
// tells that no node has enough free storage.
func StorageClasses(classes []storagev1.StorageClass, pools []api.StoragePool) error {
	var problems []string
	for _, sc := range classes {
		if sc.Provisioner != handle.Driver {
			continue
		}
		c, err := class.Parse(class.Config{}, sc.Parameters)
		names := c.Filter.StoragePoolList
		named := func(p api.StoragePool) bool {
			return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, p.StoragePoolName) })
		}
		if len(names) > 0 && !slices.ContainsFunc(pools, named) {
			err = fmt.Errorf("parameter storagePool: no node has the pool %s; correct the name, or add the pool to a LinstorSatelliteConfiguration", strings.Join(names, " or "))
		}
		if err != nil {
			problems = append(problems, "storage class "+sc.Name+": "+err.Error())
		}
	}
	if len(problems) == 0 {
		return nil
	}
	slices.Sort(problems)
	return errors.New(strings.Join(problems, "\n"))
}
