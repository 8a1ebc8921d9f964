package drbd

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// managedFileHeader is the first line of every resource file that Holdfast writes.
const managedFileHeader = "# Written by Holdfast; changes are lost."

// dummyDisk is the placeholder for the backing devices of peers, whose paths are irrelevant on this node.
const dummyDisk = "/dev/drbd/this/is/not/used"

// Header identifies the generating software in the comment at the top of a resource file.
type Header struct {
	Program string
	Version string
}

// File is a rendered resource file.
type File struct {
	Text []byte
	// Warnings list the options that were omitted, with the reasons.
	Warnings []string
	// Unapplied are those Warnings that concern a user's settings.
	Unapplied []string
}

// RenderConfig renders the resource file for the local node of r.
func RenderConfig(r *Resource, t drbd.Tools, h Header) (File, error) {
	if err := r.Check(); err != nil {
		return File{}, err
	}
	w := &writer{r: r, tools: t}
	me, _ := r.localNode()
	w.comment(managedFileHeader[2:])
	w.comment(strings.TrimSpace(h.Program + " " + h.Version))
	w.comment("node " + r.Local + ", host " + me.Uname)
	w.line("")
	w.open("resource " + w.quoted("the resource name", r.FullName()))
	w.block(drbd.SectionHandlers, r.Handlers)
	w.block(drbd.SectionOptions, r.Options)
	w.block(drbd.SectionNet, netOptions(r))
	w.block(drbd.SectionDisk, r.Disk)
	w.nodeSection(me)
	for _, p := range r.peers() {
		w.nodeSection(p)
	}
	for _, p := range r.linkedPeers() {
		w.connection(me, p)
	}
	w.proxy()
	w.close()
	if w.err != nil {
		return File{}, w.err
	}
	return File{Text: w.out.Bytes(), Warnings: w.warnings, Unapplied: w.unapplied}, nil
}

// netOptions returns the net options with the authentication options first. Values set by the user override
// the default authentication options.
func netOptions(r *Resource) []Option {
	auth := []Option{{Name: "cram-hmac-alg", Value: "sha1"}, {Name: "shared-secret", Value: r.Secret}}
	var rest []Option
	for _, o := range r.Net {
		switch o.Name {
		case auth[0].Name:
			auth[0] = o
		case auth[1].Name:
			auth[1] = o
		default:
			rest = append(rest, o)
		}
	}
	return append(auth, rest...)
}

// writer builds a resource file. It records only the first error.
type writer struct {
	r         *Resource
	tools     drbd.Tools
	out       bytes.Buffer
	depth     int
	warnings  []string
	unapplied []string
	err       error
}

func (w *writer) line(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if text != "" {
		w.out.WriteString(strings.Repeat("    ", w.depth))
	}
	w.out.WriteString(text)
	w.out.WriteByte('\n')
}

func (w *writer) open(head string) {
	w.line("%s {", head)
	w.depth++
}

func (w *writer) close() {
	w.depth--
	w.line("}")
}

// comment writes s as a comment, replacing any character that could end the comment.
func (w *writer) comment(s string) { w.line("# %s", oneLine(s)) }

func oneLine(s string) string {
	return strings.Map(func(c rune) rune {
		if c < ' ' || c == 0x7f {
			return ' '
		}
		return c
	}, strings.ToValidUTF8(s, "?"))
}

func (w *writer) fail(subject, reason string) {
	if w.err == nil {
		w.err = invalidValueError(w.r.FullName(), subject, reason)
	}
}

func (w *writer) quoted(subject, s string) string {
	out, reason := quote(s)
	if s == "" {
		reason = "it is empty"
	}
	if reason != "" {
		w.fail(subject, reason)
	}
	return out
}

// block writes a section, unless it has no options.
func (w *writer) block(s drbd.Section, opts []Option) {
	lines := w.options(s, opts, false)
	if len(lines) == 0 {
		return
	}
	head := string(s)
	if s == drbd.SectionPeerDevice {
		head = "disk"
	}
	w.open(head)
	for _, l := range lines {
		w.line("%s", l)
	}
	w.close()
}

func (w *writer) options(s drbd.Section, opts []Option, isOfVolume bool) []string {
	var lines []string
	seen := map[string]bool{}
	for _, o := range opts {
		if seen[o.Name] {
			if w.err == nil {
				w.err = apierror.New(v1.FailImplementationError, "DRBD option %s of resource '%s' is specified twice.",
					o.Name, w.r.FullName())
			}
			continue
		}
		info, reason := w.tools.CheckOption(s, o.Name, o.Value)
		switch {
		case reason == "":
			seen[o.Name] = true
			lines = append(lines, w.option(o, info))
		case info.IsImplied(o.Value):
		case isOfVolume && drbd.IsAutomaticVolumeOption(o.Name):
			w.warnings = append(w.warnings, omissionMessage(s, o, reason))
		default:
			w.skip(s, o, reason)
		}
	}
	return lines
}

func (w *writer) skip(s drbd.Section, o Option, reason string) { w.omit(omissionMessage(s, o, reason)) }

// omit records that a user's setting is not in the file.
func (w *writer) omit(message string) {
	if !slices.Contains(w.unapplied, message) {
		w.warnings, w.unapplied = append(w.warnings, message), append(w.unapplied, message)
	}
}

func omissionMessage(s drbd.Section, o Option, reason string) string {
	return fmt.Sprintf("DRBD %s option %s is omitted: %s.", s, oneLine(o.Name), reason)
}

func (w *writer) option(o Option, info drbd.OptionInfo) string {
	write := checkUnquoted
	if info.Quoted {
		write = quote
	}
	val, reason := write(o.Value)
	if reason != "" {
		w.fail(o.Name, reason)
	}
	var line strings.Builder
	line.WriteString(o.Name + " " + val + ";")
	for _, other := range o.Overrides {
		if info.Secret || other.Value == o.Value {
			continue
		}
		fmt.Fprintf(&line, " # overrides value '%s' from %s", oneLine(other.Value), oneLine(other.From))
	}
	return line.String()
}

// Body returns the significant part of a resource file, which starts at the resource statement.
func Body(text []byte) []byte {
	if i := bytes.Index(text, []byte("resource \"")); i == 0 || (i > 0 && text[i-1] == '\n') {
		return text[i:]
	}
	return nil
}

// IsManaged reports whether a resource file was written by this package.
func IsManaged(text []byte) bool { return bytes.HasPrefix(text, []byte(managedFileHeader+"\n")) }
