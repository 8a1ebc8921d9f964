package monitoring_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects/notifier"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// deliver starts a real server, and sends a notification as soon as it accepts one.
func deliver(t *testing.T, r v1.NotificationReceiver, n v1.Notification, argv ...string) {
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	retry := shipping.RetryPolicy{MaxAttempts: 600, InitialDelay: time.Millisecond, MaxDelay: 100 * time.Millisecond}
	if err := retry.Do(t.Context(), func() error { return notifier.Sender{}.Send(t.Context(), r, n) }); err != nil {
		t.Fatal(err)
	}
}

func outage() v1.Notification {
	return v1.Notification{ID: "1", Group: "offline/alpha", Status: v1.NotificationFiring, Severity: v1.AlertWarning,
		Title: "Node alpha is offline.\r\nBcc: eve@example.com", Timestamp: time.Now().Add(-time.Minute).UnixMilli(),
		Alerts: []v1.Alert{{Cause: "no power"}}}
}

func TestAlertmanager(t *testing.T) {
	tools.Need(t, "prometheus-alertmanager", "amtool")
	addr, dir, n := dbserver.FreeAddr(t), t.TempDir(), outage()
	if err := os.WriteFile(dir+"/c.yml", []byte("{route: {receiver: x}, receivers: [{name: x}]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := v1.NotificationReceiver{Kind: v1.ReceiverAlertmanager, SecretURL: "http://" + addr}
	deliver(t, r, n, "prometheus-alertmanager", "--config.file", dir+"/c.yml", "--storage.path", dir,
		"--web.listen-address", addr, "--cluster.listen-address=")
	for _, isActive := range []bool{true, false} {
		out, err := exec.Command("amtool", "--alertmanager.url", r.SecretURL, "alert", "query", "node=alpha").Output()
		if err != nil || bytes.Contains(out, []byte("alpha is offline")) != isActive {
			t.Errorf("want active: %t; got %s, %v", isActive, out, err)
		}
		n.Status, n.Timestamp = v1.NotificationResolved, n.Timestamp+1000
		if err := (notifier.Sender{}).Send(t.Context(), r, n); err != nil {
			t.Fatal(err)
		}
	}
}

func TestMail(t *testing.T) {
	tools.Need(t, "aiosmtpd")
	addr, dir := dbserver.FreeAddr(t), t.TempDir()+"/mail"
	deliver(t, v1.NotificationReceiver{Kind: v1.ReceiverEmail, SecretURL: "smtp://" + addr, From: "storage@example.com",
		To: []string{"a@example.com", "b@example.com"}}, outage(),
		"aiosmtpd", "-n", "-l", addr, "-c", "aiosmtpd.handlers.Mailbox", dir)
	files, _ := filepath.Glob(dir + "/new/*")
	if len(files) != 1 {
		t.Fatalf("the mailbox has %v", files)
	}
	text, _ := os.ReadFile(files[0])
	for part, want := range map[string]bool{"Subject: [WARNING] Node alpha is offline.": true, "Cause: no power": true,
		"X-RcptTo: a@example.com, b@example.com": true, "\nBcc:": false} {
		if bytes.Contains(text, []byte(part)) != want {
			t.Errorf("want %q: %t; got:\n%s", part, want, text)
		}
	}
}

// converse sends an e-mail to a server with fixed responses, and returns the requests.
func converse(t *testing.T, credentials, responses string, to ...string) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	requests := make(chan []byte, 1)
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			_, _ = io.WriteString(conn, responses+"250 \n354 \n250 \n221 \n")
			text, _ := io.ReadAll(conn)
			requests <- text
		}
	}()
	err = notifier.Sender{}.Send(t.Context(), v1.NotificationReceiver{Kind: v1.ReceiverEmail, From: "a@example.com",
		SecretURL: "smtp://" + credentials + l.Addr().String(), To: to}, outage())
	return string(<-requests), err
}

func TestRefusedRecipientDoesNotBlockOthers(t *testing.T) {
	_, err := converse(t, "", "220 \n250 \n250 \n550 no such user\n", "gone@example.com", "b@example.com")
	if text := fmt.Sprint(err); !strings.Contains(text, "gone@") || !strings.Contains(text, "recipients got") {
		t.Errorf("got %v", err)
	}
}

func TestAuthentication(t *testing.T) {
	for offer, want := range map[string]string{
		"LOGIN PLAIN":       "AUTH PLAIN AHUAcA==\r\nMAIL",
		"LOGIN\n334 \n334 ": "AUTH LOGIN\r\ndQ==\r\ncA==\r\nMAIL",
	} {
		got, err := converse(t, "u:p@", "220 \n250-x\n250 AUTH "+offer+"\n235 \n250 \n", "b@example.com")
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestOnlyPermanentErrorsRefuseMail(t *testing.T) {
	for reply, want := range map[string]bool{"554 spam": true, "451 try later": false} {
		_, err := converse(t, "", "220 \n250 \n250 \n250 \n354 \n"+reply+"\n", "b@example.com")
		if err == nil || strings.Contains(err.Error(), "refuses the content") != want {
			t.Errorf("%s: got %v", reply, err)
		}
	}
}
