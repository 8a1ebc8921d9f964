package page

import (
	"net/url"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Values of the field "access". The API takes an empty list of clients to mean all hosts, so a form sends one only for
// accessEveryone.
const (
	accessListed   = "listed"
	accessEveryone = "everyone"
)

// accessFields returns the fields that select the clients of an export.
func accessFields(kind model.TargetKind) []Field {
	everyone := Option{accessEveryone, "Every host that can reach the address"}
	access := Field{Name: "access", Label: "Access", Kind: "select", Value: accessListed,
		Options: []Option{{accessListed, "Only the allowed clients"}, everyone}}
	clients := Field{Name: "clients", Label: "Allowed clients", Kind: "text"}
	switch kind {
	case model.TargetNFS:
		clients.Help = "Networks, separated by commas, such as 10.0.0.0/24; a single host is 10.0.0.5/32"
	case model.TargetISCSI:
		clients.Help = "Initiator names, separated by commas; see /etc/iscsi/initiatorname.iscsi on each client"
	case model.TargetNVMe:
		clients.Help = "Networks such as 10.0.0.5/32, and host NQNs from /etc/nvme/hostnqn, separated by commas. " +
			"Any host can claim an NQN, so list a network."
	}
	return []Field{access, clients}
}

// setClients copies the allowed clients from a form to a target.
func (o *options) setClients(kind model.TargetKind, t *v1.GatewayTarget) {
	clients, isOpen := splitList(o.values.Get("clients")), o.values.Get("access") == accessEveryone
	reject := func(field, message string) { o.invalid = append(o.invalid, FieldError{field, message}) }
	switch {
	case isOpen && len(clients) > 0:
		reject("clients", "The list has no effect if every host has access. Empty it, or change the access.")
	case !isOpen && len(clients) == 0:
		reject("clients", "No client is allowed. Enter at least one, or give every host access.")
	default:
		t.AllowedInitiators, t.AllowedIPs = sortClients(kind, clients)
		if kind != model.TargetNFS {
			o.args = append(o.args, "--allowed-initiators", strings.Join(t.AllowedInitiators, ","))
		}
		if kind != model.TargetISCSI {
			o.args = append(o.args, "--allowed-ips", strings.Join(t.AllowedIPs, ","))
		}
		for _, text := range t.WidenedClients() {
			reject("clients", text)
		}
	}
}

// sortClients separates the names of initiators from networks. A list is nil if the protocol has none.
func sortClients(kind model.TargetKind, clients []string) (names, networks []string) {
	switch kind {
	case model.TargetISCSI:
		return clients, nil
	case model.TargetNFS:
		return nil, clients
	case model.TargetNVMe:
		names, networks = []string{}, []string{}
	}
	for _, client := range clients {
		if strings.HasPrefix(client, "nqn.") {
			names = append(names, client)
		} else {
			networks = append(networks, client)
		}
	}
	return names, networks
}

func chapFields(help string) []Field {
	return []Field{{Name: "username", Label: "CHAP user name", Kind: "text", Help: help},
		secretField("password", "CHAP password")}
}

// setCHAP copies the CHAP credentials from a form to a target. The command prompts for the password.
func (o *options) setCHAP(t *v1.GatewayTarget) {
	t.Username, t.Password = strings.TrimSpace(o.values.Get("username")), o.values.Get("password")
	if t.Username != "" || t.Password != "" {
		o.invalid = append(o.invalid, checkRequired(o.values, "username", "password")...)
		o.args = append(o.args, "--username", t.Username, "--password")
	}
}

// openExportWarning warns if a form leaves an export open to all hosts.
func openExportWarning(f Facts, kind model.TargetKind, v url.Values) string {
	var t v1.GatewayTarget
	t.AllowedInitiators, t.AllowedIPs = sortClients(kind, splitList(v.Get("clients")))
	if stored, ok := f.World.Targets.Get(string(kind), v.Get("export")); ok {
		t.Username = stored.Username
	}
	switch {
	case t.IsOpen():
		return "Every host that can reach the address can read and overwrite the data."
	case t.TrustsNames() && kind == model.TargetNVMe:
		return "Every host that claims an allowed NQN can read and overwrite the data. Also list a network."
	}
	return ""
}

func editExportAction() Action {
	return Action{
		Name:   "edit-export",
		Button: "Save export",
		Back:   exportsLink,
		Title:  func(v url.Values) string { return "Edit export " + v.Get("export") },
		Text:   "The clients' I/O pauses briefly, as in a failover. Clients that are no longer allowed lose access.",
		Warn:   func(f Facts, v url.Values) string { return openExportWarning(f, model.TargetKind(v.Get("kind")), v) },
		Fields: editExportFields,
		Call: func(v url.Values) (Call, []FieldError) {
			kind := model.TargetKind(v.Get("kind"))
			o := options{values: v, invalid: checkEdited(v),
				args: []string{"holdfast", "gateway", protocolCommand(v.Get("kind")), "modify", v.Get("export")}}
			var t v1.GatewayTarget
			if addresses := o.edited("service-ips"); addresses != nil {
				t.ServiceIPs = splitList(*addresses)
				if len(t.ServiceIPs) == 0 {
					o.invalid = append(o.invalid, FieldError{"service-ips", requiredMessage})
				}
			}
			if isEdited(v, "access", "clients") {
				o.setClients(kind, &t)
			}
			return Call{Method: "PUT", Path: gatewayPath(v.Get("kind"), v.Get("export")), Body: t,
				Command: commandLine(o.args...)}, o.invalid
		},
	}
}

func editExportFields(f Facts, v url.Values) []Field {
	out := []Field{hiddenField("kind"), hiddenField("export")}
	t, ok := f.World.Targets.Get(v.Get("kind"), v.Get("export"))
	if !ok {
		return out
	}
	out = append(out, Field{Name: "service-ips", Label: "Service addresses", Kind: "text",
		Value: strings.Join(t.Addresses, ", "), Help: "With prefix length, separated by commas"})
	access := accessFields(t.Kind)
	access[1].Value = strings.Join(slices.Concat(t.Allowed, t.Networks), ", ")
	if access[1].Value == "" {
		access[0].Value = accessEveryone
	}
	return editFields(append(out, access...)...)
}

func setCHAPAction() Action {
	return Action{
		Name:     "set-chap",
		Button:   "Set CHAP credentials",
		SkipPlan: true,
		Back:     exportsLink,
		Title:    func(v url.Values) string { return "Set the CHAP credentials of " + v.Get("export") },
		Text: "Clients must log in again with these credentials, so configure them there first. " +
			"CHAP cannot be disabled again.",
		Fields: func(Facts, url.Values) []Field { return append(chapFields(""), hiddenField("export")) },
		Call: func(v url.Values) (Call, []FieldError) {
			o := options{values: v, args: []string{"holdfast", "gateway", "iscsi", "modify", v.Get("export")}}
			var t v1.GatewayTarget
			o.setCHAP(&t)
			return Call{Method: "PUT", Path: gatewayPath(string(model.TargetISCSI), v.Get("export")), Body: t,
				Command: commandLine(o.args...)}, checkRequired(v, "username", "password")
		},
	}
}
