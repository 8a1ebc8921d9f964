package placer

import (
	"testing"

	"github.com/holdfast-storage/holdfast/test/fixedseed"
)

func TestMain(m *testing.M) { fixedseed.Main(m) }
