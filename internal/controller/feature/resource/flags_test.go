package resource_test

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource"
)

func TestDisklessFlagsNeedTheirLayer(t *testing.T) {
	for flag, needed := range map[string]v1.LayerType{
		"DRBD_DISKLESS":  v1.LayerTypeDrbd,
		"TIE_BREAKER":    v1.LayerTypeDrbd,
		"NVME_INITIATOR": v1.LayerTypeNvme,
	} {
		for _, top := range []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeNvme, v1.LayerTypeLuks} {
			_, err := resource.ParseDisklessFlags([]string{flag}, []v1.LayerType{top, v1.LayerTypeStorage})
			if (err == nil) != (top == needed) {
				t.Errorf("%s with the layer %s: error = %v", flag, top, err)
			}
		}
	}
}
