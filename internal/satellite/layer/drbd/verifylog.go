package drbd

import (
	"context"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// verifyLog summarizes the kernel log's messages about online verifications of one volume with one peer. The
// log is the only source for the result. A verification never clears an out-of-sync mark, so the number of
// marks does not show whether the marked blocks differ.
type verifyLog struct {
	// start is the timestamped log line of the last verification that this node started, and previousStart is
	// the line of the verification before that.
	start, previousStart string
	// differs reports that a verification found differences and that no resync has run since.
	differs bool
	// finished reports that the verification identified by start has reached its end. It found the ranges in
	// different, and did not compare skippedKiB.
	finished   bool
	different  []v1.Extent
	skippedKiB int64
}

const sectorBytes = 512

// kernelLog returns the kernel's log buffer.
func kernelLog(ctx context.Context, h hostio.Host) (string, error) {
	r, err := hostio.RunChecked(ctx, h, hostio.Command("dmesg"))
	if err != nil {
		return "", fmt.Errorf("cannot read the kernel log: %w", err)
	}
	return string(r.Stdout), nil
}

// parseVerifyLog evaluates the log lines about one volume and peer of a resource.
func parseVerifyLog(log string, s *State, at peerVolume) verifyLog {
	prefix := fmt.Sprintf("drbd %s/%d drbd%d %s: ",
		s.Name, at.volume, s.Devices[at.volume].Minor, s.Connections[at.peer].Name)
	var out verifyLog
	foundDifference, running := false, false
	for line := range strings.Lines(log) {
		_, text, _ := strings.Cut(strings.TrimSpace(line), prefix)
		switch {
		case strings.HasPrefix(text, "Starting Online Verify from sector "):
			out.start, out.previousStart, foundDifference = strings.TrimSpace(line), out.start, false
			running, out.finished, out.different, out.skippedKiB = true, false, nil, 0
		case strings.HasPrefix(text, "Skipped verify, too busy: start="):
			out.skippedKiB += parseRange(text).Length >> 10
		case strings.HasPrefix(text, "Out of sync: start="):
			out.differs, foundDifference = true, true
			out.different = append(out.different, parseRange(text))
		case strings.HasPrefix(text, "Online verify done"):
			out.finished = running
			out.differs, foundDifference = foundDifference, false
		case strings.HasPrefix(text, "Began resync"):
			out.differs, foundDifference = false, false
		case strings.Contains(text, "-> Off )"):
			running = false
		}
	}
	return out
}

// parseRange returns the range at the end of a log message. Its length is 0 if the message is malformed.
func parseRange(text string) v1.Extent {
	var start, size int64
	_, text, _ = strings.Cut(text, "start=")
	_, _ = fmt.Sscanf(text, "%d, size=%d", &start, &size)
	return v1.Extent{Offset: start * sectorBytes, Length: size * sectorBytes}
}
