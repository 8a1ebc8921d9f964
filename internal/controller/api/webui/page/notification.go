package page

import (
	"cmp"
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Notifications is the page of the receivers and the silences.
type Notifications struct {
	Receivers []v1.NotificationReceiver
	Silences  []v1.Silence
}

// BuildNotifications builds the notifications page.
func BuildNotifications(f Facts) Notifications {
	return Notifications{notification.Receivers(f.World), notification.Silences(f.World, f.Now)}
}

func notificationsLink(url.Values) Link { return Link{"Notifications", "/activity/notifications"} }

func notificationActions() []Action {
	// named returns an action on the receiver or the silence in the field "id".
	named := func(name, button, text string, call func(id string) Call) Action {
		return Action{Name: name, Button: button, Text: text, SkipPlan: true, Back: notificationsLink,
			Title:  func(v url.Values) string { return button + " " + v.Get("id") },
			Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("id")} },
			Call:   func(v url.Values) (Call, []FieldError) { return call(v.Get("id")), nil }}
	}
	return []Action{addReceiverAction(), addSilenceAction(),
		named("test-receiver", "Test receiver", "A test notification is sent at once.", func(id string) Call {
			return Call{Method: "POST", Path: apiPath("notifications", "receivers", id, "test"),
				Command: commandLine("holdfast", "notification", "test", id)}
		}),
		named("delete-receiver", "Delete receiver", "Its queued notifications are discarded.", func(id string) Call {
			return Call{Method: "DELETE", Path: apiPath("notifications", "receivers", id),
				Command: commandLine("holdfast", "notification", "delete", id)}
		}),
		named("end-silence", "End silence", "Alerts that are still active are then sent.", func(id string) Call {
			return Call{Method: "DELETE", Path: apiPath("notifications", "silences", id),
				Command: commandLine("holdfast", "notification", "silence", "delete", id)}
		}),
	}
}

func addReceiverAction() Action {
	return Action{Name: "add-receiver", Button: "Add receiver", SkipPlan: true, Back: notificationsLink,
		Title: func(url.Values) string { return "Add a receiver" },
		Text:  "The receiver is notified when an alert has lasted 30 seconds, and when it is resolved.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{{Name: "name", Label: "Name", Kind: "text"},
				{Name: "type", Label: "Kind", Kind: "select", Options: []Option{{v1.ReceiverWebhook, "Webhook"},
					{v1.ReceiverSlack, "Slack or compatible"}, {v1.ReceiverEmail, "E-mail"},
					{v1.ReceiverAlertmanager, "Alertmanager"}}},
				{Name: "secret", Label: "URL", Kind: "password", Help: "For e-mail: smtp://USER:PASSWORD@HOST:587"},
				{Name: "from", Label: "Sender", Kind: "text", Help: "Only for e-mail"},
				{Name: "to", Label: "Recipients", Kind: "text", Help: "Only for e-mail; separated by commas"},
				{Name: "severity", Label: "Alerts", Kind: "select",
					Options: []Option{{"", "all"}, {v1.AlertCritical, "only critical"}}}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			body := v1.NotificationReceiver{Name: strings.TrimSpace(v.Get("name")),
				Kind: cmp.Or(v.Get("type"), v1.ReceiverWebhook), SecretURL: strings.TrimSpace(v.Get("secret"))}
			o := options{values: v, args: []string{"holdfast", "notification", "create", body.Kind, body.Name}}
			body.From = *cmp.Or(o.text("from"), new(""))
			body.To = strings.Fields(strings.ReplaceAll(v.Get("to"), ",", " "))
			for _, to := range body.To {
				o.args = append(o.args, "--to", to)
			}
			body.CriticalOnly = v.Get("severity") == v1.AlertCritical
			if body.CriticalOnly {
				o.args = append(o.args, "--critical-only")
			}
			return Call{Method: "POST", Path: "/v1/notifications/receivers", Body: body,
				Command: commandLine(o.args...)}, checkRequired(v, "name", "secret")
		}}
}

func addSilenceAction() Action {
	return Action{Name: "add-silence", Button: "Silence", Back: notificationsLink,
		Title: func(url.Values) string { return "Silence alerts" },
		Text:  "The alerts are still shown here, but no notifications are sent for them.",
		Fields: func(f Facts, _ url.Values) []Field {
			kinds := []Option{{"", "all"}}
			for _, kind := range v1.AlertKinds() {
				kinds = append(kinds, Option{kind, kind})
			}
			nodes := nodeOptions(f.World, func(*model.Node) bool { return true })
			return []Field{{Name: "duration", Label: "Duration", Kind: "text", Value: "2h", Help: "Such as 30m or 2d"},
				{Name: "kind", Label: "Kind of alert", Kind: "select", Options: kinds},
				{Name: "node", Label: "Node", Kind: "select", Options: append([]Option{{"", "all"}}, nodes...)},
				{Name: "resource", Label: "Volume", Kind: "text", Help: "Leave empty for all"},
				{Name: "comment", Label: "Comment", Kind: "text"}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			duration := cmp.Or(strings.TrimSpace(v.Get("duration")), "2h")
			o := options{values: v, args: []string{"holdfast", "notification", "silence", "create", duration}}
			get := func(name string) string { return *cmp.Or(o.text(name), new("")) }
			body := v1.Silence{Duration: duration, Node: get("node"), Resource: get("resource"),
				AlertKind: get("kind"), Comment: get("comment")}
			return Call{Method: "POST", Path: "/v1/notifications/silences", Body: body,
				Command: commandLine(o.args...)}, nil
		}}
}
