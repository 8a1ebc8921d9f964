package page

import (
	"net/url"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func settingActions() []Action {
	return []Action{setPropertyAction(), unlockAction(), createPassphraseAction(), changePassphraseAction(),
		logLevelAction(), editSettingsAction(), addTokenAction(), revokeTokenAction()}
}

func settingsLink(url.Values) Link { return Link{"Settings", "/settings"} }

// onController is the value of the field "on" for cluster-wide properties.
const onController = "controller"

// propOwner describes a kind of object that has properties.
type propOwner struct {
	class prop.Class
	// noun is the name of the object kind on the command line, and fields are the form fields that identify
	// an object.
	noun   string
	fields []string
	method string
	path   func(url.Values) string
	props  func(*model.World, url.Values) map[string]string
	back   func(url.Values) Link
}

func propOwners() map[string]propOwner {
	return map[string]propOwner{
		onController: {prop.Controller, "controller", nil, "POST", func(url.Values) string {
			return "/v1/controller/properties"
		},
			func(w *model.World, _ url.Values) map[string]string { return w.Props() }, settingsLink},
		"node": {prop.Node, "node", []string{"node"}, "PUT", func(v url.Values) string {
			return apiPath("nodes", v.Get("node"))
		},
			func(w *model.World, v url.Values) map[string]string {
				if n, ok := w.Nodes.Get(v.Get("node")); ok {
					return n.Props
				}
				return nil
			}, nodeLink},
		"pool": {prop.StoragePool, "storage-pool", []string{"node", "pool"}, "PUT", func(v url.Values) string {
			return apiPath("nodes", v.Get("node"), "storage-pools", v.Get("pool"))
		},
			func(w *model.World, v url.Values) map[string]string {
				if p, ok := w.Pools.Get(v.Get("node"), v.Get("pool")); ok {
					return p.Props
				}
				return nil
			}, storageLink},
		"group": {prop.ResourceGroup, "resource-group", []string{"group"}, "PUT", func(v url.Values) string {
			return apiPath("resource-groups", v.Get("group"))
		},
			func(w *model.World, v url.Values) map[string]string {
				if g, ok := w.Groups.Get(v.Get("group")); ok {
					return g.Props
				}
				return nil
			}, groupsLink},
		"volume": {prop.ResourceDefinition, "resource-definition", []string{"volume"}, "PUT",
			func(v url.Values) string { return apiPath("resource-definitions", v.Get("volume")) },
			func(w *model.World, v url.Values) map[string]string {
				if d, ok := w.Definitions.Get(v.Get("volume")); ok {
					return d.Props
				}
				return nil
			}, volumeLink},
	}
}

func propOwnerOf(v url.Values) propOwner {
	if o, ok := propOwners()[v.Get("on")]; ok {
		return o
	}
	return propOwners()[onController]
}

// setPropertyAction returns the action that sets a property on any kind of object.
func setPropertyAction() Action {
	return Action{
		Name:   "set-property",
		Button: "Set property",
		Title: func(v url.Values) string {
			if o := propOwnerOf(v); o.noun != onController {
				return "Set a property of " + objectName(v, o.fields)
			}
			return "Set a cluster property"
		},
		Text: "The most specific setting applies: the properties of a volume override those of its group, " +
			"its node and the cluster.",
		Back:   func(v url.Values) Link { return propOwnerOf(v).back(v) },
		Split:  splitByPropOwner,
		Fields: propertyFields,
		Call: func(v url.Values) (Call, []FieldError) {
			key, value := strings.TrimSpace(v.Get("key")), strings.TrimSpace(v.Get("value"))
			invalid := checkRequired(v, "key")
			if prop.IsSecret(key) {
				invalid = append(invalid,
					FieldError{
						"key", "The value is a secret, which the web UI never displays. Set it on the command line.",
					})
			}
			o := propOwnerOf(v)
			body := v1.ControllerPropsModify{OverrideProps: map[string]string{key: value}}
			if value == "" {
				body = v1.ControllerPropsModify{DeleteProps: []string{key}}
			}
			return Call{Method: o.method, Path: o.path(v), Body: body, Command: o.command(v, key, value)}, invalid
		},
	}
}

func splitByPropOwner(v url.Values) []url.Values {
	if v.Get("on") != "volume" {
		return []url.Values{v}
	}
	return splitByVolume(v)
}

// command returns the command line that sets a property, or removes it if the value is empty.
func (o propOwner) command(v url.Values, key, value string) string {
	args := []string{"holdfast", o.noun, "set-property"}
	if strings.HasPrefix(value, "-") {
		args = append(args, "--")
	}
	for _, f := range o.fields {
		args = append(args, v.Get(f))
	}
	if args = append(args, key); value != "" {
		args = append(args, value)
	}
	return commandLine(args...)
}

// hiddenFields returns the fields that identify the object.
func (o propOwner) hiddenFields() []Field {
	out := []Field{hiddenField("on")}
	for _, name := range o.fields {
		out = append(out, hiddenField(name))
	}
	return out
}

func objectName(v url.Values, fields []string) string {
	if slices.Equal(fields, []string{"volume"}) {
		return volumeSubject(v)
	}
	var names []string
	for _, f := range slices.Backward(fields) {
		names = append(names, v.Get(f))
	}
	return strings.Join(names, " on ")
}

func propertyFields(f Facts, v url.Values) []Field {
	o := propOwnerOf(v)
	out := o.hiddenFields()
	key := Field{
		Name:  "key",
		Label: "Property",
		Kind:  "text",
		Help:  "Type part of the name. Custom properties start with Aux/.",
	}
	infos := prop.Infos(o.class)
	for _, k := range prop.Keys(o.class) {
		if i, ok := infos[k]; ok && !prop.IsSecret(k) {
			key.Options = append(key.Options, Option{k, i.Info})
		}
	}
	value := Field{
		Name:  "value",
		Label: "Value",
		Kind:  "text",
		Help:  "Leave empty to use the inherited or default value.",
	}
	k := strings.TrimSpace(v.Get("key"))
	if prop.IsSecret(k) {
		return append(out, key, secretField(value.Name, value.Label))
	}
	value.Value = o.props(f.World, v)[k]
	if p, ok := prop.Find(o.class, k); ok && p.Help != "" {
		key.Help, value.Help = p.Help+".", describe.Capitalize(p.Constraint.Description())+
			"; leave empty to use the inherited or default value."
	}
	return append(out, key, value)
}

func secretField(name, label string) Field { return Field{Name: name, Label: label, Kind: "password"} }

// passphraseAction returns an action on the master passphrase.
func passphraseAction(
	name, button, title, text, method, subcommand string, body func(url.Values) any, fields ...Field,
) Action {
	return Action{
		Name:     name,
		Button:   button,
		Text:     text,
		SkipPlan: true,
		Back:     settingsLink,
		Title:    func(url.Values) string { return title },
		Fields:   func(Facts, url.Values) []Field { return fields },
		Call: func(v url.Values) (Call, []FieldError) {
			var names []string
			for _, f := range fields {
				names = append(names, f.Name)
			}
			invalid := checkRequired(v, names...)
			if len(invalid) == 0 && v.Get("new") != v.Get("again") {
				// The input is not visible, and a mistyped passphrase would make the data inaccessible.
				invalid = []FieldError{{"again", "The passphrases do not match. Enter the new passphrase twice."}}
			}
			return Call{
				Method:  method,
				Path:    "/v1/encryption/passphrase",
				Body:    body(v),
				Command: "holdfast encryption " + subcommand,
			}, invalid
		},
	}
}

func unlockAction() Action {
	return passphraseAction("unlock", "Unlock", "Enter the master passphrase",
		"Encrypted volumes become available once the passphrase is entered.", "PATCH", "enter-passphrase",
		func(v url.Values) any { return v.Get("passphrase") }, secretField("passphrase", "Master passphrase"))
}

func createPassphraseAction() Action {
	return passphraseAction("create-passphrase", "Set passphrase", "Set the master passphrase",
		"The master passphrase protects the keys of encrypted volumes. Keep it safe: without it, "+
			"their data is lost after the controller restarts.", "POST", "create-passphrase",
		func(v url.Values) any {
			return v1.PassPhraseCreate{NewPassphrase: v.Get("new")}
		}, secretField("new", "Master passphrase"), secretField("again", "Repeat passphrase"))
}

func changePassphraseAction() Action {
	return passphraseAction("change-passphrase", "Change passphrase", "Change the master passphrase",
		"Volumes remain available, and their keys do not change.", "PUT", "modify-passphrase",
		func(v url.Values) any {
			return v1.PassPhraseCreate{NewPassphrase: v.Get("new"), OldPassphrase: v.Get("old")}
		},
		secretField("old", "Current passphrase"), secretField("new", "New passphrase"),
		secretField("again", "Repeat new passphrase"))
}

func logLevelAction() Action {
	return Action{
		Name:   "log-level",
		Button: "Set log level",
		Back:   settingsLink,
		Title:  func(url.Values) string { return "Change the log level" },
		Text:   "The level applies until the process restarts.",
		Fields: func(Facts, url.Values) []Field {
			level := Field{
				Name:  "level",
				Label: "Level",
				Kind:  "select",
				Value: "INFO",
				Options: []Option{{"ERROR", "errors"}, {"WARN", "warnings"}, {"INFO", "info"},
					{"DEBUG", "debug"}, {"TRACE", "trace"}},
			}
			return []Field{level, {
				Name:    "where",
				Label:   "Apply to",
				Kind:    "select",
				Options: []Option{{"", "the controller"}, {"all", "the controller and all satellites"}},
			}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			log := v1.ControllerConfigLog{Level: v1.LogLevel(v.Get("level"))}
			args := []string{"holdfast", "controller", "set-log-level"}
			if v.Get("where") == "all" {
				log, args = v1.ControllerConfigLog{LevelGlobal: log.Level}, append(args, "--global")
			}
			return Call{
				Method:  "PUT",
				Path:    "/v1/controller/config",
				Body:    v1.ControllerConfig{Log: &log},
				Command: commandLine(append(args, v.Get("level"))...),
			}, checkRequired(v, "level")
		},
	}
}

func revokeTokenAction() Action {
	return Action{
		Name:   "revoke-token",
		Button: "Revoke token",
		Back:   settingsLink,
		Title:  func(v url.Values) string { return "Revoke token " + v.Get("token") },
		Text:   "The token can no longer be used.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("token")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "DELETE",
				Path:    apiPath("controller", "auth", "token", v.Get("token")),
				Command: commandLine("holdfast", "token", "delete", v.Get("token")),
			}, nil
		},
	}
}
