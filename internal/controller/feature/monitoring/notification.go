package monitoring

import (
	"cmp"
	"fmt"
	"net/mail"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	maxTextBytes  = 2048
	maxRecipients = 50
	maxSilences   = 1000
	maxSilence    = 366 * 24 * time.Hour
)

var namePattern = regexp.MustCompile(`^[A-Za-z][\w-]{0,47}$`)

// CheckReceiverName refuses an invalid name without repeating it, because it may be a misplaced URL.
func CheckReceiverName(name string) error {
	if namePattern.MatchString(name) {
		return nil
	}
	return invalid("name", "it is empty, too long, or has other characters",
		"Use up to 48 letters, digits, '_' and '-', starting with a letter.")
}

func readOnly(field string) error {
	return invalid(field, "only responses have this field", "Omit it.")
}

func createReceiver(tx *model.Tx, _ *route.Request, body *v1.NotificationReceiver) ([]v1.ApiCallRc, error) {
	in := *body
	if err := CheckReceiverName(in.Name); err != nil {
		return nil, err
	}
	switch _, exists := tx.Receivers.Get(in.Name); {
	case in.Status != v1.ReceiverStatus{}:
		return nil, readOnly("status")
	case exists:
		return nil, invalid("name", "a receiver with that name exists", "Use another name, or delete that receiver.")
	case tx.Receivers.Len() >= notification.MaxReceivers:
		return nil, tooMany("receiver", notification.MaxReceivers)
	}
	address, err := checkURL(in)
	if err := cmp.Or(checkOneOf("kind", in.Kind, v1.ReceiverKinds()), err, checkAddresses(in)); err != nil {
		return nil, err
	}
	in.Status = v1.ReceiverStatus{Address: address}
	tx.PutReceiver(&model.Receiver{NotificationReceiver: in, UUID: tx.NewUUID()})
	return []v1.ApiCallRc{{RetCode: v1.Created, Message: "Receiver '" + in.Name + "' created.",
		Details: "Try it with 'notification test " + in.Name + "'."}}, nil
}

// checkURL returns the part of the URL that may be displayed.
func checkURL(in v1.NotificationReceiver) (string, error) {
	scheme, example := "http", "https://hooks.example.com/path"
	if in.Kind == v1.ReceiverEmail {
		scheme, example = "smtp", "smtp://mail.example.com:587"
	}
	refuse := func(cause string) (string, error) {
		return "", invalid("secret_url", cause,
			"Use a URL such as "+example+". Percent-encode special characters in a user or a password.")
	}
	u, err := url.Parse(in.SecretURL)
	if err != nil || u.Hostname() == "" || strings.TrimSuffix(u.Scheme, "s") != scheme {
		return refuse("it is not a valid " + scheme + " or " + scheme + "s URL")
	}
	switch port, err := strconv.ParseUint(cmp.Or(u.Port(), "1"), 10, 16); {
	case err != nil, port == 0:
		return refuse("its port is not between 1 and 65535")
	case len(in.SecretURL) > maxTextBytes:
		return refuse(fmt.Sprint("it is longer than ", maxTextBytes, " bytes"))
	case u.Fragment != "":
		return refuse("the part after its '#' would not be sent")
	case scheme == "smtp" && u.RequestURI() != "/":
		return refuse("the URL of an SMTP server has no path or query")
	case u.User == nil && u.Port() != "" && strings.Contains(u.RequestURI(), "@"):
		return refuse("its password seems to contain a '/' or a '?'") // the beginning would be displayed as the port
	}
	return u.Scheme + "://" + u.Host, nil
}

func checkAddresses(in v1.NotificationReceiver) error {
	switch isMail := in.Kind == v1.ReceiverEmail; {
	case !isMail && in.From == "" && len(in.To) == 0:
		return nil
	case !isMail:
		return invalid("to", "only e-mail has a sender and recipients", "Omit both (--from, --to).")
	case len(in.To) == 0 || len(in.To) > maxRecipients:
		return invalid("to", fmt.Sprint("e-mail needs 1 to ", maxRecipients, " recipients"),
			"Specify the recipients (--to).")
	}
	field := "from"
	for _, text := range append([]string{in.From}, in.To...) {
		if a, err := mail.ParseAddress(text); err != nil || a.Address != text || len(text) > 254 {
			return invalid(field, fmt.Sprintf("%.80q is not a plain e-mail address", text),
				"Use an address such as storage@example.com (--"+field+").")
		}
		field = "to"
	}
	return nil
}

func deleteReceiver(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	if err := CheckReceiverName(r.Param("receiver")); err != nil {
		return nil, err
	}
	object := "receiver '" + r.Param("receiver") + "'"
	old, ok := tx.Receivers.Get(r.Param("receiver"))
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(object)}, nil
	}
	tx.DeleteReceiver(old.Name)
	return []v1.ApiCallRc{apicall.Deleted(object, old.UUID)}, nil
}

func createSilence(tx *model.Tx, _ *route.Request, body *v1.Silence) ([]v1.ApiCallRc, error) {
	for _, old := range slices.Collect(tx.Silences.All) {
		if old.Until <= tx.Now.UnixMilli() {
			tx.DeleteSilence(old.ID)
		}
	}
	in := *body
	duration, err := parseDuration("duration", in.Duration, maxSilence)
	_, hasNode := tx.Nodes.Get(in.Node)
	_, hasResource := tx.Definitions.Get(in.Resource)
	switch {
	case in.ID != "":
		return nil, readOnly("id")
	case in.Until != 0:
		return nil, readOnly("until")
	case err != nil:
		return nil, err
	case in.Node != "" && !hasNode:
		return nil, invalid("node", "the node does not exist", "See 'node list'.")
	case in.Resource != "" && !hasResource:
		return nil, invalid("resource", "the resource does not exist", "See 'resource-definition list'.")
	case len(in.Comment) > maxTextBytes || strings.ContainsFunc(in.Comment, unicode.IsControl):
		return nil, invalid("comment", "it is too long or has control characters", "Use one short line.")
	case tx.Silences.Len() >= maxSilences:
		return nil, tooMany("silence", maxSilences)
	}
	if err := checkOneOf("alert_kind", cmp.Or(in.AlertKind, v1.AlertNode), v1.AlertKinds()); err != nil {
		return nil, err
	}
	until := tx.Now.Add(duration).UTC()
	in.ID, in.Until, in.Duration = fmt.Sprintf("%.8s", tx.NewUUID()), until.UnixMilli(), ""
	tx.PutSilence(&in)
	return []v1.ApiCallRc{{RetCode: v1.Created,
		Message: fmt.Sprintf("Silence %s of %s lasts until %s.", in.ID, in.Scope(), until.Format(time.RFC3339))}}, nil
}

func deleteSilence(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	id := r.Param("silence")
	if _, ok := tx.Silences.Get(id); !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete("silence '" + id + "'")}, nil
	}
	tx.DeleteSilence(id)
	return []v1.ApiCallRc{{RetCode: v1.Deleted, Message: "Silence " + id + " deleted."}}, nil
}
