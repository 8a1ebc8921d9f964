package placer

import (
	"math"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// KeyWeights is the property namespace of the weights. It is followed by the name of a strategy.
const KeyWeights = "Autoplacer/Weights/"

// Weights determine how much each strategy contributes to a score. A weight may be negative.
type Weights struct {
	// MaxFreeSpace prefers pools with more usable space.
	MaxFreeSpace float64
	// MinReservedSpace prefers pools with less committed space.
	MinReservedSpace float64
	// MinRscCount prefers nodes with few resources.
	MinRscCount float64
	// MaxThroughput prefers pools with more throughput that is not reserved by volume limits.
	MaxThroughput float64
}

// DefaultWeights returns the weights that apply if no property overrides them. Free space decides, and the
// node with fewer resources wins a tie.
func DefaultWeights() Weights { return Weights{MaxFreeSpace: 1, MinRscCount: 0.00001} }

// WeightsFrom reads the weights from the controller's properties.
func WeightsFrom(get func(key string) (string, bool)) (Weights, error) {
	w := DefaultWeights()
	for _, f := range []struct {
		name string
		to   *float64
	}{
		{"MaxFreeSpace", &w.MaxFreeSpace}, {"MinReservedSpace", &w.MinReservedSpace},
		{"MinRscCount", &w.MinRscCount}, {"MaxThroughput", &w.MaxThroughput},
	} {
		text, ok := get(KeyWeights + f.name)
		if !ok {
			continue
		}
		n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
			return Weights{}, apierror.New(v1.FailInvalidProp, "%s: %q is not a valid weight", KeyWeights+f.name, text).
				Fix("Specify a decimal number such as 0.5; 0 disables the strategy.")
		}
		*f.to = n
	}
	return w, nil
}
