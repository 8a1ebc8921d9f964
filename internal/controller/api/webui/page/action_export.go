package page

import (
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

func exportActions() []Action {
	stop := exportAction("stop-export", "Stop export", "Stop ", "Clients are disconnected. The data is kept.",
		"POST", "stop")
	remove := exportAction("delete-export", "Delete export and data", "Delete ",
		"Clients are disconnected, and all data of the export is destroyed. This cannot be undone.", "DELETE", "")
	remove.Confirm = func(_ Facts, v url.Values) string { return v.Get("export") }
	return []Action{
		addExportAction("add-export", model.TargetNFS, ""),
		addExportAction("add-iscsi-export", model.TargetISCSI, "An IQN, such as iqn.2026-01.com.example:vm"),
		addExportAction("add-nvme-export", model.TargetNVMe, "An NQN, such as example:nvme:vm"),
		editExportAction(), setCHAPAction(), exportAction("start-export", "Start export", "Start ",
			"One of the nodes that have the data is selected to serve the export.", "POST", "start"), stop, remove,
	}
}

func exportsLink(url.Values) Link { return Link{"Exports", "/exports"} }

// gatewayPath builds a path of the gateway API.
func gatewayPath(parts ...string) string {
	return "/api/v2" + strings.TrimPrefix(apiPath(parts...), "/v1")
}

// protocolCommand returns the name of a protocol on the command line.
func protocolCommand(kind string) string {
	if kind == string(model.TargetNVMe) {
		return "nvme"
	}
	return kind
}

func exportAction(action, button, title, text, method, operation string) Action {
	return Action{Name: action, Button: button, Text: text, Back: exportsLink,
		Title:  func(v url.Values) string { return title + v.Get("export") },
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("kind"), hiddenField("export")} },
		Call: func(v url.Values) (Call, []FieldError) {
			path, subcommand := gatewayPath(v.Get("kind"), v.Get("export")), "delete"
			if operation != "" {
				path, subcommand = path+"/"+operation, operation
			}
			return Call{
				Method: method,
				Path:   path,
				Command: commandLine("holdfast", "gateway", protocolCommand(v.Get("kind")), subcommand,
					v.Get("export")),
			}, nil
		}}
}

// addExportAction returns the action that creates an export. Each protocol has its own, because their access controls
// differ.
func addExportAction(action string, kind model.TargetKind, nameHelp string) Action {
	return Action{
		Name:     action,
		Button:   "Create export",
		Back:     exportsLink,
		SkipPlan: kind == model.TargetISCSI,
		Title:    func(url.Values) string { return "New " + protocolName(kind) + " export" },
		Text: "An export makes a new volume available to clients outside the cluster. " +
			"It fails over to another node if the serving node fails.",
		Warn: func(f Facts, v url.Values) string { return openExportWarning(f, kind, v) },
		Fields: func(f Facts, _ url.Values) []Field {
			out := append([]Field{{Name: "name", Label: "Name", Kind: "text", Help: nameHelp},
				{Name: "address", Label: "Service address", Kind: "text",
					Help: "An unused address in the clients' network, with prefix length, such as 10.0.0.99/24"},
				{Name: "size", Label: "Size", Kind: "size", Help: "For example, 20G or 500M"}, groupField(f)},
				accessFields(kind)...)
			if kind == model.TargetISCSI {
				out = append(out, chapFields("Optional, but any host can claim the name of an allowed initiator")...)
			}
			return out
		},
		Call: func(v url.Values) (Call, []FieldError) { return addExportCall(kind, v) },
	}
}

func addExportCall(kind model.TargetKind, v url.Values) (Call, []FieldError) {
	invalid := checkRequired(v, "name", "address", "size", "group")
	kib, err := name.ParseSizeKiB(v.Get("size"), "G")
	if err != nil && v.Get("size") != "" {
		invalid = append(invalid, FieldError{"size", describe.Capitalize(err.Error()) + "."})
	}
	id, addr := strings.TrimSpace(v.Get("name")), strings.TrimSpace(v.Get("address"))
	t := v1.GatewayTarget{ResourceGroup: v.Get("group"), Volumes: []v1.GatewayVolume{{Number: 1, SizeKiB: kib}}}
	switch kind {
	case model.TargetISCSI:
		t.IQN, t.ServiceIPs = id, []string{addr}
	case model.TargetNVMe:
		t.NQN, t.ServiceIP = id, addr
	default:
		t.Name, t.ServiceIP, t.Volumes[0].ExportPath = id, addr, "/"
	}
	o := options{values: v, invalid: invalid, args: []string{"holdfast", "gateway", protocolCommand(string(kind)),
		"create", id, addr, sizeArg(kib), "--resource-group", v.Get("group")}}
	o.setClients(kind, &t)
	if kind == model.TargetISCSI {
		o.setCHAP(&t)
	}
	return Call{Method: "POST", Path: gatewayPath(string(kind)), Body: t, Command: commandLine(o.args...)}, o.invalid
}
