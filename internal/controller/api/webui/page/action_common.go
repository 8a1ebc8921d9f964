package page

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// commonSetting is a property that has its own field, so that the user does not need to know its key.
type commonSetting struct {
	field, label, key string
	isSwitch          bool
}

// commonSettings returns the common settings that objects of a class have.
func commonSettings(class prop.Class) []commonSetting {
	return slices.DeleteFunc([]commonSetting{
		{"delete-protection", "Delete protection", "Holdfast/DeleteProtection", true},
		{"trash-hours", "Hours in the trash", "Holdfast/TrashRetentionHours", false},
		{"snapshot-minutes", "Minutes between automatic snapshots", "AutoSnapshot/RunEvery", false},
		{"snapshot-keep", "Automatic snapshots to keep", "AutoSnapshot/Keep", false},
		{"rpo-minutes", "Minutes without a backup before an alert", "Holdfast/Backup/RPOMinutes", false},
		{"rebuild-minutes", "Minutes before a failed replica is rebuilt", "Holdfast/RebuildAfterMinutes", false},
		{"evict", "Evict offline nodes", "DrbdOptions/AutoEvictAllowEviction", true},
		{"evict-minutes", "Minutes before an offline node is evicted", "DrbdOptions/AutoEvictAfterTime", false},
		{"rebalance", "Rebalance storage pools", "Holdfast/Rebalance/Automatic", true},
		{"cluster-name", "Cluster name", "Holdfast/ClusterName", false},
	}, func(s commonSetting) bool {
		_, ok := prop.Find(class, s.key)
		return !ok
	})
}

func editSettingsAction() Action {
	return Action{
		Name:   "edit-settings",
		Button: "Save settings",
		Title: func(v url.Values) string {
			if o := propOwnerOf(v); o.noun != onController {
				return "Settings of " + objectName(v, o.fields)
			}
			return "Cluster settings"
		},
		Text:   "A field that is empty uses the inherited or default value.",
		Back:   func(v url.Values) Link { return propOwnerOf(v).back(v) },
		Split:  splitByPropOwner,
		Fields: commonSettingFields,
		Call:   editSettingsCall,
		Warn: func(_ Facts, v url.Values) string {
			if !isEdited(v, "trash-hours", "snapshot-keep") {
				return ""
			}
			return "Snapshots or deleted volumes that a shorter retention no longer keeps may be destroyed."
		},
	}
}

func commonSettingFields(f Facts, v url.Values) []Field {
	o := propOwnerOf(v)
	out := o.hiddenFields()
	own, inherited := o.props(f.World, v), inheritedLevels(f.World, v)
	for _, s := range commonSettings(o.class) {
		p, _ := prop.Find(o.class, s.key)
		field := Field{Name: s.field, Label: s.label, Kind: "text", Value: own[s.key], Help: p.Help + "."}
		fallback := cmp.Or(prop.FirstNonEmpty(s.key, inherited...), p.Default, "none")
		if !s.isSwitch {
			field.Help += " If empty: " + fallback + "."
			out = append(out, field)
			continue
		}
		onOff := map[bool]string{true: "on", false: "off"}
		field.Kind = "select"
		field.Options = []Option{{"", "not set (" + onOff[prop.IsTrue(fallback)] + ")"}, {"true", "on"},
			{"false", "off"}}
		if field.Value != "" {
			field.Value = strconv.FormatBool(prop.IsTrue(field.Value))
		}
		out = append(out, field)
	}
	return editFields(out...)
}

// inheritedLevels returns the levels from which the object of a form inherits the common settings.
func inheritedLevels(w *model.World, v url.Values) []prop.Level {
	if propOwnerOf(v).class == prop.Controller {
		return nil
	}
	if d, ok := w.Definitions.Get(v.Get("volume")); ok && v.Get("on") == "volume" {
		return w.Scope(&model.Definition{Group: d.Group}).DefinitionOptions()
	}
	return []prop.Level{{Class: prop.Controller, Props: w.Props()}}
}

func editSettingsCall(v url.Values) (Call, []FieldError) {
	o := propOwnerOf(v)
	body := v1.ControllerPropsModify{OverrideProps: map[string]string{}}
	var commands []string
	for _, s := range commonSettings(o.class) {
		if !isEdited(v, s.field) {
			continue
		}
		value := strings.TrimSpace(v.Get(s.field))
		if value == "" {
			body.DeleteProps = append(body.DeleteProps, s.key)
		} else {
			body.OverrideProps[s.key] = value
		}
		commands = append(commands, o.command(v, s.key, value))
	}
	return Call{Method: o.method, Path: o.path(v), Body: body, Command: strings.Join(commands, "\n")}, checkEdited(v)
}
