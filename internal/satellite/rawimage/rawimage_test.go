package rawimage

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const mib = 1 << 20

// newJob returns a job whose device is a file with the given content, and whose image does not exist yet.
func newJob(t *testing.T, device []byte) Job {
	dir := t.TempDir()
	j := Job{Device: filepath.Join(dir, "device"), File: filepath.Join(dir, "image"), OnProgress: func(_, _ int64) {}}
	write(t, j.Device, device)
	return j
}

func write(t *testing.T, name string, data []byte) {
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, name string, want []byte) {
	t.Helper()
	if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s has unexpected content of %d bytes (%v)", filepath.Base(name), len(got), err)
	}
}

// sampleImage returns data with a small and a large range of zeros, whose size is not a multiple of a sector.
func sampleImage() []byte {
	image := make([]byte, 4*mib+100)
	_, _ = rand.NewChaCha8([32]byte{}).Read(image) // never fails
	clear(image[mib/4 : mib/2])
	clear(image[mib : 3*mib+5])
	return image
}

func TestImportAndExport(t *testing.T) {
	image := sampleImage()
	want := slices.Concat(image, make([]byte, 8*mib-len(image)))
	for _, usePipe := range []bool{false, true} {
		j := newJob(t, bytes.Repeat([]byte{7}, 8*mib))
		write(t, j.File, image)
		var out bytes.Buffer
		if j.Force, j.In, j.Out = true, bytes.NewReader(image), &out; usePipe {
			j.File, j.SizeBytes = Pipe, int64(len(image))
		}
		if err := j.Import(t.Context()); err != nil {
			t.Fatal(err)
		}
		expect(t, j.Device, want)
		if err := j.Export(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !usePipe {
			expect(t, j.File, want)
		} else if !bytes.Equal(out.Bytes(), want) {
			t.Errorf("the pipe got unexpected content of %d bytes", out.Len())
		}
	}
}

func TestRefusedImport(t *testing.T) {
	for want, tt := range map[string]struct{ device, image []byte }{
		"--force":    {slices.Concat(make([]byte, 4096), []byte{1}), []byte("data")},
		"set-size":   {make([]byte, 4096), make([]byte, 4097)},
		"qcow2":      {make([]byte, 4096), []byte("QFI\xfbrest")},
		"compressed": {make([]byte, 4096), []byte("\x1f\x8b\x08rest")},
		"VMDK":       {make([]byte, 4096), []byte("KDMV\x01")},
		"VHDX":       {make([]byte, 4096), []byte("vhdxfile")},
		"VHD format": {make([]byte, 4096), []byte("conectix")},
		"VDI":        {make([]byte, 4096), append(make([]byte, 64), "\x7f\x10\xda\xbe"...)},
		"is empty":   {make([]byte, 4096), nil},
	} {
		j := newJob(t, tt.device)
		write(t, j.File, tt.image)
		if err := j.Import(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
		expect(t, j.Device, tt.device)
	}
}

func TestPipeThatIsTooLong(t *testing.T) {
	j := newJob(t, make([]byte, 4*mib))
	j.File, j.In = Pipe, bytes.NewReader(sampleImage())
	if err := j.Import(t.Context()); err == nil || !strings.Contains(err.Error(), "incomplete") {
		t.Errorf("got %v", err)
	}
}

func TestImportChecksTheLength(t *testing.T) {
	for _, tt := range []struct {
		pipe                  bool
		imageBytes, sizeBytes int
		want                  string
	}{
		{true, 2 * mib, 0, ""},
		{true, mib, 0, "ended after 1048576 bytes instead of 2097152"},
		{true, mib - 1, mib, "ended after 1048575 bytes instead of 1048576"},
		{true, mib + 1, mib, "ended after 1048577 bytes instead of 1048576"},
		{true, mib, 3 * mib, "set-size'; the volume is unchanged"},
		{false, mib, mib + 1, "--size-bytes is 1048577; the volume is unchanged"},
	} {
		j, image := newJob(t, make([]byte, 2*mib)), sampleImage()[:tt.imageBytes]
		write(t, j.File, image)
		if j.SizeBytes = int64(tt.sizeBytes); tt.pipe {
			j.File, j.In = Pipe, bytes.NewReader(image)
		}
		err := j.Import(t.Context())
		if (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestExportKeepsAnExistingFile(t *testing.T) {
	j := newJob(t, sampleImage())
	write(t, j.File, []byte("precious"))
	if err := j.Export(t.Context()); err == nil {
		t.Error("the export succeeded")
	}
	expect(t, j.File, []byte("precious"))
}
