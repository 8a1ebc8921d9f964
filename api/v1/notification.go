package v1

import "cmp"

// The types in this file are Holdfast extensions.

// Values of NotificationReceiver.Kind.
const (
	ReceiverWebhook      = "webhook"
	ReceiverSlack        = "slack"
	ReceiverEmail        = "email"
	ReceiverAlertmanager = "alertmanager"
)

// ReceiverKinds returns all kinds of receivers.
func ReceiverKinds() []string {
	return []string{ReceiverWebhook, ReceiverSlack, ReceiverEmail, ReceiverAlertmanager}
}

// NotificationReceiver is a destination for alerts.
type NotificationReceiver struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	// SecretURL has the scheme http or https, or for e-mail smtp or smtps. It may contain a user and a password, and is
	// never displayed.
	SecretURL string `json:"secret_url,omitempty"`
	// From and To are e-mail addresses.
	From string   `json:"from,omitempty"`
	To   []string `json:"to,omitempty"`
	// CriticalOnly omits warnings.
	CriticalOnly bool `json:"critical_only,omitempty"`
	// Status appears only in responses.
	Status ReceiverStatus `json:"status,omitzero"`
}

// ReceiverStatus is the state of the deliveries to a receiver.
type ReceiverStatus struct {
	// Address is the scheme and the host of the URL.
	Address string `json:"address"`
	// Pending counts the queued notifications.
	Pending int `json:"pending"`
	// Delivered is the Unix time of the last delivery in milliseconds, or 0.
	Delivered int64 `json:"delivered,omitempty"`
	// Problem is why deliveries are failing.
	Problem string `json:"problem,omitempty"`
}

// Silence suppresses the notifications of the alerts that match all of its nonempty fields.
type Silence struct {
	AlertKind string `json:"alert_kind,omitempty"`
	Node      string `json:"node,omitempty"`
	Resource  string `json:"resource,omitempty"`
	Comment   string `json:"comment,omitempty"`
	// Duration, such as "2h", appears only in requests.
	Duration string `json:"duration,omitempty"`
	// ID and Until, a Unix time in milliseconds, appear only in responses.
	ID    string `json:"id,omitempty"`
	Until int64  `json:"until,omitempty"`
}

// Scope describes the alerts that the silence matches.
func (s Silence) Scope() string {
	out := cmp.Or(s.AlertKind, "all") + " alerts"
	if s.Resource != "" {
		out += " of " + s.Resource
	}
	if s.Node != "" {
		out += " on " + s.Node
	}
	return out
}

// Values of Notification.Status.
const (
	NotificationFiring   = "firing"
	NotificationResolved = "resolved"
	NotificationTest     = "test"
)

// Notification is the body of a webhook. It describes the alerts that have the same root cause.
type Notification struct {
	// ID is the same if a delivery is repeated.
	ID string `json:"id"`
	// Cluster is the ID of the cluster.
	Cluster string `json:"cluster"`
	// ClusterName is the value of the controller property Holdfast/ClusterName.
	ClusterName string `json:"cluster_name,omitempty"`
	// Group identifies the root cause, such as "offline/alpha", from its first notification to its resolution.
	Group    string `json:"group"`
	Status   string `json:"status"`
	Severity string `json:"severity"`
	Title    string `json:"title"`
	// Timestamp is the Unix time of the change in milliseconds, and Started that of the group's first notification.
	Timestamp int64 `json:"timestamp"`
	Started   int64 `json:"started,omitempty"`
	// Alerts starts with the root cause. MoreAlerts counts the omitted alerts.
	Alerts     []Alert `json:"alerts"`
	MoreAlerts int     `json:"more_alerts,omitempty"`
}
