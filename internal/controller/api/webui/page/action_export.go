package page

import (
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

func exportActions() []Action {
	stop := onExport("stop-export", "Stop it", "Stop ", "Clients lose their connection. The data stays.", "POST", "stop")
	remove := onExport("delete-export", "Delete it and its data", "Delete ", "Clients lose their connection, and all data of the export is destroyed. This cannot be undone.", "DELETE", "")
	remove.Confirm = func(_ Facts, v url.Values) string { return v.Get("export") }
	return []Action{addExport(), onExport("start-export", "Start it", "Start ", "The nodes with its data agree on one that serves it.", "POST", "start"), stop, remove}
}

func toExports(url.Values) Link { return Link{"Exports", "/protection/exports"} }

// gatewayPath makes a path of the gateway's part of the API.
func gatewayPath(parts ...string) string { return "/api/v2" + strings.TrimPrefix(at(parts...), "/v1") }

// protocolWord is how the command line names a protocol.
func protocolWord(kind string) string {
	if kind == string(model.TargetNVMe) {
		return "nvme"
	}
	return kind
}

func onExport(action, verb, title, text, method, step string) Action {
	return Action{Name: action, Verb: verb, Text: text, Back: toExports,
		Title:  func(v url.Values) string { return title + v.Get("export") },
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("kind"), hidden("export")} },
		Call: func(v url.Values) (Call, []Wrong) {
			path, word := gatewayPath(v.Get("kind"), v.Get("export")), "delete"
			if step != "" {
				path, word = path+"/"+step, step
			}
			return Call{Method: method, Path: path, Command: command("holdfast", "gateway", protocolWord(v.Get("kind")), word, v.Get("export"))}, nil
		}}
}

func addExport() Action {
	return Action{Name: "add-export", Verb: "Make the export", Back: toExports, Title: func(url.Values) string { return "New export" },
		Text: "A volume that clients outside of the cluster use over the network. It moves to another node when the one that serves it fails.",
		Fields: func(f Facts, v url.Values) []Field {
			kind := Field{Name: "kind", Label: "Protocol", Kind: "select", Options: []Option{{string(model.TargetNFS), "NFS: files"}, {string(model.TargetISCSI), "iSCSI: a disk"},
				{string(model.TargetNVMe), "NVMe/TCP: a disk"}}}
			return []Field{kind, {Name: "name", Label: "Name", Kind: "text", Help: "for iSCSI an IQN such as iqn.2031-01.com.example:vm, for NVMe/TCP an NQN"},
				{Name: "address", Label: "Service address", Kind: "text", Help: "an unused one of the clients' network, with its prefix: 10.0.0.99/24"},
				{Name: "size", Label: "Size", Kind: "size", Help: "such as 20G or 500M"}, groupField(f)}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			wrong := needed(v, "name", "address", "size", "group")
			kib, err := name.ParseSizeKiB(v.Get("size"), "G")
			if err != nil && v.Get("size") != "" {
				wrong = append(wrong, Wrong{"size", describe.Capitalize(err.Error()) + "."})
			}
			id, addr := strings.TrimSpace(v.Get("name")), strings.TrimSpace(v.Get("address"))
			t := v1.GatewayTarget{ResourceGroup: v.Get("group"), Volumes: []v1.GatewayVolume{{Number: 1, SizeKiB: kib}}}
			switch model.TargetKind(v.Get("kind")) {
			case model.TargetISCSI:
				t.IQN, t.ServiceIPs = id, []string{addr}
			case model.TargetNVMe:
				t.NQN, t.ServiceIP = id, addr
			default:
				t.Name, t.ServiceIP, t.Volumes[0].ExportPath = id, addr, "/"
			}
			return Call{Method: "POST", Path: gatewayPath(v.Get("kind")), Body: t,
				Command: command("holdfast", "gateway", protocolWord(v.Get("kind")), "create", id, addr, sizeArg(kib), "--resource-group", v.Get("group"))}, wrong
		}}
}
