package drbd_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const wrappedCounter = "18446744073709551608"

func eventsOf(name string) []string {
	peer := " name:" + name + " peer-node-id:1 conn-name:n2"
	return []string{
		"exists resource name:" + name + " role:Primary suspended:no promotion_score:10102",
		"exists device name:" + name + " volume:0 minor:1000 disk:UpToDate size:4096 read:1 written:2 upper-pending:0",
		"exists connection" + peer + " connection:Connected role:Secondary ap-in-flight:0 rs-in-flight:0",
		"exists peer-device" + peer + " volume:0 replication:Established peer-disk:UpToDate out-of-sync:0 unacked:0",
	}
}

func readEvents(resources ...[]string) *drbdlayer.Tree {
	return drbdlayer.ReadEvents(strings.Join(slices.Concat(resources...), "\n") + "\nexists -\n")
}

// FuzzBadLineAffectsItsOwnResource corrupts one line of the second of three resources and checks that the
// other two are unaffected.
func FuzzBadLineAffectsItsOwnResource(f *testing.F) {
	f.Add(uint8(0), "exists resource role:Primary")
	f.Add(uint8(1), "exists device name:bb volume:0 minor:1000 size:"+wrappedCounter)
	f.Add(uint8(2), "exists connection peer-node-id:1")
	f.Add(uint8(3), "no colon")
	f.Fuzz(func(t *testing.T, at uint8, line string) {
		if strings.Contains(line, ":aa") || strings.Contains(line, ":cc") || strings.Contains(line, "\n") {
			return
		}
		damaged := eventsOf("bb")
		i := int(at) % len(damaged)
		if i == 0 && !strings.Contains(line, "exists resource") {
			i = 1 // Before bb's first line, an object without a name belongs to aa.
		}
		damaged[i] = line
		got, want := readEvents(eventsOf("aa"), damaged, eventsOf("cc")), readEvents(eventsOf("aa"), eventsOf("cc"))
		for name, s := range want.Resources {
			if diff := cmp.Diff(s, got.Resources[name]); diff != "" {
				t.Errorf("resource %s changed: %s", name, diff)
			}
		}
		if _, running, err := got.State("bb"); !running && err == nil && !strings.Contains(line, "resource") {
			t.Error("the damaged resource is reported as absent")
		}
	})
}

// FuzzBadStatisticIsIgnored sets all counters to the same arbitrary value, in both output formats of
// drbdsetup.
func FuzzBadStatisticIsIgnored(f *testing.F) {
	for _, value := range []string{wrappedCounter, "-8", "nan", "-nan", "inf", "1e99", "0.5"} {
		f.Add(value)
	}
	const counters = `(read|written|upper-pending|ap-in-flight|rs-in-flight|out-of-sync|unacked|promotion_score)`
	inEvents, inJSON := regexp.MustCompile(counters+`:\d+`), regexp.MustCompile(counters+`": \d+`)
	printable := regexp.MustCompile(`^-?(nan|inf|(0|[1-9]\d*)(\.\d+)?(e\d+)?)$`)
	status := string(readRecorded(f, "status-healthy-primary.json"))
	f.Fuzz(func(t *testing.T, value string) {
		value = strings.ReplaceAll(strings.Join(strings.Fields(value), ""), "$", "")
		text := inEvents.ReplaceAllString(strings.Join(eventsOf("aa"), "\n"), "${1}:"+value)
		s, _, err := drbdlayer.ReadEvents(text).State("aa")
		if err != nil || s.Devices[0].Disk != "UpToDate" || s.Connections[1].APInFlight < 0 {
			t.Errorf("events: %+v, %v", s, err)
		}
		if value == wrappedCounter && s.Connections[1].Volumes[0].OutOfSyncKiB == 0 {
			t.Error("an unknown amount of out-of-sync data is reported as zero")
		}
		if !printable.MatchString(value) {
			return
		}
		all, err := drbdlayer.ParseStatus([]byte(inJSON.ReplaceAllString(status, `${1}": `+value)))
		if err != nil || len(all) != 1 {
			t.Errorf("status: %+v, %v", all, err)
		}
	})
}

func TestExplainIncludesKernelReason(t *testing.T) {
	for stderr, want := range map[string]string{
		"r: Failure: (103) Remote address(port) already " +
			"in use.\n": "Remote address(port) already in use",
		"r: State change failed: (-19) Concurrent state changes detected and " +
			"aborted\n": "Concurrent state changes",
		"r: Failure: (162) Invalid configuration request\nadditional info from kernel:\nunknown peer\n": "unknown peer",
		"open(/dev/vg/r) failed: " +
			"No such device\n": "No such device",
	} {
		stderr += "Command 'drbdsetup new-path r 1' terminated with exit code 10\n"
		err := drbdlayer.Explain(hostio.Command("drbdadm", "adjust", "r"), hostio.Result{
			ExitCode: 1,
			Stderr:   []byte(stderr),
		})
		if f, _ := apierror.As(err); !strings.Contains(f.RC().Message+f.RC().Cause, want) {
			t.Errorf("%q was explained as %+v", stderr, f.RC())
		}
	}
}
