package desired

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// luksKeys lists the encryption properties that are also inherited from pools, nodes and the controller.
var luksKeys = []string{"Luks/AllowDiscards", "StorDriver/LuksFormatOptions", "StorDriver/LuksOpenOptions"}

// volumeKeyBytes is the longest key of the kernel's disk ciphers. cryptsetup reads as much of it as it needs.
const volumeKeyBytes = 64

// addLUKS adds the LUKS settings to a volume's instruction. The passphrase is included only while the master
// key is unlocked.
func addLUKS(w *model.World, vd model.VolumeDefinition, r *model.Resource, v model.Volume, out *link.Volume) {
	if !model.HasLayer(r.Stack, v1.LayerTypeLuks) || membership.IsFullyDiskless(r) {
		return
	}
	out.Props = luksProps(w, r, v, out.Props)
	out.LUKS = luksOf(w, v.Key, v.FormerKey)
	if v.SharesKey && out.Create {
		out.LUKS.ReportBlank = true
		// A volume whose data was lost starts again with a new generation, and so with a new key.
		out.LUKS.VolumeKey = w.TransientSecret(vd.UUID+"/"+vd.Props[keyCurrentGI], volumeKeyBytes)
	}
}

// luksOf returns the settings for the encrypted passphrases of a volume.
func luksOf(w *model.World, current, former string) *link.LUKS {
	l := &link.LUKS{}
	key, unlocked := w.MasterKey()
	if unlocked && current != "" {
		var err error
		if l.Passphrase, err = key.Decrypt(current); err != nil || l.Passphrase == "" {
			l.Passphrase, l.Corrupt = "", true
		}
		if former != "" && !l.Corrupt {
			// A former key that cannot be decrypted is useless, so the error is ignored.
			l.Previous, _ = key.Decrypt(former)
		}
	}
	// The ciphertext is randomized, so its hash reveals nothing about the passphrase.
	sum := sha256.Sum256([]byte(current + "/" + former))
	l.ChangeToken = hex.EncodeToString(sum[:8])
	if l.Passphrase == "" {
		l.ChangeToken += " locked"
	}
	return l
}

// luksProps adds the encryption properties inherited from the pool, the node and the controller.
func luksProps(w *model.World, r *model.Resource, v model.Volume, props map[string]string) map[string]string {
	levels := []map[string]string{props}
	if p, ok := w.Pools.Get(r.Node, v.Pool); ok {
		levels = append(levels, p.Props)
	}
	if d, ok := w.PoolDefinitions.Get(v.Pool); ok {
		levels = append(levels, d.Props)
	}
	if n, ok := w.Nodes.Get(r.Node); ok {
		levels = append(levels, n.Props)
	}
	levels = append(levels, w.Props())
	for _, key := range luksKeys {
		at := slices.IndexFunc(levels, func(l map[string]string) bool { _, ok := l[key]; return ok })
		if at <= 0 {
			continue
		}
		if props == nil {
			props = map[string]string{}
		}
		props[key] = levels[at][key]
	}
	return props
}

// stripPassphrases reduces the LUKS settings to the fields that a fingerprint may depend on. Fingerprints are
// widely visible and would allow guessing a short passphrase.
func stripPassphrases(volumes []link.Volume) {
	for i := range volumes {
		if l := volumes[i].LUKS; l != nil {
			volumes[i].LUKS = l.WithoutSecrets()
		}
	}
}
