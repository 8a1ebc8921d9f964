package api

import (
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// TestRecordedResponses pins the statuses, codes and fields that were recorded from LINSTOR 1.34.
func TestRecordedResponses(t *testing.T) {
	const rd, token = "/v1/resource-definitions/dx", "/v1/controller/auth/token"
	run(t, 2, func(e *env) {
		e.spawn("dx", 32*mib)
		e.mustSend("PUT", rd, `{"override_props":{"Aux/a":"b"}}`)
		e.mustSend("PUT", rd+"/volume-definitions/0", `{"override_props":{"Aux/a":"b"}}`)
		e.mustSend("POST", rd+"/snapshots", `{"name":"s1"}`)
		e.mustSend("POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`)
		e.mustSend("POST", "/v1/remotes/s3", s3RemoteBody)
		e.mustSend("POST", "/v1/remotes/linstor", `{"remote_name":"l2","url":"far.example.com"}`)
		e.mustSend("PUT", "/v1/files/%2Fetc%2Fx", `{"path":"/etc/x","content":"eA=="}`)
		for _, tt := range []struct {
			method, path, body string
			status             int
			code               v1.Code
		}{
			{"POST", rd + "/snapshots", `{"name":"s2","nodes":["nope"]}`, 404, v1.FailNotFoundNode},
			{"POST", rd + "/snapshot-restore-volume-definition/nope", `{"to_resource":"dx"}`, 404,
				v1.FailNotFoundSnapshotDefinition},
			{"POST", rd + "/snapshot-rollback/nope", `{}`, 404, v1.FailNotFoundSnapshotDefinition},
			{"PUT", rd + "/resources/n1/toggle-disk", `{"operation":"x"}`, 400, v1.APICallParseError},
			{"PUT", "/v1/remotes/s3/nope", `{"region":"x"}`, 404, v1.FailNotFoundRemote},
			{"PUT", "/v1/remotes/linstor/l2", `{"cluster_id":"x"}`, 500, v1.FailInvalidConfig},
			{"POST", "/v1/remotes/s3r/backups/abort", `{"rsc_name":"dx"}`, 200, v1.InfoNoop},
			{"DELETE", "/v1/remotes/s3r/backups?all=true&dryrun=true", "", 200, v1.InfoNoop},
			{"DELETE", "/v1/error-reports/00000000-00000-000000", "", 200, v1.InfoNoop},
			{"POST", token, `{"description":"x","expires_at":"soon"}`, 500, v1.FailInvalidConfig},
			{"POST", token, `{"description":"x","ip_filter":"10.0.0.0/24"}`, 500, v1.FailInvalidConfig},
			{"PUT", token + "/9999", `{"is_active":false}`, 404, v1.FailNotFoundNode},
			{"DELETE", token + "/9999", "", 200, v1.WarnNotFound},
		} {
			r := e.send(tt.method, tt.path, tt.body).wantStatus(tt.status)
			if _, ok := r.findEntry(tt.code); !ok {
				t.Errorf("%s: want code %d: %s", r.request, tt.code.Number(), r.body)
			}
		}
		for path, fields := range map[string]string{
			rd + "/snapshots/s1":             "resource_definition_props resource_props volume_definition_props",
			"/v1/nodes/n1/config":            "console_enabled ebs remote_spdk special_satellite",
			"/v1/files/%2Fetc%2Fx/status/n1": "content_match",
		} {
			body := string(e.mustSend("GET", path, "").body)
			for field := range strings.FieldsSeq(fields) {
				if !strings.Contains(body, `"`+field+`"`) {
					t.Errorf("%s has no field %s: %s", path, field, body)
				}
			}
		}
	})
}
