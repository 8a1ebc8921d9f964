package quota_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/quota"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func volumes(gib ...int64) (out []model.VolumeDefinition) {
	for i, g := range gib {
		out = append(out, model.VolumeDefinition{Number: i, SizeKiB: g << 20, Minor: -1})
	}
	return out
}

func TestQuota(t *testing.T) {
	tests := map[string]struct {
		volumes, size string
		before, after []model.VolumeDefinition
		rejected      bool
	}{
		"up to the size": {size: "10", before: volumes(4), after: volumes(4, 6)},
		"beyond the size": {
			size:     "10",
			before:   volumes(4),
			after:    volumes(4, 7),
			rejected: true,
		},
		"grown beyond the size": {
			size:     "10",
			before:   volumes(4),
			after:    volumes(11),
			rejected: true,
		},
		"shrunk, but still beyond the size": {size: "10", before: volumes(20), after: volumes(15)},
		"up to the number":                  {volumes: "2", before: volumes(1), after: volumes(1, 1)},
		"beyond the number": {
			volumes:  "2",
			before:   volumes(1, 1),
			after:    volumes(1, 1, 1),
			rejected: true,
		},
		"quota of zero volumes": {volumes: "0", after: volumes(1), rejected: true},
		"no quota":              {after: volumes(1 << 30)},
		"unrelated change while beyond the quota":    {size: "1", before: volumes(4), after: volumes(4)},
		"fewer volumes, but still beyond the number": {volumes: "1", before: volumes(1, 1, 1), after: volumes(1, 1)},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			first := model.NewWorld().Begin(model.Env{})
			props := map[string]string{}
			for k, v := range map[string]string{"Quota/Volumes": tt.volumes, "Quota/SizeGiB": tt.size} {
				if v != "" {
					props[k] = v
				}
			}
			first.PutGroup(&model.Group{Name: "shop", Props: props})
			first.PutDefinition(&model.Definition{Name: "web", Group: "Shop", Volumes: tt.before})
			tx := first.Begin(model.Env{})
			tx.PutDefinition(&model.Definition{Name: "web", Group: "Shop", Volumes: tt.after})
			err := quota.Check(tx)
			if (err != nil) != tt.rejected {
				t.Fatalf("unexpected result: %v", err)
			}
			f, ok := apierror.As(err)
			explained := ok && f.RC().Cause != "" && f.RC().Correction != ""
			if tt.rejected && !explained {
				t.Errorf("the error has no cause or no correction: %v", err)
			}
		})
	}
}
