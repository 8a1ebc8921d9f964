package api

import (
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
)

const s3RemoteBody = `{"remote_name":"S3r","endpoint":"http://s3","bucket":"b","region":"r","access_key":"AKIAHUSH",` +
	`"secret_key":"hushhush"}`

// TestRemotes creates, modifies and deletes remotes, and checks that no response contains a secret.
func TestRemotes(t *testing.T) {
	run(t, 0, func(e *env) {
		if r := e.send("POST", "/v1/remotes/s3", s3RemoteBody); r.firstEntry().
			RetCode.Number() != v1.FailNotFoundCryptKey.Number() {
			t.Errorf("without a master passphrase: %s", r.body)
		}
		e.mustSend("POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`)
		e.mustSend("POST", "/v1/remotes/s3", s3RemoteBody)
		e.mustSend("POST", "/v1/remotes/linstor",
			`{"remote_name":"other","url":"far.example.com","passphrase":"hushhush",`+
				`"cluster_id":"11111111-2222-4333-8444-555555555555"}`)
		e.mustSend("POST", "/v1/remotes/ebs",
			`{"remote_name":"cloud","availability_zone":"eu-central-1a","access_key":"AKIAHUSH",`+
				`"secret_key":"hushhush"}`)
		e.mustSend("PUT", "/v1/remotes/s3/s3R", `{"bucket":"c"}`)
		for _, path := range []string{"/v1/remotes", "/v1/remotes/s3", "/v1/remotes/linstor", "/v1/remotes/ebs",
			"/v1/journal", "/v1/controller/properties"} {
			if body := string(e.mustSend("GET", path, "").body); strings.Contains(strings.ToLower(body), "hush") {
				t.Errorf("%s exposes a secret: %s", path, body)
			}
		}
		all := decode[v1.RemoteList](e.mustSend("GET", "/v1/remotes", ""))
		s3Modified := len(all.S3Remotes) == 1 && all.S3Remotes[0].Bucket == "c"
		if !s3Modified || all.LinstorRemotes[0].URL != "http://far.example.com:3370" ||
			all.EbsRemotes[0].Region != "eu-central-1" {
			t.Errorf("remotes = %+v", all)
		}
		for call, code := range map[string]v1.Code{
			"POST /v1/remotes/s3 " + s3RemoteBody:                                v1.FailExistsRemote,
			`POST /v1/remotes/s3 {"remote_name":"xx","endpoint":"h"}`:            v1.FailInvalidBackupConfig,
			`POST /v1/remotes/linstor {"remote_name":"xx","url":"a/b"}`:          v1.FailInvalidBackupConfig,
			`POST /v1/remotes/linstor {"remote_name":".","url":"a"}`:             v1.FailInvalidRemoteName,
			`PUT /v1/remotes/s3/nope {"bucket":"c"}`:                             v1.FailNotFoundRemote,
			`POST /v1/remotes/other/backups {"rsc_name":"x"}`:                    v1.FailInvalidRemoteName,
			`POST /v1/remotes/s3r/backups {"rsc_name":"x"}`:                      v1.FailNotFoundResourceDefinition,
			`POST /v1/remotes/s3r/backups/info {"src_rsc_name":"x"}`:             v1.FailNotFoundBackup,
			`POST /v1/remotes/s3r/backups/restore {"last_backup":"x"}`:           v1.FailNotFoundBackup,
			`POST /v1/schedules {"schedule_name":"xx","full_cron":"not a cron"}`: v1.FailInvalidBackupConfig,
			`POST /v1/schedules {"schedule_name":"xx","full_cron":"0 0 31 2 *"}`: v1.FailInvalidBackupConfig,
			`PUT /v1/remotes/s3r/backups/schedule/nope/enable {}`:                v1.FailNotFoundSchedule,
			`DELETE /v1/remotes/s3r/backups`:                                     v1.FailInvalidRequest,
			`DELETE /v1/remotes/s3r/backups?timestamp=soon&dryrun=true`:          v1.FailInvalidTimeParam,
		} {
			parts := append(strings.SplitN(call, " ", 3), "")
			if got := e.send(parts[0], parts[1], parts[2]).firstEntry(); got.RetCode.Number() != code.Number() ||
				got.Cause == "" || got.Correction == "" {
				t.Errorf("%s returned %+v", call, got)
			}
		}
		e.Bucket.Fail(func(op, _ string) error {
			if op == "Put" || op == "PutPart" {
				return shippingtest.ErrConnectionLost
			}
			return nil
		})
		if r := e.send("POST", "/v1/remotes/s3", strings.Replace(s3RemoteBody, "S3r", "broken", 1)); r.status < 400 {
			t.Errorf("a remote with an unwritable bucket was accepted: %s", r.body)
		}
		e.mustSend("DELETE", "/v1/remotes?remote_name=s3r", "")
		e.mustSend("DELETE", "/v1/remotes?remote_name=s3r", "")
	})
}

// TestDryRunOfBackups checks that a dry run of each remote, backup and schedule endpoint returns a plan and
// changes nothing.
func TestDryRunOfBackups(t *testing.T) {
	run(t, 2, func(e *env) {
		e.mustSend("POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`)
		e.mustSend("POST", "/v1/remotes/s3", s3RemoteBody)
		e.mustSend("POST", "/v1/remotes/linstor", `{"remote_name":"other","url":"far.example.com"}`)
		e.mustSend("POST", "/v1/remotes/ebs",
			`{"remote_name":"cloud","availability_zone":"eu-central-1a","access_key":"a","secret_key":"s"}`)
		e.mustSend("POST", "/v1/schedules", `{"schedule_name":"daily","full_cron":"0 3 * * *"}`)
		e.mustSend("PUT", "/v1/remotes/s3r/backups/schedule/daily/enable", `{}`)
		e.spawn("data", 64*mib)
		e.mustSend("POST", "/v1/remotes/s3r/backups", `{"rsc_name":"data","node_name":"n1"}`)
		time.Sleep(10 * time.Second) // simulated time
		calls := `
POST /v1/remotes/s3 {"remote_name":"s3b","endpoint":"http://s3","bucket":"b","region":"r","access_key":"a","secret_key":"s"}
PUT /v1/remotes/s3/s3r {"bucket":"c"}
POST /v1/remotes/linstor {"remote_name":"other2","url":"far.example.com"}
PUT /v1/remotes/linstor/other {"cluster_id":"11111111-2222-4333-8444-555555555556"}
POST /v1/remotes/ebs {"remote_name":"cloud2","availability_zone":"eu-central-1a","access_key":"a","secret_key":"s"}
PUT /v1/remotes/ebs/cloud {"region":"x"}
DELETE /v1/remotes?remote_name=other
POST /v1/remotes/s3r/backups {"rsc_name":"data","node_name":"n1"}
POST /v1/remotes/s3r/backups/restore {"src_rsc_name":"data","target_rsc_name":"copy","node_name":"n2"}
POST /v1/remotes/s3r/backups/restore-all {}
POST /v1/remotes/s3r/backups/verify {"rsc_name":"data","restore":true}
POST /v1/remotes/other/backups/ship {"src_rsc_name":"data","src_node_name":"n1","dst_rsc_name":"copy"}
POST /v1/internal/backups/receive {"id":"x","cluster_id":"far","addresses":["10.0.0.9"],"port":12000,"fingerprint":"f","token":"t","restore":{"target_rsc_name":"fetched"},"meta":{"rscName":"data","rscDfn":{"vlmDfns":{"0":{"size":65536}}},"layerData":{"kind":"storage","volumeList":[{"vlmNr":0,"storPoolApi":{"storPoolName":"pool"}}]},"backups":{"0":[{"name":"data_00000_back_20261223_000000"}]}}}
DELETE /v1/internal/backups/receive/x
POST /v1/remotes/s3r/backups/abort {"rsc_name":"data"}
POST /v1/schedules {"schedule_name":"weekly","full_cron":"0 3 * * 0"}
PUT /v1/schedules/daily {"keep_local":3}
DELETE /v1/schedules/daily
PUT /v1/remotes/s3r/backups/schedule/daily/enable {"rsc_name":"data","node_name":"n1"}
PUT /v1/remotes/s3r/backups/schedule/daily/disable {"grp_name":"grp"}
DELETE /v1/remotes/s3r/backups/schedule/daily/delete
DELETE /v1/remotes/s3r/backups?all=true`
		covered := map[string]bool{}
		for line := range strings.SplitSeq(strings.TrimSpace(calls), "\n") {
			parts := append(strings.SplitN(line, " ", 3), "")
			if p := e.dryRun(parts[0], parts[1], parts[2]); len(p.Messages) == 0 || v1.HasError(p.Messages) {
				t.Errorf("%s: plan messages = %+v", line, p.Messages)
			}
			path, _, _ := strings.Cut(parts[1], "?")
			for _, rt := range backup.Feature().Routes {
				if rt.Method() == parts[0] && pathMatches(rt.Path(), path) {
					covered[rt.Method()+rt.Path()] = true
				}
			}
		}
		for _, rt := range backup.Feature().Routes {
			if strings.Contains(rt.Path(), "/backups/request") {
				continue // called only by LINSTOR controllers
			}
			if rt.Write != nil && !covered[rt.Method()+rt.Path()] {
				t.Errorf("%s %s is not covered by a dry run", rt.Method(), rt.Path())
			}
		}
		if list := decode[v1.BackupList](e.mustSend(http.MethodGet, "/v1/remotes/s3r/backups",
			"")); len(list.Linstor) != 1 {
			t.Errorf("backups = %+v", list)
		}
	})
}
