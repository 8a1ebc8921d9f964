package drbd

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// verifyLog summarizes the kernel log's messages about online verifications of one volume with one peer. The
// log is the only source for the result. A verification never clears an out-of-sync mark, so the number of
// marks does not show whether the marked blocks differ.
type verifyLog struct {
	// differs reports that a verification found differences and that no resync has run since.
	differs bool
}

// kernelLog returns the kernel's log buffer.
func kernelLog(ctx context.Context, h hostio.Host) (string, error) {
	r, err := hostio.RunChecked(ctx, h, hostio.Command("dmesg"))
	if err != nil {
		return "", fmt.Errorf("cannot read the kernel log: %w", err)
	}
	return string(r.Stdout), nil
}

// logPrefix returns the text with which the kernel starts its messages about one volume and peer.
func logPrefix(s *State, at peerVolume) string {
	return fmt.Sprintf("drbd %s/%d drbd%d %s: ",
		s.Name, at.volume, s.Devices[at.volume].Minor, s.Connections[at.peer].Name)
}

// parseVerifyLog evaluates the log lines about one volume and peer of a resource.
func parseVerifyLog(log string, s *State, at peerVolume) verifyLog {
	prefix := logPrefix(s, at)
	var out verifyLog
	foundDifference := false
	for line := range strings.Lines(log) {
		_, text, _ := strings.Cut(strings.TrimSpace(line), prefix)
		switch {
		case strings.HasPrefix(text, "Starting Online Verify from sector "):
			foundDifference = false
		case strings.HasPrefix(text, "Out of sync: start="):
			out.differs, foundDifference = true, true
		case strings.HasPrefix(text, "Online verify done"):
			out.differs, foundDifference = foundDifference, false
		case strings.HasPrefix(text, "Began resync"):
			out.differs, foundDifference = false, false
		}
	}
	return out
}
