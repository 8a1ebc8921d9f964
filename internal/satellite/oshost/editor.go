package oshost

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Edit opens a file in $EDITOR, or in vi if it is not set, on the terminal of this process.
func Edit(ctx context.Context, file string) error {
	argv := append(strings.Fields(cmp.Or(strings.TrimSpace(os.Getenv("EDITOR")), "vi")), file)
	editor := exec.CommandContext(ctx, argv[0], argv[1:]...)
	editor.Stdin, editor.Stdout, editor.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := editor.Run(); err != nil {
		return fmt.Errorf("cannot run editor %s: %w", argv[0], err)
	}
	return nil
}
