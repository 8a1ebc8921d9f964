package rawimage

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/satellite/identity"
)

// The subcommands that 'holdfast volume import' and 'holdfast volume export' run.
const (
	ImportCommand = "import-image"
	ExportCommand = "export-image"
)

// Main runs one of the subcommands and returns its exit code. load reads the satellite's configuration.
func Main(st daemon.Streams, command string, args []string, load func([]string) (*config.Satellite, error)) int {
	job := Job{In: st.In, Out: st.Out, OnProgress: func(_, _ int64) {}}
	flags := flag.NewFlagSet(command, flag.ContinueOnError)
	flags.SetOutput(st.Err)
	flags.StringVar(&job.Device, "device", "", "device of the volume")
	flags.StringVar(&job.File, "file", "", "raw image, or - for standard input or output")
	flags.BoolVar(&job.Force, "force", false, "overwrite existing data")
	flags.Int64Var(&job.SizeBytes, "size-bytes", 0, "expected size of the imported image")
	node := flags.String("identity", "", "fingerprint of the satellite that has reported the device")
	showProgress := flags.Bool("progress", false, "show the progress on standard error")
	if flags.Parse(args) != nil {
		return daemon.ExitUsage
	}
	s, err := load(nil)
	if err == nil {
		err = identity.CheckHost(s.StateDir, *node)
	}
	if err != nil {
		return daemon.Fail(st.Err, 1, "Error", err)
	}
	const clearLine = "\r\x1b[K"
	start, shown := time.Now(), time.Now()
	if *showProgress {
		job.OnProgress = func(done, total int64) {
			if elapsed := time.Since(start); time.Since(shown) > time.Second && done > 0 {
				left := time.Duration(float64(elapsed) * float64(total-done) / float64(done))
				fmt.Fprintf(st.Err, "%s%d%%, %.0f MiB/s, %s left", clearLine, 100*done/total,
					float64(done>>20)/elapsed.Seconds(), left.Round(time.Second))
				shown = time.Now()
			}
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	signal.Ignore(syscall.SIGPIPE) // a closed pipe is reported as an error
	context.AfterFunc(ctx, stop)   // a second signal ends a read from a pipe that is blocked
	run := job.Export
	if command == ImportCommand {
		run = job.Import
	}
	err = run(ctx)
	if *showProgress {
		fmt.Fprint(st.Err, clearLine)
	}
	if err != nil {
		return daemon.Fail(st.Err, 1, "Error", errors.New(strings.Replace(err.Error(), context.Canceled.Error(),
			"the command was interrupted", 1)))
	}
	return daemon.ExitOK
}
