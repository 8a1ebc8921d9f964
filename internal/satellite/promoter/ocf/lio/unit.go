package lio

import (
	"fmt"
	"hash/crc32"
	"path"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// startUnit offers a device as a unit of its target.
func (k *kernel) startUnit(a *reactor.Agent, name string) {
	store := k.store(name)
	if store == "" {
		// The kernel wants a number for each group of devices.
		store = fmt.Sprintf("%s/iblock_%d/%s", core, crc32.ChecksumIEEE([]byte(name))%65536, name)
		k.Mkdir(store)
	}
	dir := unit(a)
	if len(k.links(dir)) == 0 {
		k.device(store, a)
		k.Mkdir(dir)
		k.Link(store, dir, name)
	}
	// Initiators that are listed see the units that they are given.
	for _, initiator := range k.List(group(a.Param("target_iqn")) + "/acls/*") {
		seen := initiator + "/" + path.Base(dir)
		k.Mkdir(seen)
		k.Link(dir, seen, name)
	}
}

// store is the folder of a device that the kernel's target software holds; empty for none.
func (k *kernel) store(name string) string {
	for _, found := range k.List(core + "/iblock_*/" + name) {
		return found
	}
	return ""
}

// links are the devices behind a unit.
func (k *kernel) links(dir string) (out []string) {
	for _, file := range k.List(dir + "/*/udev_path") {
		out = append(out, path.Dir(file))
	}
	return out
}

// device opens the device, and gives it the names that initiators know it by. The kernel
// takes them only as long as nobody sees the device.
func (k *kernel) device(store string, a *reactor.Agent) {
	dev := a.Param("path")
	if k.Get(store+"/enable") != "1" {
		k.Set(store+"/control", "udev_path="+dev)
		k.Set(store+"/udev_path", dev)
		k.Set(store+"/enable", "1")
	}
	if have := k.Get(store + "/udev_path"); have != dev {
		k.Fail(fmt.Errorf("the kernel's iSCSI target already offers %s as %s, and %s is wanted; remove it with targetcli if nothing needs it", have, path.Base(store), dev))
	}
	for _, id := range []attribute{{"vpd_unit_serial", a.Param("scsi_sn")}, {"product_id", a.Param("product_id")}} {
		// Older kernels have no product_id.
		if file := store + "/wwn/" + id.name; id.value != "" && k.Has(file) {
			k.Set(file, id.value)
		}
	}
}

// stopUnit takes a unit away, and closes its device.
func (k *kernel) stopUnit(a *reactor.Agent, name string) {
	dir := unit(a)
	if k.Has(dir) {
		k.release(a.Param("target_iqn"))
	}
	for _, seen := range k.List(group(a.Param("target_iqn")) + "/acls/*/" + path.Base(dir)) {
		// Beside the link there are the kernel's own folders, which go with this one.
		for _, file := range k.List(seen + "/*/alua_tg_pt_gp") {
			k.Unlink(path.Dir(file))
		}
		k.Rmdir(seen)
	}
	for _, link := range k.links(dir) {
		k.Unlink(link)
	}
	if k.Has(dir) {
		k.Rmdir(dir)
	}
	if store := k.store(name); store != "" {
		k.Rmdir(store)
		k.closeGroup(path.Dir(store))
	}
}

// closeGroup removes a group of devices that has none any more.
func (k *kernel) closeGroup(dir string) {
	if len(k.List(dir+"/*/udev_path")) == 0 {
		k.Rmdir(dir)
	}
}
