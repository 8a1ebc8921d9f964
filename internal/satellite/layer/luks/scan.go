package luks

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// mapping is a device-mapper device.
type mapping struct {
	// uuid is the header UUID of an open LUKS container, in compact form. It is empty for all other devices.
	uuid      string
	openCount int
	sizeKiB   int64
	discards  bool
}

// scanResult maps names to device-mapper devices.
type scanResult map[string]mapping

// Scan implements layer.Layer. It runs two commands.
func (Layer) Scan(ctx context.Context, h hostio.Host) (any, error) {
	out := scanResult{}
	r, err := hostio.RunChecked(ctx, h, hostio.Command("dmsetup", "info", "-c", "--noheadings", "--separator", "|",
		"-o", "open,uuid,name"))
	if err != nil {
		return nil, fmt.Errorf("cannot list device-mapper devices: %w", err)
	}
	for line := range strings.Lines(string(r.Stdout)) {
		f := strings.SplitN(strings.TrimSpace(line), "|", 3)
		if len(f) != 3 {
			continue // For example, "No devices found".
		}
		open, err := strconv.Atoi(strings.TrimSpace(f[0]))
		if err != nil {
			open = 1 // A device with an unknown open count is treated as in use.
		}
		out[f[2]] = mapping{openCount: open, uuid: cryptUUID(f[1])}
	}
	if r, err = hostio.RunChecked(ctx, h, hostio.Command("dmsetup", "table", "--target", "crypt")); err != nil {
		return nil, fmt.Errorf("cannot list the dm-crypt tables: %w", err)
	}
	for line := range strings.Lines(string(r.Stdout)) {
		name, table, ok := strings.Cut(strings.TrimSpace(line), ": ")
		f := strings.Fields(table)
		m, known := out[name]
		if !ok || !known || len(f) < 8 {
			continue
		}
		sectors, err := strconv.ParseInt(f[1], 10, 64)
		if err != nil {
			m.uuid = "" // A mapping without a UUID is never changed.
			out[name] = m
			continue
		}
		m.sizeKiB += sectors / 2
		m.discards = strings.Contains(" "+strings.Join(f[8:], " ")+" ", " allow_discards ")
		out[name] = m
	}
	return out, nil
}

// cryptUUID extracts the LUKS header UUID from a device-mapper UUID.
func cryptUUID(dm string) string {
	rest, ok := strings.CutPrefix(dm, "CRYPT-LUKS")
	if f := strings.SplitN(rest, "-", 3); ok && len(f) == 3 {
		return strings.ToLower(f[1])
	}
	return ""
}

// header describes the signature at the start of a device.
type header struct {
	// kind is the signature type, or empty if there is none.
	kind string
	// uuid is the UUID of a LUKS header in compact form, and version is its LUKS version.
	uuid, version string
	// hasNoKeys reports that the header has no keys. It is only determined if the volume may be created.
	hasNoKeys bool
	// opensNew and opensPrevious report which passphrases open the header. They are only determined during a
	// passphrase change.
	opensNew, opensPrevious bool
}

const kindLUKS = "crypto_LUKS"

// probeResult holds the results by volume number.
type probeResult struct {
	headers      map[int]header
	blankDigests map[int]string
}

// Probe implements layer.Layer. It inspects the devices whose containers are not open, and tests both
// passphrases during a passphrase change.
func (Layer) Probe(ctx context.Context, h hostio.Host, in layer.Input) (any, error) {
	out := probeResult{headers: map[int]header{}, blankDigests: map[int]string{}}
	if in.Down {
		return out, nil
	}
	mappings, _ := in.Observed.(scanResult)
	for _, v := range in.Volumes {
		lower := in.Lower[v.Number]
		if !lower.Present || lower.Path == "" {
			continue
		}
		name := mappingName(in.Resource.Name, v.Number)
		m, open := mappings[name]
		if open && m.uuid == compactUUID(v.UUID) && v.LUKS != nil && v.LUKS.ReportBlank && !in.Preview {
			digest, err := readBlankDigest(ctx, h, mapperDir+name)
			if err != nil {
				return nil, err
			}
			out.blankDigests[v.Number] = digest
		}
		changingKey := isPassphraseChanging(v.LUKS)
		if open && (!changingKey || m.uuid != compactUUID(v.UUID)) {
			continue
		}
		head, err := readHeader(ctx, h, lower.Path)
		if err != nil {
			return nil, err
		}
		if head.uuid == compactUUID(v.UUID) {
			if in.MayCreate[v.Number] && !open {
				if head.hasNoKeys, err = hasNoKey(ctx, h, lower.Path); err != nil {
					return nil, err
				}
			}
			if changingKey && !head.hasNoKeys {
				if head.opensNew, err = testPassphrase(ctx, h, lower.Path, v.LUKS.Passphrase); err != nil {
					return nil, err
				}
				if head.opensPrevious, err = testPassphrase(ctx, h, lower.Path, v.LUKS.Previous); err != nil {
					return nil, err
				}
			}
		}
		out.headers[v.Number] = head
	}
	return out, nil
}

// readBlankDigest returns link.BlankDigestID. It covers the largest sector, so that it also depends on the sector size.
func readBlankDigest(ctx context.Context, h hostio.Host, device string) (string, error) {
	const size = blockKiB << 10
	r, err := hostio.RunChecked(ctx, h,
		hostio.Command("dd", "if="+device, "bs="+strconv.Itoa(size), "count=1", "iflag=direct", "status=none"))
	if err != nil {
		return "", fmt.Errorf("cannot read the first block of %s: %w", device, err)
	}
	if len(r.Stdout) != size {
		return "", fmt.Errorf("cannot read the first block of %s: got %d bytes", device, len(r.Stdout))
	}
	return fmt.Sprintf("%x", sha256.Sum256(r.Stdout)), nil
}

// Exit codes of blkid.
const (
	blkidNoSignature = 2
	blkidAmbiguous   = 8
)

// readHeader probes the signature at the start of a device.
func readHeader(ctx context.Context, h hostio.Host, device string) (header, error) {
	c := hostio.Command("blkid", "-p", "-o", "export", device)
	r, err := h.Run(ctx, c)
	switch {
	case err != nil:
		return header{}, fmt.Errorf("cannot probe %s for signatures: %w", device, err)
	case r.ExitCode == blkidNoSignature && len(r.Stderr) == 0:
		// blkid uses the same exit code if it cannot read the device, which must not be formatted then.
		return header{}, nil
	case r.ExitCode == blkidAmbiguous:
		return header{kind: "several signatures"}, nil
	case r.ExitCode != 0:
		return header{}, fmt.Errorf("cannot probe %s for signatures: %w", device, &hostio.ExitError{Cmd: c, Result: r})
	}
	out := header{kind: "unknown"}
	uuid := ""
	for line := range strings.Lines(string(r.Stdout)) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), "="); key {
		case "TYPE":
			out.kind = value
		case "PTTYPE":
			if out.kind == "unknown" {
				out.kind = "partition table " + value
			}
		case "UUID":
			uuid = value
		case "VERSION":
			out.version = value
		}
	}
	if out.kind == kindLUKS {
		out.uuid = compactUUID(uuid)
	}
	return out, nil
}

// hasNoKey reports whether a LUKS header has no keys, which is the result of an interrupted luksFormat.
func hasNoKey(ctx context.Context, h hostio.Host, device string) (bool, error) {
	r, err := hostio.RunChecked(ctx, h, hostio.Command("cryptsetup", "luksDump", "--dump-json-metadata", device))
	if err != nil {
		return false, fmt.Errorf("cannot read the LUKS header of %s: %w", device, err)
	}
	var dump struct {
		Keyslots map[string]json.RawMessage `json:"keyslots"`
	}
	if err := json.Unmarshal(r.Stdout, &dump); err != nil {
		return false, fmt.Errorf("cannot read the LUKS header of %s: %w", device, err)
	}
	return len(dump.Keyslots) == 0, nil
}

// Exit codes of cryptsetup.
const (
	exitFailed          = 1
	exitWrongPassphrase = 2
	exitNoDevice        = 4
	exitBusy            = 5
)

// testPassphrase reports whether a passphrase unlocks the device, without opening it.
func testPassphrase(ctx context.Context, h hostio.Host, device, passphrase string) (bool, error) {
	c := hostio.Cmd{
		Argv:  []string{"cryptsetup", "open", "--test-passphrase", "--tries", "1", "--key-file", "-", device},
		Stdin: []byte(passphrase),
	}
	r, err := h.Run(ctx, c)
	switch {
	case err != nil:
		return false, fmt.Errorf("cannot test the passphrase of %s: %w", device, err)
	case r.ExitCode == 0:
		return true, nil
	case r.ExitCode == exitWrongPassphrase, r.ExitCode == exitFailed &&
		strings.Contains(string(r.Stderr), "No usable keyslot"):
		return false, nil
	}
	return false, fmt.Errorf("cannot test the passphrase of %s: %w", device, &hostio.ExitError{Cmd: c, Result: r})
}

var (
	toolVersion = regexp.MustCompile(`cryptsetup (\d+)\.(\d+)`)
	dmDriver    = regexp.MustCompile(`(?m)^Driver version:\s+(\d+)`)
)

// Support implements layer.Layer.
func (Layer) Support(ctx context.Context, h hostio.Host) layer.Support {
	var out layer.Support
	output, reason := runVersionCommand(ctx, h, "cryptsetup-bin", "cryptsetup", "--version")
	switch m := toolVersion.FindStringSubmatch(output); {
	case reason != "":
		out.Reasons = append(out.Reasons, reason)
	case m == nil:
		out.Reasons = append(out.Reasons, "cryptsetup did not report a version: "+firstLine(output))
	case isOlderThan(m, 2, 1):
		out.Reasons = append(out.Reasons, "cryptsetup "+m[1]+"."+m[2]+" is too old; LUKS2 requires 2.1 or later")
	}
	output, reason = runVersionCommand(ctx, h, "dmsetup", "dmsetup", "version")
	switch {
	case reason != "":
		out.Reasons = append(out.Reasons, reason)
	case !dmDriver.MatchString(output):
		out.Reasons = append(out.Reasons, "the kernel has no device-mapper support; load the dm_mod module")
	}
	return out
}

// runVersionCommand returns the output of a tool. If the tool cannot be run, reason explains why.
func runVersionCommand(ctx context.Context, h hostio.Host, pkg string, argv ...string) (output, reason string) {
	r, err := h.Run(ctx, hostio.Command(argv...))
	switch {
	case err == nil:
		return string(r.Stdout) + "\n" + string(r.Stderr), ""
	// Compare the text of exec.ErrNotFound, because layers do not import os/exec.
	case errors.Is(err, fs.ErrNotExist), strings.Contains(err.Error(), "executable file not found"):
		return "", argv[0] + " is not installed (package " + pkg + ")"
	}
	return "", "cannot run " + argv[0] + " to get its version: " + err.Error()
}

func isOlderThan(m []string, major, minor int) bool {
	// The regular expression matches only digits.
	a, _ := strconv.Atoi(m[1])
	b, _ := strconv.Atoi(m[2])
	return a < major || (a == major && b < minor)
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(s), "\n")
	return line
}
