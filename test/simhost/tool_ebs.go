package simhost

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// EBS is Amazon's block storage as one machine sees it, and the command by which satellites use it.
//
// Modelled: volumes that outlive the machine, their names and identities. Not modelled: several
// machines, and how long the service takes.
type EBS struct {
	m       *Machine
	volumes []*ebsVolume
	made    int
}

type ebsVolume struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	UUID string `json:"uuid,omitempty"`
	GiB  int64  `json:"gib"`
	Path string `json:"path,omitempty"`
	Open bool   `json:"open,omitempty"`
	pool string
	data *Content
}

// NewEBS gives a machine the service, and installs the command.
func NewEBS(m *Machine) *EBS {
	e := &EBS{m: m}
	m.Register("holdfast-satellite", e.command)
	m.OnPowerLoss(func() {
		for _, v := range e.volumes {
			e.detach(v) // the machine may come back as another one
		}
	})
	return e
}

// Plant makes a volume that Holdfast has not made. Somebody may have given it an identity.
func (e *EBS) Plant(pool, name, uuid string, gib int64) {
	e.m.do(func() {
		v := e.create(pool, name, uuid, gib)
		e.m.guard("volume "+v.ID, func() string { return fmt.Sprint(v.Name, v.UUID, v.GiB, v.data.Get(MarkData)) })
	})
}

func (e *EBS) create(pool, name, uuid string, gib int64) *ebsVolume {
	e.made++
	v := &ebsVolume{ID: fmt.Sprintf("vol-%04x", e.made), Name: name, UUID: uuid, GiB: gib, pool: pool, data: newContent()}
	e.volumes = append(e.volumes, v)
	e.attach(v)
	return v
}

func (e *EBS) attach(v *ebsVolume) {
	if v.Path == "" {
		v.Path = "/dev/nvme" + v.ID[len("vol-"):] + "n1"
		e.m.addDevice(&Device{Path: v.Path, Type: "disk", Serial: v.ID, SizeBytes: v.GiB << 30, Content: v.data})
	}
}

func (e *EBS) detach(v *ebsVolume) {
	if v.Path != "" {
		e.m.removeDevice(v.Path)
		v.Path = ""
	}
}

func (e *EBS) command(m *Machine, c hostio.Cmd) hostio.Result {
	words := map[string]string{}
	if len(c.Argv) < 3 || c.Argv[1] != "ebs" {
		return usage(c, "anything but ebs")
	}
	for i := 3; i+1 < len(c.Argv); i += 2 {
		words[c.Argv[i]] = c.Argv[i+1]
	}
	if c.Argv[2] == "version" {
		return ok("EC2 i-0123456789abcdef0\n")
	}
	if !json.Valid(c.Stdin) {
		return fail(1, "read from the standard input how the service is reached: EOF")
	}
	if c.Argv[2] == "list" {
		return e.list(words["--pool"])
	}
	pool, name, uuid := words["--pool"], words["--name"], words["--uuid"]
	gib, _ := strconv.ParseInt(words["--gib"], 10, 64) // checked by who needs it
	at := -1
	for i, v := range e.volumes {
		if v.pool == pool && v.Name == name {
			at = i
		}
	}
	if at < 0 {
		if c.Argv[2] == "create" {
			e.create(pool, name, uuid, gib)
			m.changed()
		}
		return ok("")
	}
	v := e.volumes[at]
	if c.Argv[2] == "mark" && v.UUID == "" {
		v.UUID = uuid
		m.changed()
		return ok("")
	}
	if v.UUID != uuid {
		return fail(1, "the volume %s has the name %s/%s and another identity", v.ID, pool, name)
	}
	return e.change(c.Argv[2], at, gib)
}

func (e *EBS) change(verb string, at int, gib int64) hostio.Result {
	v := e.volumes[at]
	switch verb {
	case "create", "attach":
		e.attach(v)
	case "grow":
		v.GiB = max(v.GiB, gib)
		if d := e.m.lookDevice(v.Path); d != nil {
			d.SizeBytes = v.GiB << 30
		}
	case "delete":
		if d := e.m.lookDevice(v.Path); d != nil && d.open() {
			return fail(1, "something uses %s", v.Path)
		}
		e.detach(v)
		e.volumes = append(e.volumes[:at:at], e.volumes[at+1:]...)
	}
	e.m.changed()
	return ok("")
}

func (e *EBS) list(pool string) hostio.Result {
	out := []ebsVolume{}
	for _, v := range e.volumes {
		if v.pool != pool {
			continue
		}
		shown := *v
		d := e.m.lookDevice(v.Path)
		shown.Open = d != nil && d.open()
		out = append(out, shown)
	}
	data, err := json.Marshal(out)
	if err != nil {
		return fail(1, "%v", err)
	}
	return ok("%s", data)
}
