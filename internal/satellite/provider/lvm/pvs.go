package lvm

import (
	"context"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// readSelections runs pvs once for each distinct StorDriver/LvcreatePvSelection of the thick pools. Without
// that property no command is needed, because vgs has already listed the PVs.
func readSelections(ctx context.Context, h hostio.Host, pools []provider.Pool, f *scanResult) error {
	f.selectedPVs = map[string][]pvRow{}
	for _, p := range pools {
		selection := p.Props[KeyPVSelection]
		if _, done := f.selectedPVs[selection]; selection == "" || done || p.Kind != v1.ProviderKindLvm {
			continue
		}
		args, err := selectionArgs(selection)
		if err != nil {
			continue // poolState reports the error for every affected pool.
		}
		c := reportCommand("pvs", append([]string{"--reportformat", "json", "-o", "pv_name,vg_name"}, args...)...)
		r, err := hostio.RunChecked(ctx, h, c)
		if err != nil {
			return fmt.Errorf("cannot list physical volumes by %s: %w", KeyPVSelection, err)
		}
		_, _, rows, err := parse(r.Stdout)
		if err != nil {
			return fmt.Errorf("cannot list physical volumes by %s: %w", KeyPVSelection, err)
		}
		f.selectedPVs[selection] = rows
	}
	return nil
}

// selectionArgs parses the property. It accepts only options that sort or select.
func selectionArgs(selection string) ([]string, error) {
	opts, err := toolopt.Pvs().Parse(selection)
	if err != nil {
		return nil, invalidPropertyError(KeyPVSelection, err.Error(), "Use only --sort FIELD and --select 'CRITERIA'.")
	}
	return opts.Args(), nil
}

// choosePVs returns the space-separated PVs for a new thick volume: the PVs that the property selects, or
// else all PVs of a group that has several, least used first.
func choosePVs(p provider.Pool, g volumeGroup, f scanResult) (string, error) {
	selection := p.Props[KeyPVSelection]
	if selection == "" {
		if len(g.pvs) < 2 {
			return "", nil
		}
		return strings.Join(g.pvs, " "), nil
	}
	if _, err := selectionArgs(selection); err != nil {
		return "", err
	}
	var names []string
	for _, row := range f.selectedPVs[selection] {
		if row.VG == g.Name && strings.HasPrefix(row.Name, "/") {
			names = append(names, row.Name)
		}
	}
	if len(names) == 0 {
		return "", invalidPropertyError(KeyPVSelection,
			fmt.Sprintf("%q selects no physical volume of volume group %s", selection, g.Name),
			"Widen the selection, or delete the property to use all physical volumes.")
	}
	return strings.Join(names, " "), nil
}
