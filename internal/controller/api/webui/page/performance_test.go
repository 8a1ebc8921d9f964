package page

import (
	"fmt"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestSlowVolumeIsListedAlthoughItIsNotBusy(t *testing.T) {
	stats := &v1.IOStats{}
	for i := range 2 * maxRankedVolumes {
		stats.Resources = append(stats.Resources, v1.ResourceIO{Name: fmt.Sprint("r", i),
			IOUsage: v1.IOUsage{Application: &v1.IORates{WriteIOPS: float64(1 + i), WriteLatencyMS: 1}}})
	}
	stats.Resources[0].Application.WriteLatencyMS = 200
	stats.Resources[0].LatencySource = &v1.LatencySource{Kind: v1.LatencyNetwork}
	var p Performance
	p.rankVolumes(stats, "", "")
	if len(p.Busiest) != maxRankedVolumes || p.Busiest[0].Name != "r11" {
		t.Errorf("the busiest volumes are %v", p.Busiest)
	}
	if len(p.Slowest) != 1 || p.Slowest[0].Name != "r0" {
		t.Errorf("the slowest volumes are %v", p.Slowest)
	}
}
