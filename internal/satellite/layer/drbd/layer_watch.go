package drbd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// ErrNoStream is returned by Watch if the host cannot stream the output of a long-running command.
var ErrNoStream = errors.New("cannot watch DRBD events: the host does not support streaming commands")

// Watch follows the DRBD event stream. A new stream starts with a dump of the current state, which is
// reported as a single change to all resources.
func (l *Layer) Watch(ctx context.Context, h hostio.Host, changed func(resource string)) error {
	s, ok := h.(hostio.Streamer)
	if !ok {
		return ErrNoStream
	}
	defer l.attachedDisks.Clear()
	initialDumpDone := false
	defer l.setWatching(false)
	err := s.Stream(ctx, hostio.Command("drbdsetup", "events2", "--statistics"), func(line string) {
		l.recordDiskEvent(line)
		l.observeHistory(line)
		action, names := changedResources(line)
		switch {
		case action == "": // not an event
		case initialDumpDone:
			for _, n := range names {
				changed(n)
			}
		case action == "exists" && len(names) == 0:
			initialDumpDone = true
			l.setWatching(true)
			changed("")
		}
	})
	if err != nil {
		return fmt.Errorf("cannot watch DRBD events: %w", err)
	}
	return errors.New("cannot watch DRBD events: the stream has ended")
}

// changedResources returns the action of an event line and the resources that it affects. action is empty if
// nothing changed. Because events are frequent, it parses only as much of the line as necessary.
func changedResources(line string) (action string, names []string) {
	for w := range strings.FieldsSeq(line) {
		switch {
		case action == "" && w[0] >= '0' && w[0] <= '9':
			// Skip the timestamp.
		case action == "":
			action = w
			if action == "call" || action == "response" {
				return "", nil // A handler was invoked.
			}
		default:
			for _, key := range []string{"name:", "new_name:"} {
				if n, ok := strings.CutPrefix(w, key); ok {
					names = append(names, n)
				}
			}
			if len(names) > 0 && action != "rename" {
				return action, names
			}
		}
	}
	return action, names
}
