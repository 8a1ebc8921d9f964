package webui_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// siteWithFakeAPI returns a web UI whose API returns the same plan and the same response for every call.
func siteWithFakeAPI(t *testing.T, plan v1.Plan, status int, response any) http.Handler {
	t.Helper()
	h, err := webui.New(webui.Config{
		State: fixedState{model.NewWorld()},
		Log:   slog.New(slog.DiscardHandler),
		Now:   time.Now,
		API: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet || r.URL.Query().Has("dry_run") {
				_ = json.NewEncoder(w).Encode(plan)
				return
			}
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(response)
		}),
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// TestActionResults checks that the page reports the result of an action, which may fail even though its plan
// succeeded.
func TestActionResults(t *testing.T) {
	stored := v1.ApiCallRc{RetCode: v1.Modified, Message: "It was stored."}
	failed := v1.ApiCallRc{RetCode: v1.FailInvalidRequest, Message: "The disk is full."}
	cases := map[string]struct {
		status   int
		response any
		want     []string
	}{
		"rejected": {400, []v1.ApiCallRc{failed},
			[]string{"Nothing was changed", "The disk is full.", "Update plan"}},
		"committed, then failed": {500, []v1.ApiCallRc{stored, failed},
			[]string{"Some changes failed", "The disk is full.", "It was stored."}},
		"rejected by the gateway": {409, v1.GatewayError{Message: "The address is taken."},
			[]string{"Nothing was changed", "The address is taken."}},
		"gateway target": {201, v1.GatewayTarget{Name: "files"}, []string{"Done."}},
		"clone": {201, v1.ResourceDefinitionCloneStarted{Messages: []*v1.ApiCallRc{&stored}},
			[]string{"It was stored."}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			h := siteWithFakeAPI(t, v1.Plan{}, c.status, c.response)
			hash := regexp.MustCompile(`name="plan_hash" value="(\w+)"`).
				FindStringSubmatch(get(h, "/do/evacuate?node=n1").Body.String())
			form := "node=n1&step=do&plan_hash=" + hash[1]
			r := httptest.NewRequest(http.MethodPost, "/do/evacuate", strings.NewReader(form))
			w := httptest.NewRecorder()
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			h.ServeHTTP(w, r)
			for _, want := range c.want {
				if !strings.Contains(w.Body.String(), want) {
					t.Errorf("the page does not contain %q: %s", want, w.Body)
				}
			}
		})
	}
}

// TestPlanWarningsComeFirst checks that warnings appear before a long list of changes and are never
// collapsed.
func TestPlanWarningsComeFirst(t *testing.T) {
	plan := v1.Plan{Messages: []v1.ApiCallRc{{RetCode: v1.WarnNotFound, Message: "No node has enough space."}}}
	for i := range 100 {
		plan.Changes = append(plan.Changes, v1.PlanChange{
			Object: "resource",
			Name:   fmt.Sprint("vm", i),
			Action: v1.PlanActionModify,
		})
		plan.Redundancy = append(plan.Redundancy, v1.RedundancyChange{
			Resource: fmt.Sprint("vm", i),
			Before:   "2 diskful, 1 diskless",
			After:    "1 diskful",
		})
	}
	plan.Redundancy[99].Warning = "only one replica would remain"
	expanded, _, _ := strings.Cut(get(siteWithFakeAPI(t, plan, 200, nil), "/do/evacuate?node=n1").
		Body.String(), "<details")
	for _, want := range []string{"No node has enough space.", "<b>vm99</b>: 2 diskful, 1 diskless → 1 diskful",
		"only one replica would remain"} {
		if !strings.Contains(expanded, want) {
			t.Errorf("the expanded part of the plan does not contain %q: %s", want, expanded)
		}
	}
}
