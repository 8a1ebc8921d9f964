package vm

import (
	"context"
	"fmt"
	"path/filepath"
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
mv "/run/$name" "$(realpath "$(command -v "$name")")"
out=$("$name" 2>&1) || true
grep -qi usage <<<"$out" || { echo "$out" >&2; exit 1; }`)
		if err != nil {
			return fmt.Errorf("%s of HOLDFAST_LAB_DRBD_UTILS does not run; provide one for Debian %s on amd64: %w",
				name, suite, err)
		}
	}
	return nil
}

// DRBDVersions describes the DRBD kernel module and the tools that a VM runs.
func (n *Node) DRBDVersions(ctx context.Context) (string, error) {
	return n.Shell(ctx, `drbdadm --version | grep -E '^DRBD(ADM|_KERNEL)_VERSION=' | xargs echo -n`)
}
