package page

import (
	"cmp"
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func editBucketAction() Action {
	return Action{
		Name:   "edit-bucket",
		Button: "Save remote",
		Back:   protectionLink,
		Title:  func(v url.Values) string { return "Edit remote " + v.Get("remote") },
		Text:   "The keys, and the options that only 'holdfast remote' offers, keep their values.",
		Fields: editBucketFields,
		Call: func(v url.Values) (Call, []FieldError) {
			o := options{values: v, invalid: checkEdited(v),
				args: []string{"holdfast", "remote", "modify", "s3", v.Get("remote")}}
			body := v1.S3Remote{Endpoint: o.editedText("endpoint", requiredMessage),
				Bucket: o.editedText("bucket", requiredMessage), Region: o.editedText("region", requiredMessage)}
			body.Prefix, body.LockDays = o.edited("prefix"), o.editedCount("lock-days", 0, "0")
			body.Access, body.AsOf = o.edited("access-mode"), o.edited("as-of")
			body.MaxRateKiB = o.editedCount("max-rate", 0, "0")
			body.MaxConcurrent = o.editedCount("max-concurrent", 0, "0")
			return Call{Method: "PUT", Path: apiPath("remotes", "s3", v.Get("remote")), Body: body,
				Command: commandLine(o.args...)}, o.invalid
		},
	}
}

func editBucketFields(f Facts, v url.Values) []Field {
	r, ok := findBucket(f.World, v.Get("remote"))
	if !ok {
		return []Field{hiddenField("remote")}
	}
	return editFields(hiddenField("remote"),
		Field{Name: "endpoint", Label: "Endpoint", Kind: "text", Value: r.Endpoint},
		Field{Name: "bucket", Label: "Bucket", Kind: "text", Value: r.Bucket},
		Field{Name: "region", Label: "Region", Kind: "text", Value: r.Region},
		Field{Name: "prefix", Label: "Prefix", Kind: "text", Value: *cmp.Or(r.Prefix, new("")),
			Help: "Optional directory within the bucket; existing backups are not moved"},
		countField("lock-days", "Days of object lock", "Optional; no user can delete a backup during that time",
			r.LockDays),
		Field{Name: "as-of", Label: "Read as of", Kind: "text", Value: *cmp.Or(r.AsOf, new("")), Help: asOfHelp},
		Field{Name: "access-mode", Label: "Access", Kind: "select", Value: *cmp.Or(r.Access, new(v1.AccessReadWrite)),
			Options: accessModeOptions(v1.AccessReadWrite)},
		countField("max-rate", "Transfer rate in KiB/s", "For all nodes together; empty for no limit", r.MaxRateKiB),
		countField("max-concurrent", "Concurrent backups", "Empty for no limit", r.MaxConcurrent))
}

func bucketKeysAction() Action {
	return Action{
		Name:     "bucket-keys",
		Button:   "Replace keys",
		SkipPlan: true,
		Back:     protectionLink,
		Title:    func(v url.Values) string { return "Replace the access keys of remote " + v.Get("remote") },
		Text:     "The new keys are tested on the bucket before they are stored. Encryption keys are not affected.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("remote"), secretField("key", "Access key"), secretField("secret", "Secret key")}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method: "PUT",
				Path:   apiPath("remotes", "s3", v.Get("remote")),
				Body: v1.S3Remote{AccessKey: strings.TrimSpace(v.Get("key")),
					SecretKey: strings.TrimSpace(v.Get("secret"))},
				Command: commandLine("holdfast", "remote", "modify", "s3", v.Get("remote"), "--access_key", "KEY",
					"--secret_key"),
			}, checkRequired(v, "key", "secret")
		},
	}
}

func deleteBackupAction() Action {
	return Action{
		Name:   "delete-backup",
		Button: "Delete backup",
		Back:   func(v url.Values) Link { return Link{v.Get("remote"), bucketPath(v.Get("remote"))} },
		Title:  func(v url.Values) string { return "Delete backup " + v.Get("id") },
		Text: "The backup is deleted from the bucket, and so is its local snapshot. This cannot be undone. " +
			"Incremental backups that are based on it must be deleted first.",
		Fields:  func(Facts, url.Values) []Field { return []Field{hiddenField("remote"), hiddenField("id")} },
		Confirm: func(_ Facts, v url.Values) string { return v.Get("id") },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "DELETE",
				Path:    apiPath("remotes", v.Get("remote"), "backups") + "?id=" + url.QueryEscape(v.Get("id")),
				Command: commandLine("holdfast", "backup", "delete", "id", v.Get("remote"), v.Get("id")),
			}, checkRequired(v, "id")
		},
	}
}
