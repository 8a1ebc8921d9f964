package rawimage

import (
	"bytes"
	"slices"
)

// magicBytes is how much of an image is searched for the signatures of formats that are mistaken for raw images.
const magicBytes = 512

// containerFormat names the format of an image that starts with head, or returns "". A fixed-size VHD is not
// detected: it is a raw image followed by a footer.
func containerFormat(head []byte) string {
	for _, f := range []struct {
		name   string
		offset int
		magic  string
	}{
		{"qcow2", 0, "QFI\xfb"},
		{"QED", 0, "QED\x00"},
		{"VMDK", 0, "KDMV"},
		{"VMDK", 0, "COWD"},
		{"VMDK", 0, "# Disk DescriptorFile"},
		{"VHDX", 0, "vhdxfile"},
		{"VHD", 0, "conectix"},
		{"VDI", 64, "\x7f\x10\xda\xbe"},
		{"Parallels", 0, "WithoutFreeSpace"},
		{"Parallels", 0, "WithouFreSpacExt"},
	} {
		if len(head) > f.offset && bytes.HasPrefix(head[f.offset:], []byte(f.magic)) {
			return f.name
		}
	}
	return ""
}

func isCompressed(head []byte) bool {
	const zstd, xz, gzip, bzip2, zip = "\x28\xb5\x2f\xfd", "\xfd7zX", "\x1f\x8b\x08", "BZh9", "PK\x03\x04"
	return slices.ContainsFunc([]string{zstd, xz, gzip, bzip2, zip}, func(magic string) bool {
		return bytes.HasPrefix(head, []byte(magic))
	})
}
