package page

import (
	"net/url"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// options reads optional fields that are named like their command-line options, and builds the command line.
type options struct {
	values  url.Values
	args    []string
	invalid []FieldError
}

// text returns nil for an empty field.
func (o *options) text(name string) *string {
	value := strings.TrimSpace(o.values.Get(name))
	if value == "" {
		return nil
	}
	o.args = append(o.args, "--"+name, value)
	return &value
}

func (o *options) count(name string) *int32 {
	text := o.text(name)
	if text == nil {
		return nil
	}
	n, err := strconv.ParseInt(*text, 10, 32)
	if err != nil || n < 1 {
		o.invalid = append(o.invalid, FieldError{name, "Enter a number of at least 1, or leave the field empty."})
	}
	return new(int32(n))
}

func addBucketAction() Action {
	return Action{
		Name:     "add-bucket",
		Button:   "Add bucket",
		SkipPlan: true,
		Back:     protectionLink,
		Title:    func(url.Values) string { return "Add an S3 bucket" },
		Text: "The bucket stores backups. The secret key is stored encrypted and is never displayed. " +
			"For several encryption keys and further options, use 'holdfast remote'.",
		Fields: bucketFields,
		Call: func(v url.Values) (Call, []FieldError) {
			get := func(f string) string { return strings.TrimSpace(v.Get(f)) }
			o := options{values: v, args: []string{"holdfast", "remote", "create", "s3", get("name"), get("endpoint"),
				get("bucket"), get("region"), "KEY"}}
			body := v1.S3Remote{RemoteName: get("name"), Endpoint: get("endpoint"), Bucket: get("bucket"),
				Region: get("region"), AccessKey: get("key"), SecretKey: get("secret"), EncryptionKey: get("identity")}
			body.Prefix, body.LockDays, body.Access = o.text("prefix"), o.count("lock-days"), o.text("access-mode")
			body.AsOf = o.text("as-of")
			if body.EncryptionKey != "" {
				o.args = append(o.args, "--encryption-key-file", "FILE")
			}
			return Call{Method: "POST", Path: "/v1/remotes/s3", Body: body, Command: commandLine(o.args...)},
				append(checkRequired(v, "name", "endpoint", "bucket", "region", "key", "secret"), o.invalid...)
		},
	}
}

func bucketFields(Facts, url.Values) []Field {
	return []Field{
		{Name: "name", Label: "Remote name", Kind: "text"},
		{Name: "endpoint", Label: "Endpoint", Kind: "text", Help: "For example, https://s3.eu-central-1.amazonaws.com"},
		{Name: "bucket", Label: "Bucket", Kind: "text"},
		{Name: "region", Label: "Region", Kind: "text"},
		secretField("key", "Access key"),
		secretField("secret", "Secret key"),
		{Name: "prefix", Label: "Prefix", Kind: "text", Help: "Optional directory within the bucket"},
		{Name: "identity", Label: "Encryption key", Kind: "password",
			Help: "Optional; the last line of a file from 'holdfast remote generate-key'. A restore needs it."},
		{Name: "lock-days", Label: "Days of object lock", Kind: "text",
			Help: "Optional; no user can delete a backup during that time"},
		{Name: "as-of", Label: "Read as of", Kind: "text", Help: asOfHelp},
		{Name: "access-mode", Label: "Access", Kind: "select", Options: accessModeOptions("")},
	}
}

const asOfHelp = "Only for the recovery from an intrusion: a time before it, such as 2026-12-24T18:00:00Z"

// accessModeOptions returns the access modes of a bucket, with the given value for reading and writing.
func accessModeOptions(readWrite string) []Option {
	return []Option{{readWrite, "Read and write"}, {v1.AccessWriteOnly, "Write-only: never delete"},
		{v1.AccessReadOnly, "Read-only: only restore"}}
}

func restoreAllAction() Action {
	return Action{
		Name:   "restore-all",
		Button: "Start restore",
		Title:  func(url.Values) string { return "Restore all missing volumes" },
		Back:   protectionLink,
		Text: "Each volume is restored from its newest backup, with its original name. Existing volumes are " +
			"skipped. For LUKS volumes, other pools or older backups, use 'holdfast backup restore --all'.",
		Fields: func(f Facts, _ url.Values) []Field {
			return []Field{remoteField(f),
				{Name: "match", Label: "Names", Kind: "text", Help: "A pattern such as db-*; leave empty for all"}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			o := options{values: v, args: []string{"holdfast", "backup", "restore", v.Get("remote"), "--all"}}
			var body v1.BackupRestoreAll
			if pattern := o.text("match"); pattern != nil {
				body.Resources = []string{*pattern}
			}
			return Call{Method: "POST", Path: apiPath("remotes", v.Get("remote"), "backups", "restore-all"), Body: body,
				Command: commandLine(o.args...)}, checkRequired(v, "remote")
		},
	}
}
