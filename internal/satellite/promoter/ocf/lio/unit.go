package lio

import (
	"fmt"
	"hash/crc32"
	"path"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// startUnit exports a device as a logical unit of its target.
func (k *targetConfig) startUnit(a *reactor.Agent, name string) {
	store := k.findBackstore(name)
	if store == "" {
		// The kernel requires a number for each group of backstores (HBA).
		store = fmt.Sprintf("%s/iblock_%d/%s", coreDir, crc32.ChecksumIEEE([]byte(name))%65536, name)
		k.Mkdir(store)
	}
	dir := lunDir(a)
	if len(k.backstoreLinks(dir)) == 0 {
		k.configureBackstore(store, a)
		k.Mkdir(dir)
		k.Link(store, dir, name)
	}
	// Initiators with an ACL see only the logical units that are mapped for them.
	for _, initiator := range k.List(tpgDir(a.Param("target_iqn")) + "/acls/*") {
		mappedLUN := initiator + "/" + path.Base(dir)
		k.Mkdir(mappedLUN)
		k.Link(dir, mappedLUN, name)
	}
}

// findBackstore returns the directory of the named backstore, or "" if it does not exist.
func (k *targetConfig) findBackstore(name string) string {
	for _, found := range k.List(coreDir + "/iblock_*/" + name) {
		return found
	}
	return ""
}

// backstoreLinks returns the links from a logical unit to its backstores.
func (k *targetConfig) backstoreLinks(dir string) (out []string) {
	for _, file := range k.List(dir + "/*/udev_path") {
		out = append(out, path.Dir(file))
	}
	return out
}

// configureBackstore opens the device and sets the identifiers that initiators see. The kernel accepts the
// identifiers only before the device is exported.
func (k *targetConfig) configureBackstore(store string, a *reactor.Agent) {
	dev := a.Param("path")
	if k.Get(store+"/enable") != "1" {
		k.Set(store+"/control", "udev_path="+dev)
		k.Set(store+"/udev_path", dev)
		k.Set(store+"/enable", "1")
	}
	if have := k.Get(store + "/udev_path"); have != dev {
		k.Fail(fmt.Errorf("the kernel's iSCSI target already exports %s as %s instead of %s; "+
			"remove it with targetcli if it is unused", have, path.Base(store), dev))
	}
	for _, id := range []attribute{{"vpd_unit_serial", a.Param("scsi_sn")}, {"product_id", a.Param("product_id")}} {
		// Older kernels have no product_id.
		if file := store + "/wwn/" + id.name; id.value != "" && k.Has(file) {
			k.Set(file, id.value)
		}
	}
}

// stopUnit removes a logical unit and closes its device.
func (k *targetConfig) stopUnit(a *reactor.Agent, name string) {
	dir := lunDir(a)
	if k.Has(dir) {
		k.disableTarget(a.Param("target_iqn"))
	}
	for _, mappedLUN := range k.List(tpgDir(a.Param("target_iqn")) + "/acls/*/" + path.Base(dir)) {
		// Only the link must be removed. The kernel's own subdirectories are removed with their parent.
		for _, file := range k.List(mappedLUN + "/*/alua_tg_pt_gp") {
			k.Unlink(path.Dir(file))
		}
		k.Rmdir(mappedLUN)
	}
	for _, link := range k.backstoreLinks(dir) {
		k.Unlink(link)
	}
	if k.Has(dir) {
		k.Rmdir(dir)
	}
	if store := k.findBackstore(name); store != "" {
		k.Rmdir(store)
		k.removeEmptyHBA(path.Dir(store))
	}
}

// removeEmptyHBA removes a group of backstores if it is empty.
func (k *targetConfig) removeEmptyHBA(dir string) {
	if len(k.List(dir+"/*/udev_path")) == 0 {
		k.Rmdir(dir)
	}
}
