package simhost

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// keyLUKS is the content key of a LUKS header. Its value is a JSON-encoded luksHeader.
const keyLUKS = "luks"

// LUKS models cryptsetup on a machine, and the output of dmsetup for device-mapper devices.
//
// The model covers key slots, the header size, devices in use, and container data that moves with the backing
// device (including clones). LUKS2 keeps its key in the kernel keyring, so resize asks for the passphrase
// again. The model does not cover detached headers, tokens, integrity or re-encryption.
type LUKS struct {
	m    *Machine
	open map[string]*mapping
	// formatCount counts the created containers, to give each a unique UUID.
	formatCount int
}

// mapping is an open container.
type mapping struct {
	name     string
	lower    string
	header   luksHeader
	keyring  bool
	readOnly bool
	discards bool
	dev      *Device
}

// luksHeader is the content of a LUKS header.
type luksHeader struct {
	Type        string // luks1 or luks2
	UUID        string
	Label       string
	OffsetBytes int64
	SectorBytes int
	Cipher      string
	KeyBits     int
	PBKDF       string
	Epoch       int
	// Master represents the key that encrypts the data. It does not change with the passphrases or the UUID.
	Master string
	// Slots maps key slots to passphrase digests.
	Slots map[int]string
}

// NewLUKS installs cryptsetup and dmsetup on a machine.
func NewLUKS(m *Machine) *LUKS {
	l := &LUKS{m: m, open: map[string]*mapping{}}
	m.Register("cryptsetup", func(_ *Machine, c hostio.Cmd) hostio.Result { return l.cryptsetup(c) })
	m.Register("dmsetup", func(_ *Machine, c hostio.Cmd) hostio.Result { return l.dmsetup(c) })
	m.OnPowerLoss(func() {
		for name := range l.open {
			l.drop(name)
		}
	})
	return l
}

// AddForeignContainer creates a foreign container on a device, and opens it if name is not empty. Both the
// header and the mapping are guarded.
func (l *LUKS) AddForeignContainer(device, name, passphrase string) (err error) {
	l.m.withLock(func() {
		d := l.m.findDevice(device)
		if d == nil {
			err = fmt.Errorf("cannot create a LUKS container on %s: no such device", device)
			return
		}
		h := l.newHeader(d)
		h.Slots[0] = passDigest([]byte(passphrase))
		writeHeader(d, h)
		l.m.guard("LUKS header on "+device, func() string {
			if d := l.m.findDevice(device); d != nil {
				return d.content().Get(keyLUKS)
			}
			return "no device"
		})
		if name == "" {
			return
		}
		l.activate(&mapping{name: name, lower: d.Path, header: h, keyring: true})
		l.m.guardVolatile("crypt device "+name, func() string { return fmt.Sprintf("open %v", l.open[name] != nil) })
	})
	return err
}

// UnlockedBy reports whether a passphrase opens the container on a device.
func (l *LUKS) UnlockedBy(device, passphrase string) (opens bool) {
	l.m.withLock(func() {
		if d := l.m.findDevice(device); d != nil {
			h, found := readHeader(d)
			opens = found && h.slotOf([]byte(passphrase)) >= 0
		}
	})
	return opens
}

// KeyDerivation returns the function that derives the key from the passphrase of the container on a device.
func (l *LUKS) KeyDerivation(device string) (name string) {
	l.m.withLock(func() {
		if d := l.m.findDevice(device); d != nil {
			h, _ := readHeader(d)
			name = h.PBKDF
		}
	})
	return name
}

// AddKey adds a second passphrase to the container on a device, as an interrupted passphrase change would.
func (l *LUKS) AddKey(device, passphrase string) {
	l.m.withLock(func() {
		if d := l.m.findDevice(device); d != nil {
			if h, found := readHeader(d); found {
				h.Slots[len(h.Slots)+1] = passDigest([]byte(passphrase))
				writeHeader(d, h)
			}
		}
	})
}

func (l *LUKS) newHeader(d *Device) luksHeader {
	l.formatCount++
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", l.m.name, d.Path, l.formatCount))
	x := hex.EncodeToString(sum[:16])
	return luksHeader{
		Type:        "luks2",
		UUID:        x[:8] + "-" + x[8:12] + "-4" + x[13:16] + "-8" + x[17:20] + "-" + x[20:],
		OffsetBytes: 16 << 20,
		SectorBytes: 512,
		Cipher:      "aes-xts-plain64",
		KeyBits:     512,
		PBKDF:       "argon2id",
		Epoch:       3,
		Master:      x,
		Slots:       map[int]string{},
	}
}

// passDigest returns the digest that a key slot stores for a passphrase.
func passDigest(pass []byte) string {
	sum := sha256.Sum256(pass)
	return hex.EncodeToString(sum[:])
}

// slotOf returns the key slot that a passphrase opens, or -1.
func (h luksHeader) slotOf(pass []byte) int {
	for _, n := range slices.Sorted(maps.Keys(h.Slots)) {
		if h.Slots[n] == passDigest(pass) {
			return n
		}
	}
	return -1
}

func readHeader(d *Device) (h luksHeader, found bool) {
	text := d.content().Get(keyLUKS)
	return h, text != "" && json.Unmarshal([]byte(text), &h) == nil
}

// writeHeader writes a header to the start of a device, which overwrites other signatures. DRBD's metadata is
// at the end and is preserved.
func writeHeader(d *Device, h luksHeader) {
	old, found := readHeader(d)
	if !found || old.Master != h.Master {
		for _, key := range []string{KeyFSType, KeyPartitionTable, "lvm", "zfs", KeyUserData} {
			if d.content().Get(key) != "" {
				d.content().Set(key, "")
			}
		}
	}
	text, err := json.Marshal(h)
	if err != nil {
		panic(fmt.Sprintf("sim: cannot encode the LUKS header: %v", err))
	}
	d.content().Set(keyLUKS, string(text))
	d.content().Set(KeyFSUUID, h.UUID)
}

// encryptedContent is the content of an open container. It is stored in the content of the backing device,
// under a key prefix that is specific to the container.
type encryptedContent struct {
	below  *Content
	prefix string
	// blank is what a block of zeros on the backing device decrypts to.
	blank []byte
}

func blankBlock(h luksHeader) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", h.Master, h.Cipher, h.SectorBytes))
	return slices.Repeat(sum[:], 4096/len(sum))
}

func (s encryptedContent) get(key string) string { return s.below.Get(s.prefix + key) }

func (s encryptedContent) set(key, value string) { s.below.Set(s.prefix+key, value) }

func (s encryptedContent) wipe() {
	for key := range s.all() {
		s.below.Set(s.prefix+key, "")
	}
}

func (s encryptedContent) all() map[string]string {
	out := map[string]string{}
	for key, value := range s.below.all() {
		if inner, hasPrefix := strings.CutPrefix(key, s.prefix); hasPrefix {
			out[inner] = value
		}
	}
	return out
}

// activate creates the device of an open container.
func (l *LUKS) activate(p *mapping) {
	lower := l.m.findDevice(p.lower)
	p.dev = l.m.addDevice(&Device{Path: "/dev/mapper/" + p.name, KName: l.m.nextDM(), Type: "crypt",
		SizeBytes: max(lower.size()-p.header.OffsetBytes, 0), SectorBytes: p.header.SectorBytes, ReadOnly: p.readOnly,
		Parents: []string{lower.Path},
		Content: &Content{redirect: encryptedContent{lower.content(), "crypt:" + p.header.Master + ":",
			blankBlock(p.header)}}})
	l.open[p.name] = p
	l.m.noteChange()
}

// drop removes the device of a container.
func (l *LUKS) drop(name string) {
	if p := l.open[name]; p != nil {
		l.m.removeDevice(p.dev.Path)
		l.m.removeDevice(autoLoopPath(name))
		delete(l.open, name)
		l.m.noteChange()
	}
}

// dmPath returns the path by which device-mapper tools refer to a device: its /dev/mapper name if it has one.
func dmPath(d *Device) string {
	for _, a := range append([]string{d.Path}, d.Aliases...) {
		if strings.HasPrefix(a, "/dev/mapper/") {
			return a
		}
	}
	return d.Path
}
