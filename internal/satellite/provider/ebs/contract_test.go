package ebs

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/providertest"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func testPool() provider.Pool {
	return provider.Pool{
		Name:    "cloud",
		Kind:    v1.ProviderKindEbsInit,
		Backing: "aws",
		Remote: &link.Remote{
			Endpoint:  "https://ec2.example.com",
			Region:    "eu-central-1",
			Zone:      "eu-central-1a",
			AccessKey: "AKIA",
			SecretKey: "topsecret",
		},
	}
}

func TestContract(t *testing.T) {
	ebsByMachine := map[*simhost.Machine]*simhost.EBS{}
	// addForeignVolume returns a function that creates a volume with the given ownership tag outside Holdfast.
	addForeignVolume := func(uuid string) func(*simhost.Machine, provider.Pool, string) error {
		return func(m *simhost.Machine, p provider.Pool, name string) error {
			ebsByMachine[m].AddForeignVolume(p.Name, name, uuid, 1)
			return nil
		}
	}
	providertest.Run(t, providertest.Harness{
		Kind:     v1.ProviderKindEbsInit,
		Provider: New(),
		Setup: func(testing.TB) (*simhost.Machine, provider.Pool) {
			m := simhost.NewMachine("n1")
			ebsByMachine[m] = simhost.NewEBS(m)
			return m, testPool()
		},
		WithMissingBacking: func(p provider.Pool) provider.Pool { p.Remote = nil; return p },
		ForeignObjects: map[string]func(*simhost.Machine, provider.Pool, string) error{
			"volume without UUID": addForeignVolume(""),
			"different UUID":      addForeignVolume("other"),
		},
		LinstorCreateCommands: func(p provider.Pool, name string, _ int64) []hostio.Cmd {
			return []hostio.Cmd{command(p, "create", "--name", name, "--gib", "1")}
		},
		TakeOverRechecksTag: true,
		UnitKiB:             kibPerGiB,
	})
}

// TestCommands checks the exact command line, which must not contain the credentials.
func TestCommands(t *testing.T) {
	want := provider.Volume{
		UUID:    "u1",
		Name:    "r_00000",
		SizeKiB: 5<<20 + 1,
		Props:   map[string]string{"EBS/VolumeType": "gp3", "EBS/Tags/owner": "shop"},
	}
	steps, err := New().Plan(testPool(), provider.PoolState{}, want, nil)
	if err != nil || len(steps) != 1 {
		t.Fatalf("%v, %v", steps, err)
	}
	const line = "holdfast-satellite ebs create --pool cloud --name r_00000 --uuid u1 --type gp3 --tag " +
		"owner=shop --gib 6"
	if got := steps[0].String(); got != line {
		t.Errorf("got  %s\nwant %s", got, line)
	}
	if !strings.Contains(string(steps[0].Cmd.Stdin), "topsecret") {
		t.Error("the command does not receive the credentials")
	}
	err = New().Explain(hostio.Cmd{},
		hostio.Result{Stderr: []byte("ModifyVolume: VolumeModificationRateExceeded: wait")})
	if f, ok := apierror.As(err); !ok || f.Code != v1.FailEBSCooldown {
		t.Errorf("a second modification within six hours was explained as %v", err)
	}
}
