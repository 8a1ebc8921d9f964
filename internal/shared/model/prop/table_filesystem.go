package prop

import "github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"

// mkfsOptions returns a constraint that accepts the mkfs options of any supported file system, because the
// type is set by a separate property.
func mkfsOptions() Constraint {
	r := text()
	ext4, xfs := toolopt.MkfsExt4().AllowedOptions(), toolopt.MkfsXfs().AllowedOptions()
	r.description = "options of mkfs.ext4 (" + ext4 + ") or mkfs.xfs (" + xfs + ")"
	r.validate = toolopt.CheckMkfs
	return r
}

// fileSystemTable returns the settings for creating a file system on new volumes.
func fileSystemTable() []Property {
	const in = rscDefOrGroup | res | volDefOrGroup
	return []Property{
		{Key: "FileSystem/Type", Constraint: oneOf("ext4", "xfs"), in: in,
			Help: "File system to create on a new volume"},
		{Key: "FileSystem/MkfsParams", Constraint: mkfsOptions(), in: in, Help: "Additional arguments for mkfs"},
		{Key: "FileSystem/User", Default: "user of the satellite, or 'nobody' if a group is given", in: in,
			Help: "Owner of the file system's root directory, by name or ID"},
		{Key: "FileSystem/Group", Default: "group of the owner", in: in,
			Help: "Group of the file system's root directory, by name or ID"},
	}
}

// luksTable returns the options for encrypted volumes.
func luksTable() []Property {
	const in = ctrl | node | pool | rscDefOrGroup | res | volDefOrGroup
	return []Property{
		{
			Key:        "StorDriver/LuksFormatOptions",
			Constraint: optionsOf(toolopt.LuksFormat()).asText(),
			in:         in,
			Help:       "Additional arguments for cryptsetup luksFormat",
		},
		{
			Key:        "StorDriver/LuksOpenOptions",
			Constraint: optionsOf(toolopt.LuksOpen()).asText(),
			in:         in,
			Help:       "Additional arguments for cryptsetup open",
		},
		{Key: "Luks/AllowDiscards", Constraint: trueFalse(), Default: "false", in: in,
			Help: "Whether discards pass through the encryption layer, which reveals which blocks are free"},
		{
			Key:        "Encryption/Passphrase",
			Constraint: text(),
			in:         volDefOrGroup,
			Secret:     true,
			Help:       "Passphrase of the volume, instead of a generated passphrase",
		},
	}
}
