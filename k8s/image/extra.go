package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const drbdUtils = "drbd-utils"

// extraSource supplies packages that are newer than Debian's to the bases with drbd-utils.
type extraSource struct {
	// repository is "URL SUITE COMPONENT...", and key is the file of its signing key.
	repository, key string
	// dir has package files, which are all installed.
	dir string
	// architectures limits the source to a comma-separated list, if it is not empty.
	architectures string
	// minUtils is the version of drbd-utils that a base must get from the source.
	minUtils string
}

func (e extraSource) check() error {
	switch {
	case (e.repository == "") != (e.key == ""):
		return errors.New("-apt-repository and -apt-key need each other")
	case e.repository != "" && len(strings.Fields(e.repository)) < 2:
		return errors.New("-apt-repository must have the form 'URL SUITE COMPONENT...'")
	case e.architectures != "" && e.repository+e.dir == "":
		return errors.New("-extra-arch needs -apt-repository or -packages")
	}
	return nil
}

func (e extraSource) appliesTo(b baseImage, arch string) bool {
	isListed := e.architectures == "" || slices.Contains(strings.Split(e.architectures, ","), arch)
	return e.repository+e.dir != "" && isListed && slices.Contains(b.packages, drbdUtils)
}

// extend adds the source to the arguments of mmdebstrap. digest identifies the files that they name.
func (e extraSource) extend(args []string, arch string) (extended []string, digest string, err error) {
	var files []string
	if e.dir != "" {
		if files, err = e.packageFiles(arch); err != nil {
			return nil, "", err
		}
		args = slices.Concat([]string{"--hook-dir=/usr/share/mmdebstrap/hooks/file-mirror-automount",
			"--include=" + strings.Join(files, ",")}, args)
	}
	if e.repository != "" {
		key, err := filepath.Abs(e.key)
		if err != nil {
			return nil, "", fmt.Errorf("-apt-key: %w", err)
		}
		files, args = append(files, key), append(slices.Clone(args), "deb [signed-by="+key+"] "+e.repository)
	}
	sum := sha256.New()
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, "", fmt.Errorf("cannot read the additional source: %w", err)
		}
		sum.Write(data)
	}
	return args, fmt.Sprintf("%x", sum.Sum(nil)), nil
}

func (e extraSource) packageFiles(arch string) (files []string, err error) {
	dir, err := filepath.Abs(e.dir)
	if err != nil {
		return nil, fmt.Errorf("-packages: %w", err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("-packages: %w", err)
	}
	for _, entry := range entries {
		if name := entry.Name(); strings.HasSuffix(name, "_"+arch+".deb") || strings.HasSuffix(name, "_all.deb") {
			files = append(files, filepath.Join(dir, name))
		}
	}
	if files == nil {
		return nil, fmt.Errorf("-packages: %s has no file *_%s.deb", dir, arch)
	}
	return files, nil
}

var utilsVersion = regexp.MustCompile(`(?m)^Package: drbd-utils\n(?:.+\n)*?Version: (?:[0-9]+:)?([0-9.]+)`)

// checkUtils fails unless dpkg's status file has a recent drbd-utils. APT would silently fall back to Debian's.
func (e extraSource) checkUtils(status []byte) error {
	found := "none"
	if m := utilsVersion.FindSubmatch(status); m != nil {
		found = string(m[1])
	}
	if slices.Compare(versionNumbers(found), versionNumbers(e.minUtils)) < 0 {
		return fmt.Errorf("it has %s %s instead of %s or newer; check that the additional source has that version "+
			"for this architecture, and delete the cache", drbdUtils, found, e.minUtils)
	}
	return nil
}

func versionNumbers(version string) (numbers []int) {
	for part := range strings.SplitSeq(version, ".") {
		n, _ := strconv.Atoi(part) // anything else counts as 0
		numbers = append(numbers, n)
	}
	return numbers
}
