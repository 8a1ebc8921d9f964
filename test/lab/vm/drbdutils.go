package vm

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
)

// DRBDUtils returns the programs that Config.DRBDUtilsDir must contain.
func DRBDUtils() []string { return []string{"drbdadm", "drbdsetup", "drbdmeta"} }

// drbdUtilsKey returns a hash of the user's drbd-utils. It fails if one is missing, because the programs of different
// versions do not work together.
func drbdUtilsKey(dir string) (string, error) {
	if dir == "" {
		return "none", nil
	}
	var sums []string
	for _, name := range DRBDUtils() {
		sum, err := fileKey(filepath.Join(dir, name))
		if err != nil {
			return "", fmt.Errorf("HOLDFAST_LAB_DRBD_UTILS must be a directory with %v: %w", DRBDUtils(), err)
		}
		sums = append(sums, sum)
	}
	return keyOf(sums...), nil
}

// replaceDRBDUtils overwrites Debian's programs in a VM, so that callers with an absolute path get the user's too.
func (l *Lab) replaceDRBDUtils(ctx context.Context, n *Node) error {
	dir := l.config.DRBDUtilsDir
	if dir == "" {
		return nil
	}
	for _, name := range DRBDUtils() {
		if err := n.putHostFile(ctx, filepath.Join(dir, name), "/run/"+name, 0o755); err != nil {
			return err
		}
		// Without arguments, each program prints its usage.
		_, err := n.Shell(ctx, "name="+name+`
path=$(realpath "$(command -v "$name")")
mv "$path" "$path.debian"
mv "/run/$name" "$path.supplied"
ln "$path.supplied" "$path"
out=$("$name" 2>&1) || true
grep -qi usage <<<"$out" || { echo "$out" >&2; exit 1; }`)
		if err != nil {
			return fmt.Errorf("%s of HOLDFAST_LAB_DRBD_UTILS does not run; provide one for Debian %s on amd64: %w",
				name, defaultSuite, err)
		}
	}
	return nil
}

// UseDebianDRBDUtils switches between Debian's programs and the user's. Like a package manager, it replaces one file
// at a time, each atomically.
func (n *Node) UseDebianDRBDUtils(ctx context.Context, useDebian bool) error {
	suffix := "supplied"
	if useDebian {
		suffix = "debian"
	}
	_, err := n.Shell(ctx, `for name in `+strings.Join(DRBDUtils(), " ")+`; do
	path=$(realpath "$(command -v "$name")")
	cp -p "$path.`+suffix+`" "$path.next"
	mv "$path.next" "$path"
done`)
	return err
}

// DRBDVersions describes the DRBD kernel module and the tools that a VM runs.
func (n *Node) DRBDVersions(ctx context.Context) (string, error) {
	return n.Shell(ctx, `drbdadm --version | grep -E '^DRBD(ADM|_KERNEL)_VERSION=' | xargs echo -n`)
}
