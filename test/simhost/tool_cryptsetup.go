package simhost

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Exit codes of cryptsetup.
const (
	cryptError    = 1 // invalid parameters, or any error without its own code
	cryptNoKey    = 2
	cryptNoDevice = 4
	cryptBusy     = 5
)

// cryptCall is one invocation of cryptsetup. args excludes the action.
type cryptCall struct {
	cmd  hostio.Cmd
	o    options
	args []string
	in   []byte
}

// cryptActions returns the supported actions and the options that each accepts.
func (l *LUKS) cryptActions() map[string]struct {
	do   func(c *cryptCall) hostio.Result
	args int
	spec []string
} {
	type action = struct {
		do   func(c *cryptCall) hostio.Result
		args int
		spec []string
	}
	common := []string{"q|batch-mode", "T|tries:", "d|key-file:", "M|type:", "t|timeout:", "v|verbose"}
	with := func(more ...string) []string { return append(slices.Clone(common), more...) }
	pbkdf := []string{"pbkdf:", "pbkdf-memory:", "pbkdf-parallel:", "pbkdf-force-iterations:",
		"i|iter-time:", "h|hash:"}
	open := action{l.openContainer, 2, with("allow-discards", "r|readonly", "disable-keyring", "test-passphrase",
		"persistent",
		"perf-no_read_workqueue", "perf-no_write_workqueue", "perf-same_cpu_crypt", "perf-submit_from_crypt_cpus")}
	closing := action{l.closeContainer, 1, common}
	erase := action{l.erase, 1, common}
	return map[string]action{
		"luksFormat": {l.format, 1,
			with(append(pbkdf, "c|cipher:", "s|key-size:", "sector-size:", "uuid:", "label:", "o|offset:",
				"luks2-metadata-size:", "luks2-keyslots-size:", "use-urandom", "use-random", "master-key-file:")...)},
		"refresh":       {l.refresh, 1, open.spec},
		"luksRemoveKey": {l.removeKey, 1, common},
		"open":          open, "luksOpen": open, "close": closing, "luksClose": closing, "erase": erase,
		"luksErase":     erase,
		"resize":        {l.resize, 1, with("b|size:", "device-size:")},
		"status":        {l.status, 1, common},
		"isLuks":        {l.isLuks, 1, common},
		"luksUUID":      {l.luksUUID, 1, with("uuid:")},
		"luksDump":      {l.luksDump, 1, with("dump-json-metadata")},
		"luksChangeKey": {l.changeKey, 1, with(append(pbkdf, "S|key-slot:")...)},
	}
}

func (l *LUKS) cryptsetup(c hostio.Cmd) hostio.Result {
	if slices.Contains(c.Argv[1:], "--version") {
		return ok("cryptsetup 2.6.1 flags: UDEV BLKID KEYRING KERNEL_CAPI \n")
	}
	actions := l.cryptActions()
	for _, w := range c.Argv[1:] {
		a, known := actions[w]
		if !known {
			continue
		}
		o, bad := parseArgs(c, a.spec...)
		if bad != nil {
			return *bad
		}
		if len(o.args) == 0 || o.args[0] != w {
			return notModeled(c, "an option value that equals the name of an action")
		}
		if (len(o.args) != a.args+1 && !o.has("test-passphrase")) || len(o.args) < 2 {
			return notModeled(c, "this number of arguments")
		}
		return a.do(&cryptCall{cmd: c, o: o, args: o.args[1:], in: c.Stdin})
	}
	return notModeled(c, "the action")
}

// passphrase reads the next passphrase from standard input: the entire input if it is used as a key file, and
// one line otherwise.
func (c *cryptCall) passphrase() ([]byte, *hostio.Result) {
	file, isFile := c.o.values["key-file"]
	if isFile && file != "-" {
		r := notModeled(c.cmd, "a key file other than standard input")
		return nil, &r
	}
	if len(c.in) == 0 {
		r := fail(cryptError, "Nothing to read on input.")
		return nil, &r
	}
	if isFile {
		pass := c.in
		c.in = nil
		return pass, nil
	}
	pass, rest, _ := bytes.Cut(c.in, []byte("\n"))
	c.in = rest
	return pass, nil
}

// luksDevice returns the device that the first argument names, and its LUKS header.
func (l *LUKS) luksDevice(c *cryptCall) (*Device, luksHeader, *hostio.Result) {
	d := l.m.findDevice(c.args[0])
	if d == nil {
		r := fail(cryptNoDevice, "Device %s does not exist or access denied.", c.args[0])
		return nil, luksHeader{}, &r
	}
	h, found := readHeader(d)
	if !found {
		r := fail(cryptError, "Device %s is not a valid LUKS device.", c.args[0])
		return nil, luksHeader{}, &r
	}
	return d, h, nil
}

func (l *LUKS) format(c *cryptCall) hostio.Result {
	d := l.m.findDevice(c.args[0])
	switch {
	case d == nil:
		return fail(cryptNoDevice, "Device %s does not exist or access denied.", c.args[0])
	case d.isOpen():
		return fail(cryptBusy, "Device %s is in use. Cannot proceed with format operation.", c.args[0])
	}
	pass, bad := c.passphrase()
	if bad != nil {
		return *bad
	}
	h := l.newHeader(d)
	if !h.applyOptions(c.o) {
		return fail(cryptError, "Unsupported LUKS parameters.")
	}
	if d.size() <= h.OffsetBytes {
		return fail(cryptError, "Device %s is too small.", c.args[0])
	}
	if file, given := c.o.values["master-key-file"]; given {
		if file != hostio.SecretPath || len(c.cmd.Secret) < h.KeyBits/8 {
			return fail(cryptError, "Cannot read %d bytes from keyfile %s.", h.KeyBits/8, file)
		}
		h.Master = passDigest(c.cmd.Secret[:h.KeyBits/8])
	}
	h.Slots[0] = passDigest(pass)
	writeHeader(d, h)
	l.m.noteChange()
	return ok("")
}

// applyOptions applies the options of luksFormat and reports whether they are valid.
func (h *luksHeader) applyOptions(o options) bool {
	for name, to := range map[string]*string{
		"uuid":   &h.UUID,
		"label":  &h.Label,
		"cipher": &h.Cipher,
		"pbkdf":  &h.PBKDF,
	} {
		if v, given := o.values[name]; given {
			*to = v
		}
	}
	allValid := true
	number := func(name string) int64 {
		v, given := o.values[name]
		if !given {
			return 0
		}
		n, valid := parseBytes(v)
		allValid = allValid && valid
		return n
	}
	switch t := strings.ToLower(o.values["type"]); t {
	case "", "luks", "luks2":
		if md, slots := number("luks2-metadata-size"), number("luks2-keyslots-size"); md+slots > 0 {
			if md == 0 {
				md = 16 << 10
			}
			if slots == 0 {
				slots = 16<<20 - 2*md
			}
			h.OffsetBytes = (2*md + slots + 1<<20 - 1) / (1 << 20) * (1 << 20)
		}
	case "luks1":
		h.Type, h.OffsetBytes, h.PBKDF = "luks1", 2<<20, "pbkdf2"
	default:
		return false
	}
	if n := number("offset"); n > 0 {
		h.OffsetBytes = n * 512
	}
	if n := number("sector-size"); n > 0 {
		h.SectorBytes = int(n)
	}
	if n := number("key-size"); n > 0 {
		h.KeyBits = int(n)
	}
	return allValid
}

// openContainer opens a device or an image. For an image, cryptsetup attaches a loop device that disappears
// together with the mapping.
func (l *LUKS) openContainer(c *cryptCall) hostio.Result {
	image := l.m.files.at(c.args[0])
	if image == nil || image.kind != 'f' || len(c.args) != 2 {
		return l.openDevice(c)
	}
	c.args[0] = autoLoopPath(c.args[1])
	l.m.addDevice(&Device{Path: c.args[0], Type: "loop", SizeBytes: image.size, Content: image.content})
	r := l.openDevice(c)
	if r.ExitCode != 0 {
		l.m.removeDevice(c.args[0])
	}
	return r
}

func autoLoopPath(mapping string) string { return "/dev/loop-of-" + mapping }

func (l *LUKS) openDevice(c *cryptCall) hostio.Result {
	d, h, bad := l.luksDevice(c)
	if bad != nil {
		return *bad
	}
	testOnly := c.o.has("test-passphrase")
	if !testOnly {
		if l.m.findDevice("/dev/mapper/"+c.args[1]) != nil {
			return fail(cryptBusy, "Device %s already exists.", c.args[1])
		}
		if d.isOpen() {
			return fail(cryptBusy, "Cannot use device %s which is in use (already mapped or mounted).", c.args[0])
		}
	}
	pass, bad := c.passphrase()
	if bad != nil {
		return *bad
	}
	if h.slotOf(pass) < 0 {
		return fail(cryptNoKey, "No key available with this passphrase.")
	}
	if testOnly {
		return ok("")
	}
	l.activate(&mapping{
		name:     c.args[1],
		lower:    d.Path,
		header:   h,
		readOnly: c.o.has("readonly"),
		discards: c.o.has("allow-discards"),
		keyring:  h.Type == "luks2" && !c.o.has("disable-keyring"),
	})
	return ok("")
}

// findMapping returns the open container with the given name or /dev/mapper path.
func (l *LUKS) findMapping(name string) *mapping {
	return l.open[strings.TrimPrefix(name, "/dev/mapper/")]
}

func (l *LUKS) closeContainer(c *cryptCall) hostio.Result {
	p := l.findMapping(c.args[0])
	switch {
	case p == nil:
		return fail(cryptNoDevice, "Device %s is not active.", c.args[0])
	case p.dev.isOpen():
		return fail(cryptBusy, "Device %s is still in use.", c.args[0])
	}
	l.drop(p.name)
	return ok("")
}

func (l *LUKS) resize(c *cryptCall) hostio.Result {
	p := l.findMapping(c.args[0])
	if p == nil {
		return fail(cryptNoDevice, "Device %s is not active.", c.args[0])
	}
	lower := l.m.findDevice(p.lower)
	if lower == nil {
		return fail(cryptNoDevice, "Device %s does not exist or access denied.", p.lower)
	}
	if p.keyring {
		pass, bad := c.passphrase()
		if bad != nil {
			return *bad
		}
		if h, found := readHeader(lower); !found || h.slotOf(pass) < 0 {
			return fail(cryptNoKey, "No key available with this passphrase.")
		}
	}
	maxBytes := lower.size() - p.header.OffsetBytes
	want := maxBytes
	for name, unit := range map[string]int64{"size": 512, "device-size": 1} {
		if v, given := c.o.values[name]; given {
			n, valid := parseBytes(v)
			if !valid {
				return fail(cryptError, "Invalid device size specification.")
			}
			want = n * unit
		}
	}
	if want > maxBytes || want <= 0 {
		return fail(cryptError, "Device %s is too small.", p.lower)
	}
	if want != p.dev.SizeBytes {
		p.dev.SizeBytes = want
		l.m.noteChange()
	}
	return ok("")
}

// refresh changes the flags of an open container. Flags that are not given are cleared.
func (l *LUKS) refresh(c *cryptCall) hostio.Result {
	p := l.findMapping(c.args[0])
	if p == nil {
		return fail(cryptNoDevice, "Device %s is not active.", c.args[0])
	}
	pass, bad := c.passphrase()
	if bad != nil {
		return *bad
	}
	lower := l.m.findDevice(p.lower)
	if lower == nil {
		return fail(cryptNoDevice, "Device %s does not exist or access denied.", p.lower)
	}
	if h, found := readHeader(lower); !found || h.slotOf(pass) < 0 {
		return fail(cryptNoKey, "No key available with this passphrase.")
	}
	if on := c.o.has("allow-discards"); on != p.discards {
		p.discards = on
		l.m.noteChange()
	}
	return ok("")
}

// removeKey removes the key slot of a passphrase. Like the real tool in batch mode, it also removes the last
// slot.
func (l *LUKS) removeKey(c *cryptCall) hostio.Result {
	d, h, bad := l.luksDevice(c)
	if bad != nil {
		return *bad
	}
	pass, bad := c.passphrase()
	if bad != nil {
		return *bad
	}
	slot := h.slotOf(pass)
	if slot < 0 {
		return fail(cryptNoKey, "No key available with this passphrase.")
	}
	delete(h.Slots, slot)
	h.Epoch++
	writeHeader(d, h)
	l.m.noteChange()
	return ok("")
}

func (l *LUKS) changeKey(c *cryptCall) hostio.Result {
	d, h, bad := l.luksDevice(c)
	if bad != nil {
		return *bad
	}
	if c.o.has("key-file") {
		return notModeled(c.cmd, "both passphrases in one key file; give them as two lines")
	}
	oldPass, bad := c.passphrase()
	if bad != nil {
		return *bad
	}
	newPass, bad := c.passphrase()
	if bad != nil {
		return *bad
	}
	slot := h.slotOf(oldPass)
	if want, given := c.o.values["key-slot"]; given && want != strconv.Itoa(slot) {
		slot = -1
	}
	if slot < 0 {
		return fail(cryptNoKey, "No key available with this passphrase.")
	}
	h.Slots[slot] = passDigest(newPass)
	if h.Type == "luks2" { // the new slot does not inherit the key derivation of the old one
		h.PBKDF = cmp.Or(c.o.values["pbkdf"], "argon2id")
	}
	h.Epoch++
	writeHeader(d, h)
	l.m.noteChange()
	return ok("")
}

// erase removes all key slots, even if the container is open.
func (l *LUKS) erase(c *cryptCall) hostio.Result {
	d, h, bad := l.luksDevice(c)
	if bad != nil {
		return *bad
	}
	if len(h.Slots) > 0 {
		clear(h.Slots)
		h.Epoch++
		writeHeader(d, h)
		l.m.noteChange()
	}
	return ok("")
}

func (l *LUKS) isLuks(c *cryptCall) hostio.Result {
	d, h, bad := l.luksDevice(c)
	if d == nil && bad != nil {
		if bad.ExitCode == cryptError {
			return hostio.Result{ExitCode: cryptError} // no message, only the exit code
		}
		return *bad
	}
	if t := c.o.values["type"]; t != "" && t != "luks" && !strings.EqualFold(t, h.Type) {
		return hostio.Result{ExitCode: cryptError}
	}
	return ok("")
}

func (l *LUKS) luksUUID(c *cryptCall) hostio.Result {
	d, h, bad := l.luksDevice(c)
	if bad != nil {
		return *bad
	}
	if uuid := c.o.values["uuid"]; uuid != "" {
		h.UUID = uuid
		writeHeader(d, h)
		l.m.noteChange()
		return ok("")
	}
	return ok("%s\n", h.UUID)
}

func (l *LUKS) status(c *cryptCall) hostio.Result {
	p := l.findMapping(c.args[0])
	name := strings.TrimPrefix(c.args[0], "/dev/mapper/")
	if p == nil {
		return hostio.Result{ExitCode: cryptNoDevice, Stdout: fmt.Appendf(nil, "/dev/mapper/%s is inactive.\n", name)}
	}
	use, mode, key := "", "read/write", "dm-crypt"
	if p.dev.isOpen() {
		use = " and is in use"
	}
	if p.readOnly {
		mode = "readonly"
	}
	if p.keyring {
		key = "keyring"
	}
	lower := "(null)"
	if d := l.m.findDevice(p.lower); d != nil {
		lower = dmPath(d)
	}
	return ok("/dev/mapper/%s is active%s.\n  type:    %s\n  cipher:  %s\n  keysize: %d bits\n  key location: %s\n"+
		"  device:  %s\n"+
		"  sector size:  %d\n  offset:  %d sectors\n  size:    %d sectors\n  mode:    %s\n",
		name, use, strings.ToUpper(p.header.Type), p.header.Cipher, p.header.KeyBits, key, lower,
		p.header.SectorBytes, p.header.OffsetBytes/512, p.dev.SizeBytes/512, mode)
}

func (l *LUKS) luksDump(c *cryptCall) hostio.Result {
	_, h, bad := l.luksDevice(c)
	if bad != nil {
		return *bad
	}
	if c.o.has("dump-json-metadata") {
		return h.dumpJSON()
	}
	label := h.Label
	if label == "" {
		label = "(no label)"
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "LUKS header information\nVersion:       \t%s\nEpoch:         \t%d\nMetadata area: "+
		"\t16384 [bytes]\n"+
		"Keyslots area: \t%d [bytes]\nUUID:          \t%s\nLabel:         \t%s\nSubsystem:     \t(no subsystem)\n"+
		"Flags:       \t(no flags)\n\n",
		strings.TrimPrefix(h.Type, "luks"), h.Epoch, h.OffsetBytes-32<<10, h.UUID, label)
	fmt.Fprintf(&b, "Data segments:\n  0: crypt\n\toffset: %d [bytes]\n\tlength: (whole device)\n\tcipher: %s\n"+
		"\tsector: %d [bytes]\n\nKeyslots:\n",
		h.OffsetBytes, h.Cipher, h.SectorBytes)
	for _, n := range slices.Sorted(maps.Keys(h.Slots)) {
		fmt.Fprintf(&b, "  %d: %s\n\tKey:        %d bits\n\tPriority:   normal\n\tCipher:     %s\n\tCipher key: "+
			"%d bits\n\tPBKDF:      %s\n\tDigest ID:  0\n",
			n, h.Type, h.KeyBits, h.Cipher, h.KeyBits, h.PBKDF)
	}
	b.WriteString("Tokens:\nDigests:\n  0: pbkdf2\n\tHash:       sha256\n")
	return hostio.Result{Stdout: b.Bytes()}
}

func (h luksHeader) dumpJSON() hostio.Result {
	type object = map[string]any
	salt := base64.StdEncoding.EncodeToString(make([]byte, 32))
	slots, used := object{}, []string{}
	for n := range h.Slots {
		used = append(used, strconv.Itoa(n))
		slots[strconv.Itoa(n)] = object{
			"type":     h.Type,
			"key_size": h.KeyBits / 8,
			"af":       object{"type": "luks1", "stripes": 4000, "hash": "sha256"},
			"area": object{
				"type":       "raw",
				"offset":     "32768",
				"size":       "258048",
				"encryption": h.Cipher,
				"key_size":   h.KeyBits / 8,
			},
			"kdf": object{"type": h.PBKDF, "hash": "sha256", "iterations": 1000, "salt": salt},
		}
	}
	slices.Sort(used)
	data, err := json.MarshalIndent(object{
		"keyslots": slots,
		"tokens":   object{},
		"segments": object{"0": object{
			"type":        "crypt",
			"offset":      strconv.FormatInt(h.OffsetBytes, 10),
			"size":        "dynamic",
			"iv_tweak":    "0",
			"encryption":  h.Cipher,
			"sector_size": h.SectorBytes,
		}},
		"digests": object{"0": object{
			"type":       "pbkdf2",
			"keyslots":   used,
			"segments":   []string{"0"},
			"hash":       "sha256",
			"iterations": 1000,
			"salt":       salt,
			"digest":     salt,
		}},
		"config": object{"json_size": "12288", "keyslots_size": strconv.FormatInt(h.OffsetBytes-32<<10, 10)},
	}, "", "  ")
	if err != nil {
		return fail(cryptError, "%v", err)
	}
	return hostio.Result{Stdout: data}
}
