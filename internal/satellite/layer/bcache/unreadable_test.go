package bcache_test

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// garbledHost replaces the value of one sysfs attribute in the output of commands.
type garbledHost struct {
	hostio.Host
	attribute string
}

func (g garbledHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	r, err := g.Host.Run(ctx, c)
	r.Stdout = regexp.MustCompile("("+g.attribute+":).*").ReplaceAll(r.Stdout, []byte("${1}x"))
	return r, err
}

func TestUnusableValueAffectsOnlyItsVolume(t *testing.T) {
	for _, attribute := range []string{"dev/size", "dev/uevent"} {
		b := newFixture(t)
		b.mustSettle(b.m, b.input(false, true))
		h := garbledHost{b.m, attribute}
		for _, down := range []bool{false, true} {
			out, err := planOnce(h, b.input(down, true))
			reportsUnknown := err != nil && strings.Contains(err.Error(), "unknown")
			if !reportsUnknown || len(out.Steps) > 0 || out.Released[0] {
				t.Errorf("bad %s, down %v: %+v, %v", attribute, down, out, err)
			}
		}
		b.uuid = "another"
		if out, err := planOnce(h, b.input(true, false)); err != nil || !out.Released[0] {
			t.Errorf("bad %s, another volume: %+v, %v", attribute, out, err)
		}
	}
}
