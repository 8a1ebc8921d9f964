package simhost

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// EBS models Amazon EBS as seen from one machine, and the command through which satellites use it.
//
// The model covers volumes that outlive the machine, with their names and UUIDs. It does not cover multiple
// machines or the latency of the service.
type EBS struct {
	m       *Machine
	volumes []*ebsVolume
	lastID  int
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

// NewEBS connects a machine to the service and installs the command.
func NewEBS(m *Machine) *EBS {
	e := &EBS{m: m}
	m.Register("holdfast-satellite", e.command)
	m.OnPowerLoss(func() {
		for _, v := range e.volumes {
			e.detach(v) // the node may come back as a different instance
		}
	})
	return e
}

// AddForeignVolume creates a foreign volume, optionally with a UUID, and guards it.
func (e *EBS) AddForeignVolume(pool, name, uuid string, gib int64) {
	e.m.withLock(func() {
		v := e.create(pool, name, uuid, gib)
		e.m.guard("volume "+v.ID, func() string { return fmt.Sprint(v.Name, v.UUID, v.GiB, v.data.Get(KeyUserData)) })
	})
}

func (e *EBS) create(pool, name, uuid string, gib int64) *ebsVolume {
	e.lastID++
	v := &ebsVolume{
		ID:   fmt.Sprintf("vol-%04x", e.lastID),
		Name: name,
		UUID: uuid,
		GiB:  gib,
		pool: pool,
		data: newContent(),
	}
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
	flags := map[string]string{}
	if len(c.Argv) < 3 || c.Argv[1] != "ebs" {
		return notModeled(c, "anything but ebs")
	}
	for i := 3; i+1 < len(c.Argv); i += 2 {
		flags[c.Argv[i]] = c.Argv[i+1]
	}
	if c.Argv[2] == "version" {
		return ok("EC2 i-0123456789abcdef0\n")
	}
	if !json.Valid(c.Stdin) {
		return fail(1, "cannot read the endpoint and credentials from standard input: EOF")
	}
	if c.Argv[2] == "list" {
		return e.list(flags["--pool"])
	}
	pool, name, uuid := flags["--pool"], flags["--name"], flags["--uuid"]
	gib, _ := strconv.ParseInt(flags["--gib"], 10, 64) // only create and grow use it
	index := -1
	for i, v := range e.volumes {
		if v.pool == pool && v.Name == name {
			index = i
		}
	}
	if index < 0 {
		if c.Argv[2] == "create" {
			e.create(pool, name, uuid, gib)
			m.noteChange()
		}
		return ok("")
	}
	v := e.volumes[index]
	if c.Argv[2] == "mark" && v.UUID == "" {
		v.UUID = uuid
		m.noteChange()
		return ok("")
	}
	if v.UUID != uuid {
		return fail(1, "volume %s has the name %s/%s but a different UUID", v.ID, pool, name)
	}
	return e.change(c.Argv[2], index, gib)
}

func (e *EBS) change(verb string, index int, gib int64) hostio.Result {
	v := e.volumes[index]
	switch verb {
	case "create", "attach":
		e.attach(v)
	case "grow":
		v.GiB = max(v.GiB, gib)
		if d := e.m.findDevice(v.Path); d != nil {
			d.SizeBytes = v.GiB << 30
		}
	case "delete":
		if d := e.m.findDevice(v.Path); d != nil && d.isOpen() {
			return fail(1, "%s is in use", v.Path)
		}
		e.detach(v)
		e.volumes = append(e.volumes[:index:index], e.volumes[index+1:]...)
	}
	e.m.noteChange()
	return ok("")
}

func (e *EBS) list(pool string) hostio.Result {
	out := []ebsVolume{}
	for _, v := range e.volumes {
		if v.pool != pool {
			continue
		}
		shown := *v
		d := e.m.findDevice(v.Path)
		shown.Open = d != nil && d.isOpen()
		out = append(out, shown)
	}
	data, err := json.Marshal(out)
	if err != nil {
		return fail(1, "%v", err)
	}
	return ok("%s", data)
}
