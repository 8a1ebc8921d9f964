package page

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

func volumeActions() []Action {
	return []Action{spawnAction(), growAction(), scrubAction(), deleteVolumeAction()}
}

func spawnAction() Action {
	return Action{Name: "spawn", Button: "Create volume", Title: func(url.Values) string { return "New volume" },
		Text: "The resource group determines the number of replicas and their placement.",
		Back: func(v url.Values) Link {
			if n := v.Get("name"); n != "" {
				return Link{n, "/volumes/" + url.PathEscape(n)}
			}
			return Link{"Volumes", "/volumes"}
		},
		Fields: func(f Facts, _ url.Values) []Field {
			return []Field{{
				Name:  "name",
				Label: "Name",
				Kind:  "text",
			}, {Name: "size", Label: "Size", Kind: "size", Help: "For example, 20G or 500M"}, groupField(f)}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			invalid := checkRequired(v, "name", "size", "group")
			kib, err := name.ParseSizeKiB(v.Get("size"), "G")
			if err != nil && v.Get("size") != "" {
				invalid = append(invalid, FieldError{"size", describe.Capitalize(err.Error()) + "."})
			}
			return Call{
				Method: "POST",
				Path:   apiPath("resource-groups", v.Get("group"), "spawn"),
				Body: v1.ResourceGroupSpawn{
					ResourceDefinitionName: strings.TrimSpace(v.Get("name")),
					VolumeSizes:            []int64{kib},
				},
				Command: commandLine("holdfast", "volume", "create", strings.TrimSpace(v.Get("name")), sizeArg(kib),
					"--group", v.Get("group")),
			}, invalid
		}}
}

// formatReplicas formats a number of replicas.
func formatReplicas(n int) string {
	if n == 1 {
		return "1 replica"
	}
	return FormatNumber(n) + " replicas"
}

// sizeArg formats a size exactly, as a command-line argument.
func sizeArg(kib int64) string {
	for _, u := range []struct {
		kib  int64
		name string
	}{{1 << 30, "TiB"}, {1 << 20, "GiB"}, {1 << 10, "MiB"}} {
		if kib >= u.kib && kib%u.kib == 0 {
			return strconv.FormatInt(kib/u.kib, 10) + u.name
		}
	}
	return strconv.FormatInt(kib, 10) + "KiB"
}

func growAction() Action {
	return Action{
		Name:   "grow",
		Button: "Grow volume",
		Title:  func(v url.Values) string { return "Grow " + volumeSubject(v) },
		Back:   volumeLink,
		Split:  splitByVolume,
		Text: "The volume remains available. A file system that 'holdfast volume mount' has mounted grows with it; " +
			"grow any other afterwards.",
		Resolve:   resolveGrowth,
		Remainder: pendingGrowth,
		Fields: func(f Facts, v url.Values) []Field {
			size := Field{Name: "size", Label: "New size", Kind: "size", Help: "For example, 20G or +5G"}
			out := []Field{hiddenField("volume"), size}
			d, ok := f.World.Definitions.Get(v.Get("volume"))
			if !ok || len(d.Volumes) == 0 || len(v["volume"]) > 1 {
				return out
			}
			out[1].Help = "Currently " + FormatSize(d.Volumes[0].SizeKiB) + "; +5G adds to that"
			if len(d.Volumes) == 1 {
				return out
			}
			number := Field{Name: "number", Label: "Volume", Kind: "select"}
			for _, vd := range d.Volumes {
				n := strconv.Itoa(vd.Number)
				number.Options = append(number.Options, Option{n, n + " (currently " + FormatSize(vd.SizeKiB) + ")"})
			}
			return append(out, number)
		},
		Call: func(v url.Values) (Call, []FieldError) {
			invalid := checkRequired(v, "size")
			kib, err := name.ParseSizeKiB(v.Get("size"), "G")
			if err != nil && len(invalid) == 0 {
				invalid = append(invalid, FieldError{"size", describe.Capitalize(err.Error()) + "."})
			}
			number, command := cmp.Or(v.Get("number"), "0"), []string{"holdfast", "volume", "resize", v.Get("volume")}
			if v.Get("number") != "" {
				command = []string{"holdfast", "volume-definition", "set-size", v.Get("volume"), number}
			}
			return Call{
				Method:  "PUT",
				Path:    apiPath("resource-definitions", v.Get("volume"), "volume-definitions", number),
				Body:    v1.VolumeDefinitionModify{SizeKiB: &kib},
				Command: commandLine(append(command, sizeArg(kib))...),
			}, invalid
		},
	}
}

// resolveGrowth turns an increase into a size, and sets the volume number of a resource that has several.
func resolveGrowth(f Facts, v url.Values) {
	d, ok := f.World.Definitions.Get(v.Get("volume"))
	if !ok {
		return
	}
	number := cmp.Or(v.Get("number"), "0")
	if len(d.Volumes) > 1 {
		v.Set("number", number)
	}
	text, isIncrease := strings.CutPrefix(strings.TrimSpace(v.Get("size")), "+")
	kib, err := name.ParseSizeKiB(text, "G")
	for _, vd := range d.Volumes {
		if isIncrease && err == nil && strconv.Itoa(vd.Number) == number {
			v.Set("size", sizeArg(vd.SizeKiB+kib))
		}
	}
}

// pendingGrowth names the mounted file systems, which their nodes grow only after the API has responded.
func pendingGrowth(f Facts, v url.Values) string {
	for _, volume := range v["volume"] {
		for r := range f.World.Resources.Under(volume) {
			if st, ok := f.World.ResourceStatus.Get(r.Definition, r.Node); ok && len(st.FilledKiB) > 0 {
				return "A mounted file system has yet to grow. If it cannot, the page of its volume says why."
			}
		}
	}
	return ""
}

// confirmDeletion returns the confirmation text: the volume name, or the word "delete" for several volumes.
// The number of volumes is not used as the text, because it changes if some of them are skipped.
func confirmDeletion(_ Facts, v url.Values) string {
	if len(v["volume"]) > 1 {
		return "delete"
	}
	return v.Get("volume")
}

func deleteVolumeAction() Action {
	return Action{
		Name:    "delete-volume",
		Button:  "Delete with all data",
		Title:   func(v url.Values) string { return "Delete " + volumeSubject(v) },
		Split:   splitByVolume,
		Text:    "All replicas are deleted. This cannot be undone, unless the plan says that the trash keeps the data.",
		Confirm: confirmDeletion,
		Related: Link{"Trash", "/storage#trash"},
		Back:    func(url.Values) Link { return Link{"Volumes", "/volumes"} },
		Fields:  deletionFields,
		Resolve: resolveDeletion,
		Call:    deletionCall,
	}
}

func deletionFields(f Facts, v url.Values) []Field {
	out := []Field{hiddenField("volume")}
	if n := len(slices.Collect(f.World.UserSnapshots(v.Get("volume")))); n > 0 && len(v["volume"]) == 1 {
		out = append(out, Field{Name: "snapshots", Label: "Its " + FormatCount(n, "snapshot"), Kind: "select",
			Options: []Option{{"", "must be deleted first"}, {"delete", "delete for good"}},
			Help:    "The trash does not keep snapshots. Backups in buckets remain."})
	}
	return out
}

// resolveDeletion lists the volume and its snapshots by UUID, so that a new snapshot changes the plan.
func resolveDeletion(f Facts, v url.Values) {
	v.Del("snapshot_uuid")
	d, ok := f.World.Definitions.Get(v.Get("volume"))
	if !ok || v.Get("snapshots") != "delete" {
		return
	}
	v.Set("uuid", d.UUID)
	for s := range f.World.UserSnapshots(d.Name) {
		v.Add("snapshot_uuid", s.UUID)
	}
}

func deletionCall(v url.Values) (Call, []FieldError) {
	volume := v.Get("volume")
	deletion := Call{Method: "DELETE", Path: apiPath("resource-definitions", volume),
		Command: commandLine("holdfast", "volume", "delete", volume)}
	if !v.Has("snapshot_uuid") {
		return deletion, nil
	}
	return Call{Method: "POST", Path: apiPath("resource-definitions", volume, "prepare-deletion"),
		Body:    v1.ResourceDefinitionPrepareDeletion{UUID: v.Get("uuid"), SnapshotUUIDs: v["snapshot_uuid"]},
		Command: commandLine("holdfast", "volume", "delete", volume, "--with-snapshots"), Next: &deletion}, nil
}
