package apicall

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// ModifyProps atomically applies a modification to an object's properties. It returns the new properties and
// one response entry per changed key.
func ModifyProps(
	class prop.Class, current, override map[string]string, deleteKeys, deleteNamespaces []string,
) (map[string]string, []v1.ApiCallRc, error) {
	if err := volumekey.CheckProps(override); err != nil {
		return nil, nil, err
	}
	next, changes, f := prop.Modify(class, current, override, deleteKeys, deleteNamespaces)
	if f != nil {
		return nil, nil, f
	}
	var out []v1.ApiCallRc
	for _, c := range changes {
		out = append(out, c.RC())
	}
	out = append(out, resyncRateWarnings(override, next)...)
	return recordQuorumSetBy(class, current, override, next, deleteKeys), out, nil
}

// resyncRateWarnings warns if a change leaves an object with a minimum resync rate above its maximum.
func resyncRateWarnings(set, props map[string]string) []v1.ApiCallRc {
	const keyMin, keyMax = "DrbdOptions/PeerDevice/c-min-rate", "DrbdOptions/PeerDevice/c-max-rate"
	lowest, highest := prop.Bytes(props[keyMin]), prop.Bytes(props[keyMax])
	isChanged := set[keyMin] != "" || set[keyMax] != ""
	// A maximum of 0 is no limit.
	if !isChanged || highest == 0 || lowest <= highest {
		return nil
	}
	return []v1.ApiCallRc{{RetCode: v1.WarnInvalidConfig,
		Message:    "c-min-rate (" + props[keyMin] + ") is higher than c-max-rate (" + props[keyMax] + ").",
		Cause:      "a resync runs no faster than c-max-rate, and yields to applications only above c-min-rate",
		Correction: "Lower c-min-rate, or raise c-max-rate."}}
}
