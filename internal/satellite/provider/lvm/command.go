package lvm

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// drbdFilter keeps LVM from scanning the DRBD devices that are stacked on its own volumes. It would find a
// guest's PVs there, and a read from a suspended DRBD device never returns. The administrator's global_filter
// in lvm.conf still applies.
const drbdFilter = `devices { filter=["r|^/dev/drbd.*|"] }`

func command(tool string, args ...string) hostio.Cmd {
	return hostio.Command(append([]string{tool, "--config", drbdFilter}, args...)...)
}

// reportDefaults restores the defaults of the settings in lvm.conf that change the text of a report. With others,
// the JSON is malformed, or a tag or a missing disk is misread.
const reportDefaults = `report { output_format="basic" list_item_separator="," prefixes=0 binary_values_as_numeric=0 ` +
	`mark_hidden_devices=1 compact_output=0 compact_output_cols="" columns_as_rows=0 buffered=1 } ` +
	`log { command_names=0 prefix="  " report_command_log=0 }`

// reportCommand returns a command whose output is parsed.
func reportCommand(tool string, args ...string) hostio.Cmd {
	return hostio.Command(append([]string{tool, "--config", drbdFilter + " " + reportDefaults}, args...)...)
}

func newStep(effect provider.Effect, why string, c hostio.Cmd) provider.Step {
	return provider.Step{Cmd: &c, Why: why, Effect: effect}
}

// createOptions returns the user's lvcreate options from the volume's property, or else from the pool's.
func createOptions(pool provider.Pool, want provider.Volume) (toolopt.Options, error) {
	return parseOptions(KeyCreateOptions, toolopt.Lvcreate(), want.Props, pool.Props)
}

// createTypes returns the types of thick volume that LvcreateType accepts.
func createTypes() []string {
	return []string{"linear", "striped", "mirror", "raid0", "raid1", "raid4", "raid5", "raid6", "raid10"}
}

func createType(pool provider.Pool, want provider.Volume) (string, error) {
	t := firstProperty(KeyCreateType, want.Props, pool.Props)
	if t == "" || t == "linear" {
		return "", nil
	}
	if !slices.Contains(createTypes(), t) {
		return "", invalidPropertyError(KeyCreateType, fmt.Sprintf("%q is not a logical volume type", t),
			fmt.Sprintf("Use one of %v.", createTypes()))
	}
	return t, nil
}

func firstProperty(key string, props ...map[string]string) string {
	for _, p := range props {
		if v := p[key]; v != "" {
			return v
		}
	}
	return ""
}

func parseOptions(key string, tool *toolopt.Grammar, props ...map[string]string) (toolopt.Options, error) {
	opts, err := tool.Parse(firstProperty(key, props...))
	if err != nil {
		return nil, invalidPropertyError(key, err.Error(), "Use only "+tool.AllowedOptions()+".")
	}
	return opts, nil
}

func invalidPropertyError(key, cause, fix string) error {
	return apierror.New(v1.FailInvalidProp, "property %s is invalid", key).Because("%s", cause).Fix("%s", fix)
}
