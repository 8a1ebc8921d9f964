package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

func readYAML(t *testing.T, name string, into any) {
	t.Helper()
	data, err := os.ReadFile(name)
	if err == nil {
		err = yaml.Unmarshal(data, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// scrapeMetrics returns the metrics of a healthy cluster, and of the same cluster after many failures.
func scrapeMetrics(t *testing.T) (healthy, broken string) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster.New(t, nil)
		c.Network = simhost.NewNetwork()
		c.StartController()
		defer c.Close()
		scrape := func() string {
			time.Sleep(5 * time.Minute) // simulated time
			_, text := c.Call("GET", "/metrics", nil)
			return string(text)
		}
		for _, n := range []string{"n1", "n2", "n3", "n4", "n5"} {
			c.AddNode(n, 64<<20)
			c.Register(n)
		}
		spawn := func(name string, nodes ...string) {
			c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
				Name:         name,
				Props:        map[string]string{"DrbdOptions/auto-quorum": "suspend-io"},
				SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(len(nodes))), NodeNameList: nodes},
			})
			c.Must("POST", "/v1/resource-groups/"+name+"/spawn", v1.ResourceGroupSpawn{
				ResourceDefinitionName: name,
				VolumeSizes:            []int64{4096},
			})
		}
		spawn("web", "n1", "n2", "n3")
		spawn("db", "n1", "n2", "n3")
		spawn("single", "n4")
		spawn("lost", "n2")
		healthy = scrape()

		c.Must("DELETE", "/v1/resource-definitions/lost/resources/n2", nil)
		c.Node("n3").DRBD.FailDisk("web", 0)
		scrape() // lets time pass, so that the controller marks the disk as failed and it is not reattached
		err := c.Node("n1").Machine.HoldOpen("/dev/drbd1000")
		c.Network.Isolate("n1")
		if err = errors.Join(err, c.Node("n2").Machine.WriteAndAllocate("/dev/drbd1001", 4096, "new")); err != nil {
			t.Fatal(err)
		}
		c.Node("n2").Machine.Fill("/pool", 1<<20)
		c.Node("n5").Machine.RemoveDir("/pool")
		c.Node("n4").Stop()
		// Error reports result only from bugs, which the test cannot provoke. It therefore edits the counter
		// in the scraped text.
		broken = strings.Replace(scrape(), "linstor_error_reports_count 0", "linstor_error_reports_count 1", 1)
	})
	return healthy, broken
}

// TestDashboard checks that the controller exports every metric that the dashboard queries.
func TestDashboard(t *testing.T) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	readYAML(t, "monitoring/dashboard.json", &dashboard)
	healthy, _ := scrapeMetrics(t)
	names := regexp.MustCompile(`(linstor|holdfast|drbd)_[a-z_]+`).FindAllString(fmt.Sprint(dashboard), -1)
	if missing := slices.DeleteFunc(slices.Clone(names), func(n string) bool {
		return strings.Contains(healthy, "\n"+n)
	}); len(missing) > 0 || len(names) == 0 {
		t.Errorf("the dashboard queries %v; missing metrics: %v", names, missing)
	}
}

// TestAlertsFire evaluates the alerting rules with promtool on the controller's real metrics. The simulated
// timeline has three phases: a healthy hour, an hour of failures, and a period without metrics, as if the
// controller were down. No alert may fire in the first phase, and every alert must fire in one of the other
// two.
func TestAlertsFire(t *testing.T) {
	tools.Need(t, "promtool")
	type object = map[string]any
	var rules struct{ Spec object }
	readYAML(t, "monitoring/rules.yaml", &rules)
	healthy, broken := scrapeMetrics(t)
	// values maps each series to its samples for the healthy hour and for the hour of failures, one sample
	// per minute. In promtool's notation, "V+0x59" is 60 samples of the value V, and "_x60" is 60 missing
	// samples.
	values := map[string]*[2]string{}
	for hour, text := range []string{healthy, broken} {
		for _, m := range regexp.MustCompile(`(?m)^((?:linstor|holdfast)_.*) (\S+)$`).FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "_duration_") {
				continue // hundreds of series that no rule uses
			}
			values[m[1]] = cmp.Or(values[m[1]], &[2]string{"_x60", "_x60"})
			values[m[1]][hour] = m[2] + "+0x59"
		}
	}
	values[`kube_deployment_status_replicas_unavailable{deployment="linstor-csi-controller"}`] = &[2]string{"0+0x59",
		"1+0x59"}
	values[`kube_daemonset_status_number_unavailable{daemonset="ha-controller"}`] = &[2]string{"0+0x59", "1+0x59"}
	var series []object
	for name, v := range values {
		series = append(series, object{"series": name, "values": v[0] + " " + v[1]})
	}
	checks := []object{{"expr": "count_over_time(ALERTS[1h])", "eval_time": "59m"}}
	for _, m := range regexp.MustCompile(`alert:(\w+)`).FindAllStringSubmatch(fmt.Sprint(rules), -1) {
		checks = append(checks, object{
			"expr":      `absent_over_time(ALERTS{alertstate="firing",alertname="` + m[1] + `"}[3h])`,
			"eval_time": "140m",
		})
	}
	dir := t.TempDir()
	for name, content := range map[string]object{
		"rules.yaml": rules.Spec,
		"test.yaml": {
			"rule_files": []string{"rules.yaml"},
			"tests":      []object{{"interval": "1m", "input_series": series, "promql_expr_test": checks}},
		},
	} {
		data, err := yaml.Marshal(content)
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("promtool", "test", "rules", filepath.Join(dir, "test.yaml")).
		CombinedOutput(); err != nil || len(checks) < 10 {
		t.Errorf("%d checks: %v\n%s", len(checks), err, out)
	}
}
