package page

import (
	"net/url"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func settingActions() []Action {
	return []Action{setProperty(), unlock(), firstPassphrase(), changePassphrase(), logLevel(), revokeToken()}
}

func toSettings(url.Values) Link { return Link{"Settings", "/settings"} }

// onController is the value of the field "on" for properties of the whole cluster.
const onController = "controller"

// owner is a kind of object that has properties.
type owner struct {
	class prop.Class
	// noun is the object's command, and fields name the object in a form.
	noun   string
	fields []string
	method string
	path   func(url.Values) string
	props  func(*model.World, url.Values) map[string]string
	back   func(url.Values) Link
}

func owners() map[string]owner {
	return map[string]owner{
		onController: {prop.Controller, "controller", nil, "POST", func(url.Values) string { return "/v1/controller/properties" },
			func(w *model.World, _ url.Values) map[string]string { return w.Props() }, toSettings},
		"node": {prop.Node, "node", []string{"node"}, "PUT", func(v url.Values) string { return at("nodes", v.Get("node")) },
			func(w *model.World, v url.Values) map[string]string {
				if n, ok := w.Nodes.Get(v.Get("node")); ok {
					return n.Props
				}
				return nil
			}, toNode},
		"pool": {prop.StoragePool, "storage-pool", []string{"node", "pool"}, "PUT", func(v url.Values) string { return at("nodes", v.Get("node"), "storage-pools", v.Get("pool")) },
			func(w *model.World, v url.Values) map[string]string {
				if p, ok := w.Pools.Get(v.Get("node"), v.Get("pool")); ok {
					return p.Props
				}
				return nil
			}, toStorage},
		"group": {prop.ResourceGroup, "resource-group", []string{"group"}, "PUT", func(v url.Values) string { return at("resource-groups", v.Get("group")) },
			func(w *model.World, v url.Values) map[string]string {
				if g, ok := w.Groups.Get(v.Get("group")); ok {
					return g.Props
				}
				return nil
			}, toGroups},
		"volume": {prop.ResourceDefinition, "resource-definition", []string{"volume"}, "PUT", func(v url.Values) string { return at("resource-definitions", v.Get("volume")) },
			func(w *model.World, v url.Values) map[string]string {
				if d, ok := w.Definitions.Get(v.Get("volume")); ok {
					return d.Props
				}
				return nil
			}, toVolume},
	}
}

func ownerOf(v url.Values) owner {
	if o, ok := owners()[v.Get("on")]; ok {
		return o
	}
	return owners()[onController]
}

// setProperty sets a property of whatever has some.
func setProperty() Action {
	return Action{Name: "set-property", Verb: "Set it",
		Title: func(v url.Values) string {
			if o := ownerOf(v); o.noun != onController {
				return "Change a setting of " + volumesOr(v, o.fields)
			}
			return "Change a setting of the cluster"
		},
		Text: "What is closer to a volume counts: its own settings before those of its group, its node and the cluster.",
		Back: func(v url.Values) Link { return ownerOf(v).back(v) },
		Each: func(v url.Values) []url.Values {
			if v.Get("on") != "volume" {
				return []url.Values{v}
			}
			return eachOf("volume")(v)
		},
		Fields: propertyFields,
		Call: func(v url.Values) (Call, []Wrong) {
			key, value := strings.TrimSpace(v.Get("key")), strings.TrimSpace(v.Get("value"))
			wrong := needed(v, "key")
			if prop.IsSecret(key) {
				wrong = append(wrong, Wrong{"key", "Its value is a secret, which no page shows: set it on the command line."})
			}
			o := ownerOf(v)
			words := []string{"linstor", o.noun, "set-property"}
			if strings.HasPrefix(value, "-") {
				words = append(words, "--")
			}
			for _, f := range o.fields {
				words = append(words, v.Get(f))
			}
			body := v1.ControllerPropsModify{OverrideProps: map[string]string{key: value}}
			words = append(words, key, value)
			if value == "" {
				body, words = v1.ControllerPropsModify{DeleteProps: []string{key}}, words[:len(words)-1]
			}
			return Call{Method: o.method, Path: o.path(v), Body: body, Command: command(words...)}, wrong
		}}
}

func volumesOr(v url.Values, fields []string) string {
	if slices.Equal(fields, []string{"volume"}) {
		return volumes(v)
	}
	var names []string
	for _, f := range slices.Backward(fields) {
		names = append(names, v.Get(f))
	}
	return strings.Join(names, " on ")
}

func propertyFields(f Facts, v url.Values) []Field {
	o := ownerOf(v)
	out := []Field{hidden("on")}
	for _, name := range o.fields {
		out = append(out, hidden(name))
	}
	key := Field{Name: "key", Label: "Setting", Kind: "text", Help: "Type a part of its name; names that begin with Aux/ are your own."}
	infos := prop.Infos(o.class)
	for _, k := range prop.Keys(o.class) {
		if i, ok := infos[k]; ok && !prop.IsSecret(k) {
			key.Options = append(key.Options, Option{k, i.Info})
		}
	}
	value := Field{Name: "value", Label: "Value", Kind: "text", Help: "Leave it empty for what holds without it."}
	k := strings.TrimSpace(v.Get("key"))
	if prop.IsSecret(k) {
		return append(out, key, secret(value.Name, value.Label))
	}
	value.Value = o.props(f.World, v)[k]
	if p, ok := prop.Find(o.class, k); ok && p.Help != "" {
		key.Help, value.Help = p.Help+".", describe.Capitalize(p.Rule.Description())+"; empty for what holds without it."
	}
	return append(out, key, value)
}

func secret(name, label string) Field { return Field{Name: name, Label: label, Kind: "password"} }

// passphrase is an action on the master passphrase.
func passphrase(name, verb, title, text, method, cli string, body func(url.Values) any, fields ...Field) Action {
	return Action{Name: name, Verb: verb, Text: text, AtOnce: true, Back: toSettings, Title: func(url.Values) string { return title },
		Fields: func(Facts, url.Values) []Field { return fields },
		Call: func(v url.Values) (Call, []Wrong) {
			var names []string
			for _, f := range fields {
				names = append(names, f.Name)
			}
			wrong := needed(v, names...)
			if len(wrong) == 0 && v.Get("new") != v.Get("again") {
				// Nobody sees what was typed, and a passphrase that nobody knows loses the data.
				wrong = []Wrong{{"again", "The two differ. Type the new passphrase twice."}}
			}
			return Call{Method: method, Path: "/v1/encryption/passphrase", Body: body(v), Command: "linstor encryption " + cli}, wrong
		}}
}

func unlock() Action {
	return passphrase("unlock", "Unlock", "Enter the master passphrase", "Encrypted volumes can be used once it is entered.", "PATCH", "enter-passphrase",
		func(v url.Values) any { return v.Get("passphrase") }, secret("passphrase", "Master passphrase"))
}

func firstPassphrase() Action {
	return passphrase("first-passphrase", "Set it", "Set the master passphrase",
		"It protects the keys of encrypted volumes. Keep it safe: without it their data is lost once the controller was started anew.", "POST", "create-passphrase",
		func(v url.Values) any { return v1.PassPhraseCreate{NewPassphrase: v.Get("new")} }, secret("new", "Master passphrase"), secret("again", "The same once more"))
}

func changePassphrase() Action {
	return passphrase("change-passphrase", "Change it", "Change the master passphrase", "Volumes stay in use, and their keys stay the same.", "PUT", "modify-passphrase",
		func(v url.Values) any {
			return v1.PassPhraseCreate{NewPassphrase: v.Get("new"), OldPassphrase: v.Get("old")}
		},
		secret("old", "Present passphrase"), secret("new", "New passphrase"), secret("again", "The new passphrase once more"))
}

func logLevel() Action {
	return Action{Name: "log-level", Verb: "Set it", Back: toSettings, Title: func(url.Values) string { return "Change how much is logged" },
		Text: "It holds until the program is started anew.",
		Fields: func(Facts, url.Values) []Field {
			level := Field{Name: "level", Label: "Level", Kind: "select", Value: "INFO", Options: []Option{{"ERROR", "errors"}, {"WARN", "and warnings"}, {"INFO", "and what happens"},
				{"DEBUG", "and how it happens"}, {"TRACE", "everything"}}}
			return []Field{level, {Name: "where", Label: "Of", Kind: "select", Options: []Option{{"", "the controller"}, {"all", "the controller and all satellites"}}}}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			log, words := v1.ControllerConfigLog{Level: v1.LogLevel(v.Get("level"))}, []string{"linstor", "controller", "set-log-level"}
			if v.Get("where") == "all" {
				log, words = v1.ControllerConfigLog{LevelGlobal: log.Level}, append(words, "--global")
			}
			return Call{Method: "PUT", Path: "/v1/controller/config", Body: v1.ControllerConfig{Log: &log}, Command: command(append(words, v.Get("level"))...)}, needed(v, "level")
		}}
}

func revokeToken() Action {
	return Action{Name: "revoke-token", Verb: "Revoke the token", Back: toSettings, Title: func(v url.Values) string { return "Revoke token " + v.Get("token") },
		Text:   "Nobody gets in with it any more.",
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("token")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "DELETE", Path: at("controller", "auth", "token", v.Get("token")), Command: command("holdfast", "token", "delete", v.Get("token"))}, nil
		}}
}
