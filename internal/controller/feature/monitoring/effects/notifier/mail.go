package notifier

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/smtp"
	"net/textproto"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
)

// errPartlyDelivered means that some recipients have the message, so it must not be sent again.
var errPartlyDelivered = errors.New("the other recipients got the message")

// sendMail uses STARTTLS whenever the server offers it. A password is sent only over TLS, or to this host.
func sendMail(ctx context.Context, server *url.URL, r v1.NotificationReceiver, n v1.Notification) error {
	host, port := server.Hostname(), "25"
	config := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	dial := (&net.Dialer{}).DialContext
	if server.Scheme == "smtps" {
		dial, port = (&tls.Dialer{Config: config}).DialContext, "465"
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(host, cmp.Or(server.Port(), port)))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	c, err := smtp.NewClient(conn, host)
	if err != nil {
		return err
	}
	self, _ := os.Hostname()
	if err := c.Hello(cmp.Or(self, "localhost")); err != nil {
		return err
	}
	if offersTLS, _ := c.Extension("STARTTLS"); offersTLS && server.Scheme == "smtp" {
		// A local relay usually has a self-signed certificate, and its traffic crosses no network.
		config.InsecureSkipVerify = isLocalRelay(host, conn.RemoteAddr())
		if err := c.StartTLS(config); err != nil {
			return fmt.Errorf("STARTTLS failed: %w", err)
		}
	}
	if password, _ := server.User.Password(); server.User != nil {
		user := server.User.Username()
		auth := &passwordAuth{Auth: smtp.PlainAuth("", user, password, host), answers: []string{user, password}}
		if err := c.Auth(auth); err != nil {
			return fmt.Errorf("authentication failed: %w", err)
		}
	}
	return submit(c, r, n)
}

// isLocalRelay reports whether the URL names this host, and the connection stays on it. Any other name could have
// been pointed at a local process through DNS.
func isLocalRelay(host string, remote net.Addr) bool {
	tcp, ok := remote.(*net.TCPAddr)
	isLocalName := strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
	return ok && isLocalName && tcp.IP.IsLoopback()
}

// passwordAuth extends PLAIN, and its check for TLS, to servers that offer only LOGIN, such as Microsoft Exchange.
type passwordAuth struct {
	smtp.Auth
	// answers holds the remaining responses of LOGIN.
	answers []string
}

func (a *passwordAuth) Start(server *smtp.ServerInfo) (string, []byte, error) {
	mechanism, response, err := a.Auth.Start(server)
	if !slices.Contains(server.Auth, mechanism) && slices.Contains(server.Auth, "LOGIN") {
		return "LOGIN", nil, err
	}
	a.answers = nil
	return mechanism, response, err
}

func (a *passwordAuth) Next(challenge []byte, more bool) ([]byte, error) {
	if !more || len(a.answers) == 0 {
		return a.Auth.Next(challenge, more)
	}
	answer := a.answers[0]
	a.answers = a.answers[1:]
	return []byte(answer), nil
}

func submit(c *smtp.Client, r v1.NotificationReceiver, n v1.Notification) error {
	if err := c.Mail(r.From); err != nil {
		return fmt.Errorf("sender %s was refused: %w", r.From, err)
	}
	var refused []error
	for _, to := range r.To {
		err := c.Rcpt(to)
		if err == nil {
			continue
		}
		err = fmt.Errorf("recipient %s was refused: %w", to, err)
		refused = append(refused, err)
		// A mailbox that no longer exists must not block the others.
		if reply, ok := errors.AsType[*textproto.Error](err); !ok || reply.Code < 500 || len(refused) == len(r.To) {
			return err
		}
	}
	w, err := c.Data()
	if err != nil {
		return err
	}
	// A failed write is reported by Close.
	fmt.Fprintf(w, "From: %s\nTo: %s\nSubject: %s\nDate: %s\nMessage-ID: <%s@holdfast>\nMIME-Version: 1.0\n"+
		"Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: quoted-printable\n\n",
		r.From, strings.Join(r.To, ",\n "),
		mime.QEncoding.Encode("utf-8", fmt.Sprintf("%.200s", notification.Subject(n))),
		time.UnixMilli(n.Timestamp).Format(time.RFC1123Z), n.ID)
	body := quotedprintable.NewWriter(w)
	fmt.Fprintf(body, "%s\n%s\n", notification.Subject(n), notification.Text(n))
	if err := errors.Join(body.Close(), w.Close()); err != nil {
		return markRefusedMail(err)
	}
	_ = c.Quit() // the server has accepted the message
	if len(refused) > 0 {
		return fmt.Errorf("%.300s; %w", refused[0].Error(), errPartlyDelivered)
	}
	return nil
}

// errRefusedMail marks a permanent error in response to the content of a mail (RFC 5321, 4.2.1).
var errRefusedMail = errors.New("the mail server refuses the content")

func markRefusedMail(err error) error {
	const firstPermanentCode = 500
	if reply, ok := errors.AsType[*textproto.Error](err); ok && reply.Code >= firstPermanentCode {
		return fmt.Errorf("%w: %.300s", errRefusedMail, err.Error())
	}
	return err
}
