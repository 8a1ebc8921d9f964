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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// scripted serves pages whose API has one plan for all calls, and one answer.
func scripted(t *testing.T, plan v1.Plan, status int, answer any) http.Handler {
	t.Helper()
	h, err := webui.New(webui.Config{State: state{model.NewWorld()}, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		API: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet || r.URL.Query().Has("dry_run") {
				_ = json.NewEncoder(w).Encode(plan)
				return
			}
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(answer)
		})})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// TestAnswers: a change whose plan was fine may still fail, and the page says what became of it.
func TestAnswers(t *testing.T) {
	stored, failed := v1.ApiCallRc{RetCode: v1.Modified, Message: "It was stored."}, v1.ApiCallRc{RetCode: v1.FailInvalidRequest, Message: "The disk is full."}
	cases := map[string]struct {
		status int
		answer any
		want   []string
	}{
		"refused":                {400, []v1.ApiCallRc{failed}, []string{"Nothing was changed", "The disk is full.", "Plan again"}},
		"stored, then failed":    {500, []v1.ApiCallRc{stored, failed}, []string{"Not all of it was done", "The disk is full.", "It was stored."}},
		"refused by the gateway": {409, v1.GatewayError{Message: "The address is taken."}, []string{"Nothing was changed", "The address is taken."}},
		"a target":               {201, v1.GatewayTarget{Name: "files"}, []string{"It is done."}},
		"a clone":                {201, v1.ResourceDefinitionCloneStarted{Messages: []*v1.ApiCallRc{&stored}}, []string{"It was stored."}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			h := scripted(t, v1.Plan{}, c.status, c.answer)
			print := regexp.MustCompile(`name="print" value="(\w+)"`).FindStringSubmatch(get(h, "/do/evacuate?node=n1").Body.String())
			r, w := httptest.NewRequest("POST", "/do/evacuate", strings.NewReader("node=n1&step=do&print="+print[1])), httptest.NewRecorder()
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			h.ServeHTTP(w, r)
			for _, want := range c.want {
				if !strings.Contains(w.Body.String(), want) {
					t.Errorf("the page does not say %q: %s", want, w.Body)
				}
			}
		})
	}
}

// TestWarningsOfPlans: what is to be feared comes before a long list, and is never folded away.
func TestWarningsOfPlans(t *testing.T) {
	plan := v1.Plan{Messages: []v1.ApiCallRc{{RetCode: v1.WarnNotFound, Message: "No node has room."}}}
	for i := range 100 {
		plan.Changes = append(plan.Changes, v1.PlanChange{Object: "resource", Name: fmt.Sprint("vm", i), Action: v1.PlanActionModify})
		plan.Redundancy = append(plan.Redundancy, v1.RedundancyChange{Resource: fmt.Sprint("vm", i), Before: "2 diskful, 1 diskless", After: "1 diskful"})
	}
	plan.Redundancy[99].Warning = "one copy would be left"
	open, _, _ := strings.Cut(get(scripted(t, plan, 200, nil), "/do/evacuate?node=n1").Body.String(), "<details")
	for _, want := range []string{"No node has room.", "<b>vm99</b>: 2 copies, 1 without disk → 1 copy", "one copy would be left"} {
		if !strings.Contains(open, want) {
			t.Errorf("the plan does not begin with %q: %s", want, open)
		}
	}
}
