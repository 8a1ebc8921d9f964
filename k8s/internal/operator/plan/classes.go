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

// CheckStorageClasses returns an error that lists the driver's classes for which no volume can be created. Without
// this check, the only symptom of most such errors is the Kubernetes scheduler's misleading report that no node
// has enough free storage. checkGroup asks the controller about a class that has passed all other checks.
func CheckStorageClasses(
	classes []storagev1.StorageClass, nodes []api.Node, pools []api.StoragePool, checkGroup func(class.Class) error,
) error {
	var problems []string
	for _, sc := range classes {
		if sc.Provisioner != handle.Driver {
			continue
		}
		if err := checkClass(sc.Parameters, nodes, pools, checkGroup); err != nil {
			problems = append(problems, "storage class "+sc.Name+": "+err.Error())
		}
	}
	if len(problems) == 0 {
		return nil
	}
	slices.Sort(problems)
	return errors.New(strings.Join(problems, "\n"))
}

func checkClass(
	parameters map[string]string, nodes []api.Node, pools []api.StoragePool, checkGroup func(class.Class) error,
) error {
	c, err := class.Parse(class.Config{}, parameters)
	if err != nil {
		return err
	}
	if err := class.CheckFileSystem(parameters[class.FileSystemKey]); err != nil {
		return err
	}
	if names := c.Filter.StoragePoolDisklessList; isPoolMissing(names, pools) {
		return fmt.Errorf("parameter disklessStoragePool: no node has the pool %s; remove the parameter, "+
			"or create the pool with 'linstor storage-pool create diskless'", strings.Join(names, " or "))
	}
	if names := c.Filter.StoragePoolList; isPoolMissing(names, pools) {
		return fmt.Errorf("parameter storagePool: no node has the pool %s; "+
			"correct the name or define the pool in a LinstorSatelliteConfiguration; if it is already defined, "+
			"check the condition Configured of the LinstorSatellites",
			strings.Join(names, " or "))
	}
	if err := checkLayerSupport(c, nodes); err != nil {
		return err
	}
	return checkGroup(c)
}

// isPoolMissing reports whether a class names pools, none of which exists.
func isPoolMissing(names []string, pools []api.StoragePool) bool {
	return len(names) > 0 && !slices.ContainsFunc(pools, func(p api.StoragePool) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, p.StoragePoolName) })
	})
}

// checkLayerSupport returns an error if fewer nodes support the layers of a class than it needs replicas.
// Offline nodes are assumed to support them. A class that names a resource group but no layers is skipped,
// because the group may specify other layers.
func checkLayerSupport(c class.Class, nodes []api.Node) error {
	if !c.HasGeneratedGroup() && c.Filter.LayerStack == nil {
		return nil
	}
	capable, reason := 0, "add nodes, or lower autoPlace"
	for _, n := range nodes {
		missing := slices.IndexFunc(c.Layers, func(l api.LayerType) bool {
			return !slices.Contains(n.ResourceLayers, l)
		})
		if missing < 0 || n.ConnectionStatus != "ONLINE" {
			capable++
			continue
		}
		layer := string(c.Layers[missing])
		reason = fmt.Sprintf("node %s does not support %s (%s); install it, or change layerList",
			n.Name, layer, strings.Join(n.UnsupportedLayers[layer], ", "))
	}
	if want := c.NewGroup().SelectFilter.PlaceCount; want != nil && capable < int(*want) {
		return fmt.Errorf("it needs %d replicas, but only %d nodes support its layers: %s", *want, capable, reason)
	}
	return nil
}

// CheckDRBDSupport returns an error if an online node cannot use replicated volumes.
func CheckDRBDSupport(n api.Node) error {
	if slices.Contains(n.ResourceLayers, api.LayerTypeDrbd) {
		return nil
	}
	return fmt.Errorf("node %s can neither store nor mount replicated volumes (%s); "+
		"install DRBD 9 on it and delete its satellite's pod, "+
		"or set LB_HOW=compile for the container drbd-module-loader",
		n.Name, strings.Join(n.UnsupportedLayers[string(api.LayerTypeDrbd)], ", "))
}
