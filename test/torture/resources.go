package torture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// create creates a resource with one or two volumes, checks that it is blank, and fills it.
func (w *worker) create(ctx context.Context) error {
	numbers := pick(w.random, [][]int32{{0}, {0}, {0, 1}, {1, 2}})
	blank := content{}.grown([]int{4 * blocksPerMiB, 2 * blocksPerMiB}[:len(numbers)])
	template := resource{disks: pick(w.random, w.diskCounts()), numbers: numbers}
	res, err := w.derive(ctx, "create", "", template, exactly(blank), w.spawn)
	if err != nil {
		return err
	}
	if !w.Replicated {
		if err := w.chooseHome(ctx, res); err != nil {
			return err
		}
	}
	w.resources = append(w.resources, res)
	for volume, blocks := range res.data.sizes() {
		// The last quarter remains a hole.
		fill := write{volume, 0, blocks * 3 / 4, w.newWrite(res, 1).stamp}
		if err := w.write(ctx, res, fill, false, w.random.Int()); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) spawn(ctx context.Context, res *resource, wait client.Option) error {
	var sizes []int64
	for _, blocks := range res.data.sizes() {
		sizes = append(sizes, kib(blocks))
	}
	if res.numbers[0] == 0 {
		spawn := v1.ResourceGroupSpawn{ResourceDefinitionName: res.name, VolumeSizes: sizes}
		return errorOf(w.API.ResourceGroups.Spawn(ctx, groupName(res.disks), spawn, wait))
	}
	if err := w.define(ctx, res); err != nil {
		return err
	}
	for i, number := range res.numbers {
		volume := v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{
			VolumeNumber: &number,
			SizeKiB:      sizes[i],
		}}
		if _, err := w.API.VolumeDefinitions.Create(ctx, res.name, volume); err != nil {
			return err
		}
	}
	return errorOf(w.API.Resources.Autoplace(ctx, res.name, v1.AutoPlaceRequest{}, wait))
}

func (w *worker) define(ctx context.Context, res *resource) error {
	definition := &v1.ResourceDefinition{Name: res.name, ResourceGroupName: groupName(res.disks)}
	return errorOf(w.API.ResourceDefinitions.Create(ctx, v1.ResourceDefinitionCreate{ResourceDefinition: definition}))
}

// chooseHome selects the disk of an unreplicated resource that is written to.
func (w *worker) chooseHome(ctx context.Context, res *resource) error {
	return w.await(ctx, "the disks of "+res.name, func(ctx context.Context) error {
		devices, err := w.devices(ctx, res, true)
		if err == nil {
			res.home = pick(w.random, devices).node
		}
		return err
	})
}

// derive runs an operation that creates a resource, and verifies its content. What a failed attempt
// has created is deleted. The resource is nil if the operation is not applicable.
func (w *worker) derive(ctx context.Context, kind, source string, template resource, want *expectation,
	create func(context.Context, *resource, client.Option) error) (*resource, error) {
	var created *resource
	err := w.do(ctx, kind, source, func(request requester) error {
		res := &resource{
			name:    w.newName("r"),
			disks:   template.disks,
			numbers: template.numbers,
			home:    template.home,
			data:    want.candidates[0],
		}
		err := request(func(ctx context.Context, wait client.Option) error { return create(ctx, res, wait) })
		if err == nil {
			w.logf("worker %d: %s %s is %s", w.id, kind, source, res.name)
			err = w.verify(ctx, res, want)
		}
		if err == nil {
			created = res
		}
		if err == nil || isViolation(err) {
			return err
		}
		return cmp.Or(w.remove(ctx, res.name), err)
	})
	return created, err
}

// adopt keeps a derived resource in place of its source, or deletes it.
func (w *worker) adopt(ctx context.Context, source, derived *resource) error {
	if derived == nil {
		return nil
	}
	// Using a derived resource must not change its source, nor the other way around.
	if err := w.overwrite(ctx, derived); err != nil {
		return err
	}
	if err := w.verify(ctx, source, exactly(source.data)); err != nil {
		return err
	}
	if w.random.IntN(3) > 0 {
		return w.destroy(ctx, derived)
	}
	w.resources = append(w.resources, derived)
	if err := w.complete(ctx, derived); err != nil {
		return err
	}
	return w.replace(ctx, source)
}

// complete adds the replicas that a resource is missing because its snapshot was not on enough nodes.
func (w *worker) complete(ctx context.Context, res *resource) error {
	if !w.Replicated {
		return nil
	}
	return w.do(ctx, "autoplace", res.name, func(request requester) error {
		err := request(func(ctx context.Context, wait client.Option) error {
			return errorOf(w.API.Resources.Autoplace(ctx, res.name, v1.AutoPlaceRequest{}, wait))
		})
		if err != nil {
			return err
		}
		return w.verify(ctx, res, exactly(res.data))
	})
}

// replace deletes a resource; the worker's next step creates another one.
func (w *worker) replace(ctx context.Context, res *resource) error {
	w.resources = slices.DeleteFunc(w.resources, func(r *resource) bool { return r == res })
	return w.destroy(ctx, res)
}

// destroy verifies a resource and its snapshots for the last time, and deletes them.
func (w *worker) destroy(ctx context.Context, res *resource) error {
	if err := w.retire(ctx, res); err != nil {
		return err
	}
	return w.remove(ctx, res.name)
}

// retire verifies a resource and its snapshots, and deletes the snapshots.
func (w *worker) retire(ctx context.Context, res *resource) error {
	for len(res.snapshots) > 0 {
		if err := w.dropSnapshot(ctx, res, res.snapshots[0]); err != nil {
			return err
		}
	}
	return w.verify(ctx, res, exactly(res.data))
}

// remove deletes a resource definition if it exists, and purges it from the trash.
func (w *worker) remove(ctx context.Context, name string) error {
	if err := w.moveToTrash(ctx, name); err != nil {
		return err
	}
	return w.purge(ctx, name)
}

// moveToTrash deletes a resource definition if it exists, and waits until it is gone.
func (w *worker) moveToTrash(ctx context.Context, name string) error {
	return w.do(ctx, "delete", name, func(request requester) error {
		err := request(func(ctx context.Context, wait client.Option) error {
			return errorOf(w.API.ResourceDefinitions.Delete(ctx, name, wait))
		})
		if err != nil {
			return err
		}
		return w.await(ctx, "the deletion of "+name, func(ctx context.Context) error {
			return expectNotFound(errorOf(w.API.ResourceDefinitions.Get(ctx, name)))
		})
	})
}

var errStillExists = errors.New("it still exists")

// expectNotFound converts the result of reading an object to nil if the object does not exist, and to an
// error otherwise.
func expectNotFound(err error) error {
	if client.IsNotFound(err) {
		return nil
	}
	return cmp.Or(err, errStillExists)
}

func (w *worker) resize(ctx context.Context, res *resource) error {
	return w.grow(ctx, "resize", res, func(ctx context.Context, volume int, sizes []int, wait client.Option) error {
		change := v1.VolumeDefinitionModify{SizeKiB: new(kib(sizes[volume]))}
		return errorOf(w.API.VolumeDefinitions.Modify(ctx, res.name, res.numbers[volume], change, wait))
	})
}

// apply grows a volume by applying a cluster file.
func (w *worker) apply(ctx context.Context, res *resource) error {
	return w.grow(ctx, "apply", res, func(ctx context.Context, _ int, sizes []int, _ client.Option) error {
		file := fmt.Sprintf("resources:\n- name: %s\n  volumes:\n", res.name)
		for i, blocks := range sizes {
			file += fmt.Sprintf("  - {volume_number: %d, size: %dK}\n", res.numbers[i], kib(blocks))
		}
		return w.CLI(ctx, file, "apply", "-f", "-")
	})
}

func (w *worker) grow(ctx context.Context, kind string, res *resource,
	resize func(ctx context.Context, volume int, sizes []int, wait client.Option) error) error {
	volume, sizes := w.random.IntN(len(res.data)), res.data.sizes()
	sizes[volume] += (1 + w.random.IntN(4)) * blocksPerMiB
	if sizes[volume] > maxBlocks {
		return nil
	}
	return w.do(ctx, kind, res.name, func(request requester) error {
		err := request(func(ctx context.Context, wait client.Option) error { return resize(ctx, volume, sizes, wait) })
		if err != nil {
			return err
		}
		res.data = res.data.grown(sizes)
		return w.verify(ctx, res, exactly(res.data))
	})
}
