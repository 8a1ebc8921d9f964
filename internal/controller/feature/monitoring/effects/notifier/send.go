package notifier

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/google/uuid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	sendTimeout = 15 * time.Second
	// alertLifetime is how long Alertmanager keeps an alert without a reminder. It outlasts a controller's reboot.
	alertLifetime = 15 * time.Minute
)

// Sender speaks the protocols of the receivers.
type Sender struct {
	// Transport replaces the network for HTTP, for tests.
	Transport http.RoundTripper
}

// Send delivers a notification. Only Alertmanager accepts several. The error contains no secret part of the URL.
func (s Sender) Send(ctx context.Context, r v1.NotificationReceiver, batch ...v1.Notification) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	target, err := url.Parse(r.SecretURL)
	if err != nil {
		return errors.New("its URL is not valid")
	}
	switch n := batch[0]; r.Kind {
	case v1.ReceiverEmail:
		err = sendMail(ctx, target, r, n)
	case v1.ReceiverSlack:
		escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace
		text := "*" + notification.Subject(n) + "*\n" + notification.Text(n)
		err = s.post(ctx, target, map[string]string{"text": escape(text)})
	case v1.ReceiverAlertmanager:
		const path = "/api/v2/alerts"
		target.Path = strings.TrimSuffix(strings.TrimSuffix(target.Path, "/"), path) + path
		err = s.post(ctx, target, alertmanagerBody(batch))
	default:
		err = s.post(ctx, target, n)
	}
	if err == nil || errors.Is(err, errPartlyDelivered) || errors.Is(err, errRefusedMail) {
		return err
	}
	if status, ok := errors.AsType[*statusError](err); ok {
		return fmt.Errorf("%s: %w", target.Host, status)
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("no response within %s", sendTimeout)
	} else if inner, ok := errors.AsType[*net.OpError](err); ok {
		err = inner.Err // without the local port, which would change the stored problem at each attempt
	} else if inner, ok := errors.AsType[*url.Error](err); ok {
		// net/http quotes malformed responses, which can echo the URL.
		cause, _, _ := strings.Cut(inner.Err.Error(), ` "`)
		err = errors.New(cause)
	}
	return fmt.Errorf("%s: %.300s", target.Host, err.Error())
}

// Test sends a test notification, regardless of the queue and of silences.
func (s Sender) Test(ctx context.Context, r v1.NotificationReceiver, w *model.World) error {
	return s.Send(ctx, r, v1.Notification{ID: uuid.NewString(), Group: "test",
		Cluster: w.Props()["Cluster/LocalID"], ClusterName: w.Props()[prop.KeyClusterName],
		Status: v1.NotificationTest, Severity: v1.AlertWarning, Title: "This is a test of receiver " + r.Name + ".",
		Timestamp: time.Now().UnixMilli(), Alerts: []v1.Alert{}})
}

func (s Sender) post(ctx context.Context, target *url.URL, body any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, target.String(), bytes.NewReader(data))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	// A redirect would turn the request into a GET, whose success means nothing.
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := (&http.Client{Transport: s.Transport, CheckRedirect: noRedirect}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return &statusError{code: resp.StatusCode, retryAfter: parseRetryAfter(resp.Header.Get("Retry-After"))}
	}
	return nil
}

// alertmanagerBody returns one alert for each root cause.
func alertmanagerBody(batch []v1.Notification) (out []map[string]any) {
	for _, n := range batch {
		start, end := time.UnixMilli(n.Timestamp), time.Now().Add(alertLifetime)
		if n.Status == v1.NotificationResolved {
			end = start
		}
		parts := append(strings.Split(n.Group, "/"), "")
		annotations := map[string]string{"summary": n.Title, "description": notification.Text(n)}
		if len(n.Alerts) > 0 {
			annotations["runbook_url"], parts[0] = n.Alerts[0].Runbook, n.Alerts[0].Kind
		}
		out = append(out, map[string]any{"startsAt": start, "endsAt": end, "annotations": annotations,
			"labels": map[string]string{"alertname": "Holdfast", "cluster": n.Cluster, "group": n.Group,
				"kind": parts[0], "node": parts[1], "severity": n.Severity, "cluster_name": n.ClusterName}})
	}
	return out
}
