package page

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func protectionActions() []Action {
	return []Action{restoreBackup(), verifyBackup(), abortBackup(), addBucket(), deleteRemote(), addSchedule(), deleteSchedule(),
		switchSchedule("enable", "on", "The first backup is made at the next time of the schedule."),
		switchSchedule("disable", "off", "Existing backups stay. The setting of a volume counts before that of its group, and that before the setting for all volumes.")}
}

// restoreBackup makes a volume of the newest backup of one that may be gone.
func restoreBackup() Action {
	return Action{Name: "restore-backup", Verb: "Restore it", Title: func(url.Values) string { return "Restore a backup" }, Back: toNew,
		Text: "A new volume gets the data of the newest backup. Nothing is written over.",
		Fields: func(f Facts, _ url.Values) []Field {
			of := Field{Name: "of", Label: "Backup of", Kind: "text", Help: "the volume's name; it may be deleted since"}
			for d := range f.World.Definitions.All {
				if len(of.Options) < mostHits {
					of.Options = append(of.Options, Option{Value: d.Name})
				}
			}
			node := Field{Name: "node", Label: "On node", Kind: "select", Options: nodeOptions(f.World, func(n *model.Node) bool { return !replica.IsNodeVacating(f.World, n.Name) })}
			return []Field{remoteField(f), of, {Name: "name", Label: "Name of the new volume", Kind: "text"}, node}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			of, n := strings.TrimSpace(v.Get("of")), strings.TrimSpace(v.Get("name"))
			return Call{Method: "POST", Path: at("remotes", v.Get("remote"), "backups", "restore"), Body: v1.BackupRestore{SrcRscName: of, TargetRscName: n, NodeName: v.Get("node")},
				Command: command("linstor", "backup", "restore", v.Get("remote"), v.Get("node"), n, "--resource", of)}, needed(v, "remote", "of", "name", "node")
		}}
}

func addBucket() Action {
	return Action{Name: "add-bucket", Verb: "Add the bucket", AtOnce: true, Back: toProtection, Title: func(url.Values) string { return "Add an S3 bucket" },
		Text: "Backups go there. The secret key is kept encrypted and shown to nobody.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{{Name: "name", Label: "Name here", Kind: "text"}, {Name: "endpoint", Label: "Address of the service", Kind: "text", Help: "such as https://s3.eu-central-1.amazonaws.com"},
				{Name: "bucket", Label: "Bucket", Kind: "text"}, {Name: "region", Label: "Region", Kind: "text"}, {Name: "key", Label: "Access key", Kind: "text"}, secret("secret", "Secret key")}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			get := func(f string) string { return strings.TrimSpace(v.Get(f)) }
			return Call{Method: "POST", Path: "/v1/remotes/s3",
				Body:    v1.S3Remote{RemoteName: get("name"), Endpoint: get("endpoint"), Bucket: get("bucket"), Region: get("region"), AccessKey: get("key"), SecretKey: get("secret")},
				Command: command("linstor", "remote", "create", "s3", get("name"), get("endpoint"), get("bucket"), get("region"), get("key"))}, needed(v, "name", "endpoint", "bucket", "region", "key", "secret")
		}}
}

func addSchedule() Action {
	return Action{Name: "add-schedule", Verb: "Make the schedule", Back: toProtection, Title: func(url.Values) string { return "New schedule of backups" },
		Text: "It does nothing until it is switched on for volumes.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{{Name: "name", Label: "Name", Kind: "text"}, {Name: "full", Label: "All data", Kind: "text", Value: "0 2 * * 6", Help: "minute, hour, day, month, day of the week: Saturdays at 2"},
				{Name: "changes", Label: "Only what has changed", Kind: "text", Value: "0 2 * * 0-5", Help: "empty for never"},
				{Name: "keep", Label: "Full backups to keep", Kind: "text", Help: "with their increments and snapshots; empty keeps all"},
				{Name: "restore_test", Label: "Restore on trial", Kind: "text", Help: "such as 0 6 * * 0; empty for never"}}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			n, full, changes := strings.TrimSpace(v.Get("name")), strings.TrimSpace(v.Get("full")), strings.TrimSpace(v.Get("changes"))
			words := []string{"linstor", "schedule", "create", n, full}
			if changes != "" {
				words = append(words, "--incremental-cron", changes)
			}
			body := v1.Schedule{ScheduleName: n, FullCron: full, IncCron: changes, RestoreTestCron: strings.TrimSpace(v.Get("restore_test"))}
			if body.RestoreTestCron != "" {
				words = append(words, "--restore-test-cron", body.RestoreTestCron)
			}
			if keep := strings.TrimSpace(v.Get("keep")); keep != "" {
				count, err := strconv.ParseInt(keep, 10, 32)
				if err != nil || count < 1 {
					return Call{}, []Wrong{{"keep", "Give a number from 1 on, or leave it empty."}}
				}
				body.KeepRemote, body.KeepLocal = new(int32(count)), new(int32(count))
				words = append(words, "--keep-remote", keep, "--keep-local", keep)
			}
			return Call{Method: "POST", Path: "/v1/schedules", Body: body, Command: command(words...)}, needed(v, "name", "full")
		}}
}

// switchSchedule enables or disables a schedule for volumes, or for all volumes where none is named.
func switchSchedule(verb, state, text string) Action {
	return Action{Name: verb + "-schedule", Verb: "Switch it " + state, Back: toProtection, Each: eachOf("volume"), Text: text,
		Title: func(v url.Values) string {
			if v.Get("volume") == "" {
				return "Switch a schedule " + state + " for all volumes"
			}
			return "Switch a schedule " + state + " for " + volumes(v)
		},
		Fields: func(f Facts, v url.Values) []Field {
			schedule := Field{Name: "schedule", Label: "Schedule", Kind: "select"}
			for s := range f.World.Schedules.All {
				schedule.Options = append(schedule.Options, Option{s.Name, s.Name})
			}
			return []Field{hidden("volume"), schedule, remoteField(f)}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			words := []string{"linstor", "backup", "schedule", verb, v.Get("remote"), v.Get("schedule")}
			if n := v.Get("volume"); n != "" {
				words = append(words, "--rd", n)
			}
			return Call{Method: "PUT", Path: at("remotes", v.Get("remote"), "backups", "schedule", v.Get("schedule"), verb), Body: v1.BackupSchedule{RscName: v.Get("volume")},
				Command: command(words...)}, needed(v, "schedule", "remote")
		}}
}

func verifyBackup() Action {
	return Action{Name: "verify-backup", Verb: "Restore it on trial", Back: toProtection, Title: func(v url.Values) string { return "Verify the newest backup of " + v.Get("volume") },
		Text:   "It is restored into a scratch volume, checked, and removed again. The volume itself is not touched.",
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("volume"), hidden("remote")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "POST", Path: at("remotes", v.Get("remote"), "backups", "verify"), Body: v1.BackupVerify{RscName: v.Get("volume"), Restore: true},
				Command: command("linstor", "backup", "verify", v.Get("remote"), "--resource", v.Get("volume"), "--restore")}, nil
		}}
}

func abortBackup() Action {
	return Action{Name: "abort-backup", Verb: "Abort them", Back: toProtection, Title: func(v url.Values) string { return "Abort the transfers of " + v.Get("volume") },
		Text:   "Its backups and restores that are under way at this remote end, and what they have written is removed. Complete backups stay.",
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("volume"), hidden("remote")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "POST", Path: at("remotes", v.Get("remote"), "backups", "abort"), Body: v1.BackupAbort{RscName: v.Get("volume")},
				Command: command("linstor", "backup", "abort", v.Get("remote"), v.Get("volume"))}, nil
		}}
}

func deleteRemote() Action {
	return Action{Name: "delete-remote", Verb: "Delete the remote", Back: toProtection, Title: func(v url.Values) string { return "Delete remote " + v.Get("remote") },
		Text:   "Holdfast forgets its address and keys, and sends no more backups there. Existing backups stay where they are.",
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("remote")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "DELETE", Path: "/v1/remotes?remote_name=" + url.QueryEscape(v.Get("remote")), Command: command("linstor", "remote", "delete", v.Get("remote"))}, nil
		}}
}

func deleteSchedule() Action {
	return Action{Name: "delete-schedule", Verb: "Delete the schedule", Back: toProtection, Title: func(v url.Values) string { return "Delete schedule " + v.Get("schedule") },
		Text:   "It makes no more backups. Existing backups stay.",
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("schedule")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "DELETE", Path: at("schedules", v.Get("schedule")), Command: command("linstor", "schedule", "delete", v.Get("schedule"))}, nil
		}}
}
