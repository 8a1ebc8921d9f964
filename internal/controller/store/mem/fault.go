package mem

import "github.com/holdfast-storage/holdfast/internal/controller/store"

// Fault describes how one call to Apply fails.
type Fault struct {
	Err error
	// Written means that the write is applied although the caller gets the error, as when a response is lost.
	Written bool
}

// Inject queues faults. Each write that would otherwise succeed consumes one fault.
func (d *Disk) Inject(faults ...Fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = append(d.faults, faults...)
}

// Corrupt makes a record unreadable until it is written again.
func (d *Disk) Corrupt(kind, key, reason string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	recID := recordID{kind, key}
	delete(d.records, recID)
	d.bad[recID] = store.BadRecord{Kind: kind, Key: key, Reason: reason, DataLost: true}
}

func (d *Disk) nextFault() Fault {
	if len(d.faults) == 0 {
		return Fault{}
	}
	f := d.faults[0]
	d.faults = d.faults[1:]
	return f
}
