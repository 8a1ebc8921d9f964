// Command ledger is the workload of the Kubernetes lab. It verifies the records in a file, and then appends
// more until it is stopped.
//
//	ledger FILE NAME [ADDRESS]
//
// The content of a record follows from NAME and the record's number, so no checksum on the volume has to be
// trusted. After each fsync, ledger sends "NAME COUNT" over UDP to a witness at ADDRESS, so that the count
// survives a power failure of this node. Without an ADDRESS, it only verifies.
package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const (
	recordBytes = 4096
	interval    = 250 * time.Millisecond
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "ledger:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) < 2 || len(args) > 3 {
		return errors.New("usage: ledger FILE NAME [ADDRESS]")
	}
	path, name, writing := args[0], args[1], len(args) == 3
	mode := os.O_RDONLY
	if writing {
		mode = os.O_RDWR | os.O_CREATE
	}
	f, err := os.OpenFile(path, mode, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	count, err := verify(f, name)
	if err != nil {
		return err
	}
	fmt.Println("verified", count)
	if !writing {
		return nil
	}
	witness, err := net.Dial("udp", args[2])
	if err != nil {
		return err
	}
	defer witness.Close()
	return appendRecords(ctx, f, name, count, witness)
}

func record(name string, number int) []byte {
	data := make([]byte, recordBytes)
	_, _ = rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, name, "/", number))).Read(data) // never fails
	return data
}

// verify returns the number of intact records. Only the last record may be damaged, because its write
// may have been interrupted; the caller of ledger knows whether that record was acknowledged.
func verify(r io.Reader, name string) (int, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return 0, err
	}
	count := 0
	for ; bytes.HasPrefix(data, record(name, count)); count++ {
		data = data[recordBytes:]
	}
	if len(data) > recordBytes {
		return 0, fmt.Errorf("record %d of %s is damaged", count, name)
	}
	return count, nil
}

func appendRecords(ctx context.Context, f *os.File, name string, count int, witness io.Writer) error {
	for ctx.Err() == nil {
		_, err := f.WriteAt(record(name, count), int64(count)*recordBytes)
		if err := errors.Join(err, f.Sync()); err != nil {
			return err
		}
		count++
		fmt.Fprintln(witness, name, count) // the next datagram supersedes a lost one
		time.Sleep(interval)
	}
	return nil
}
