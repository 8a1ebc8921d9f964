package settings

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Limits on one store and on all stores together. The overheads approximate the memory of a store and of an
// entry, and thereby limit their numbers.
const (
	maxStoreBytes      = 8 << 20
	maxTotalBytes      = 64 << 20
	storeOverheadBytes = 1024
	entryOverheadBytes = 64
)

func storeRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/key-value-store", listStores, route.Spec{
			Name: "KeyValue.List", Access: authz.Operators,
			Summary: "List key-value stores.",
		}),
		route.Read("GET /v1/key-value-store/{instance}", getStore, route.Spec{
			Access:  authz.Operators,
			Summary: "Get a key-value store, as a list with one element.",
		}),
		route.Write("PUT /v1/key-value-store/{instance}", modifyStore, route.Spec{
			Access: authz.Operators, Mask: v1.MaskControllerConfig | v1.MaskModify, MaxBodyBytes: maxStoreBytes,
			NoWait:  true,
			Summary: "Set and delete keys.",
		}),
		route.Command("DELETE /v1/key-value-store/{instance}", removeStore, route.Spec{
			Name: "KeyValue.Delete", Access: authz.Operators, Mask: v1.MaskControllerConfig | v1.MaskDelete,
			NoWait:  true,
			Summary: "Delete a key-value store.",
		}),
	}
}

func storeName(n string) string { return "key-value store '" + n + "'" }

func listStores(w *model.World, _ *route.Request) ([]v1.KeyValueStore, error) {
	out := []v1.KeyValueStore{}
	for k := range w.KeyValueStores.All {
		out = append(out, v1.KeyValueStore{Name: k.Name, Props: k.Props})
	}
	return out, nil
}

// getStore returns a list with a single store, as the API specifies.
func getStore(w *model.World, r *route.Request) ([]v1.KeyValueStore, error) {
	n := r.Param("instance")
	k, ok := w.KeyValueStores.Get(n)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundKVS, storeName(n), "KVS", n)
	}
	return []v1.KeyValueStore{{Name: k.Name, Props: k.Props}}, nil
}

func modifyStore(tx *model.Tx, r *route.Request, in *v1.KeyValueStoreModify) ([]v1.ApiCallRc, error) {
	n := r.Param("instance")
	if f := name.CheckKeyValueStore(n); f != nil {
		return nil, f
	}
	next := &model.KeyValueStore{Name: n}
	var current map[string]string
	if old, ok := tx.KeyValueStores.Get(n); ok {
		next.Name, current = old.Name, old.Props
	}
	var f *apierror.Error
	if next.Props, f = applyChanges(current, in); f != nil {
		return nil, f
	}
	if err := checkSize(tx.World, current, next); err != nil {
		return nil, err
	}
	if len(next.Props) == 0 {
		tx.DeleteKeyValueStore(n)
	} else {
		tx.PutKeyValueStore(next)
	}
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Message: "Successfully updated " + storeName(next.Name) + ".",
		ObjRefs: map[string]string{"KVS": next.Name},
	}}, nil
}

// checkSize rejects a store that grows beyond a limit. A store that is already too large may shrink.
func checkSize(w *model.World, current map[string]string, next *model.KeyValueStore) error {
	before, after := sizeOf(current), sizeOf(next.Props)
	if after <= before {
		return nil
	}
	total := after - before
	for k := range w.KeyValueStores.All {
		total += sizeOf(k.Props)
	}
	if after <= maxStoreBytes && total <= maxTotalBytes {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "The %s is full.", storeName(next.Name)).
		Because("it would have %d of at most %d bytes, and all stores together %d of at most %d bytes",
			after, maxStoreBytes, total, maxTotalBytes).
		Fix("Delete entries that are not needed.").Ref("KVS", next.Name)
}

func sizeOf(entries map[string]string) int {
	if len(entries) == 0 {
		return 0
	}
	n := storeOverheadBytes
	for k, v := range entries {
		n += len(k) + len(v) + entryOverheadBytes
	}
	return n
}

// applyChanges returns the entries after a modification. Keys are normalized like property keys, without
// leading or trailing slashes, because the Python library writes '/a/b' and reads 'a/b'.
func applyChanges(current map[string]string, in *v1.KeyValueStoreModify) (map[string]string, *apierror.Error) {
	next := make(map[string]string, len(current)+len(in.OverrideProps))
	for k, v := range current {
		if key, f := prop.NormalizeKey(k); f == nil {
			k = key
		}
		next[k] = v
	}
	for _, k := range in.DeleteProps {
		if key, f := prop.NormalizeKey(k); f == nil {
			delete(next, key)
		}
	}
	for _, ns := range in.DeleteNamespaces {
		namespace, f := prop.NormalizeKey(ns)
		if f != nil {
			return nil, f
		}
		maps.DeleteFunc(next, func(k, _ string) bool { return strings.HasPrefix(k, namespace+"/") })
	}
	for _, k := range slices.Sorted(maps.Keys(in.OverrideProps)) {
		key, f := prop.NormalizeKey(k)
		if f != nil {
			return nil, f.Detail("The key is in field 'override_props'.")
		}
		next[key] = in.OverrideProps[k]
	}
	return next, nil
}

func removeStore(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n := r.Param("instance")
	if _, ok := tx.KeyValueStores.Get(n); !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(storeName(n), "KVS", n)}, nil
	}
	tx.DeleteKeyValueStore(n)
	return []v1.ApiCallRc{{
		RetCode: v1.Deleted,
		Message: "Successfully deleted " + storeName(n) + ".",
		ObjRefs: map[string]string{"KVS": n},
	}}, nil
}
