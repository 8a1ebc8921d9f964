package lvm

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// noDRBD keeps lvm off the devices that stand on its own volumes: it would find
// a guest's PVs there, and a read of a suspended DRBD device never returns. The
// administrator's global_filter in lvm.conf stays in force beside it.
const noDRBD = `devices { filter=["r|^/dev/drbd.*|"] }`

func command(tool string, args ...string) hostio.Cmd {
	return hostio.Command(append([]string{tool, "--config", noDRBD}, args...)...)
}

func step(effect provider.Effect, why string, c hostio.Cmd) provider.Step {
	return provider.Step{Cmd: &c, Why: why, Effect: effect}
}

// createOptions are the user's options for lvcreate: the volume's property, else
// the pool's.
func createOptions(pool provider.Pool, want provider.Volume) (toolopt.Options, error) {
	return property(KeyCreateOptions, toolopt.Lvcreate(), want.Props, pool.Props)
}

// createTypes are the kinds of thick volume that LvcreateType may name.
func createTypes() []string {
	return []string{"linear", "striped", "mirror", "raid0", "raid1", "raid4", "raid5", "raid6", "raid10"}
}

func createType(pool provider.Pool, want provider.Volume) (string, error) {
	t := first(KeyCreateType, want.Props, pool.Props)
	if t == "" || t == "linear" {
		return "", nil
	}
	if !slices.Contains(createTypes(), t) {
		return "", badProperty(KeyCreateType, fmt.Sprintf("%q is no type of logical volume", t),
			fmt.Sprintf("Use one of %v.", createTypes()))
	}
	return t, nil
}

func first(key string, props ...map[string]string) string {
	for _, p := range props {
		if v := p[key]; v != "" {
			return v
		}
	}
	return ""
}

func property(key string, tool *toolopt.Grammar, props ...map[string]string) (toolopt.Options, error) {
	opts, err := tool.Parse(first(key, props...))
	if err != nil {
		return nil, badProperty(key, err.Error(), "Use only "+tool.Allowed()+".")
	}
	return opts, nil
}

func badProperty(key, cause, fix string) error {
	return apierror.New(v1.FailInvalidProp, "property %s cannot be used", key).Because("%s", cause).Fix("%s", fix)
}
