package agent

import (
	"log/slog"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

func TestDevicesFollowReports(t *testing.T) {
	var links map[int]string
	setLinks := func(resource string, devices map[int]string) (string, error) {
		links = devices
		return "/links/" + resource, nil
	}
	a := New(Config{Log: slog.New(slog.DiscardHandler), SetLinks: setLinks})
	a.setDesired(link.Resource{Name: "db", Fingerprint: "1", Volumes: []link.Volume{{UUID: "old"}}}, false)
	name, it, _, generation := a.dequeue()
	a.finish(name, it, generation, link.ResourceReport{Name: name, Fingerprint: "1", Progress: progressReady,
		Volumes: []link.VolumeReport{{DevicePath: "/dev/loop1"}}})
	if d := a.Devices()[0]; !d.Current || d.Path != "/dev/loop1" || links[0] != d.Path {
		t.Errorf("device %+v, links %v", d, links)
	}
	for _, problem := range []string{"no file system", ""} {
		a.SetMountProblems(map[string]string{"db": problem})
		if r := a.LatestReports()[0]; r.MountProblem != problem || r.LinkDir != "/links/db" {
			t.Errorf("report = %+v, want the links and the problem %q", r, problem)
		}
	}
	a.setDesired(link.Resource{Name: "db", Fingerprint: "2", Volumes: []link.Volume{{UUID: "new"}}}, false)
	if d := a.Devices()[0]; d.Current {
		t.Errorf("the report about the old volume counts for %+v", d)
	}
	a.forget("db")
	if len(links) > 0 || len(a.Devices()) > 0 {
		t.Errorf("a forgotten resource has the links %v and the devices %v", links, a.Devices())
	}
}
