package page

import (
	"net/url"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TrashRow is a deleted volume that can be restored.
type TrashRow struct {
	v1.TrashEntry
	// DeletedAt and ExpiresAt are formatted, in UTC.
	DeletedAt, ExpiresAt string
}

const maxListedTrash = 100

// trashRows returns the latest entries of the trash.
func trashRows(w *model.World) (out []TrashRow) {
	format := func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04 MST") }
	all := trash.Entries(w)
	for _, e := range slices.Backward(all[max(0, len(all)-maxListedTrash):]) {
		out = append(out, TrashRow{e, format(e.Deleted), format(e.Expires)})
	}
	return out
}

func restoreTrashAction() Action {
	return Action{Name: "restore-trash", Button: "Restore volume", Back: storageLink,
		Title: func(url.Values) string { return "Restore a volume from the trash" },
		Text:  "The volume returns with its data and properties. Its device may get another number.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("entry"), {Name: "name", Label: "Name", Kind: "text"},
				{Name: "group", Label: "Resource group", Kind: "text"}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{Method: "POST", Path: apiPath("trash", v.Get("entry"), "restore"),
				Body: v1.TrashRestore{ResourceName: v.Get("name"), ResourceGroup: v.Get("group")},
				Command: commandLine("holdfast", "trash", "restore", v.Get("entry"), "--as", v.Get("name"),
					"--resource-group", v.Get("group"))}, checkRequired(v, "name", "group")
		}}
}

func purgeTrashAction() Action {
	return Action{Name: "purge-trash", Button: "Purge volume", Back: storageLink,
		Title:  func(url.Values) string { return "Purge a volume from the trash" },
		Text:   "Its data is destroyed. This cannot be undone.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("entry")} },
		Confirm: func(f Facts, v url.Values) string {
			if e, ok := f.World.Trash.Get(v.Get("entry")); ok {
				return e.Definition.Name
			}
			return v.Get("entry")
		},
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{Method: "DELETE", Path: apiPath("trash", v.Get("entry")),
				Command: commandLine("holdfast", "trash", "purge", v.Get("entry"))}, nil
		}}
}
