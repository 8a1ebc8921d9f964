package store

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// Format is the format of the records that this version writes. A controller must never lead a database with a newer
// format: it would ignore what it does not know, such as the master key, and overwrite it.
const Format = 2

// StoredLease is the form of the lease in a shared database. It carries the Format, because every controller reads the
// lease before it writes, even a standby that was started before the upgrade. A free lease has no holder.
type StoredLease Lease

type leaseEncoding[E any] struct {
	Format int       `json:"format"`
	Epoch  E         `json:"epoch"`
	Holder string    `json:"holder,omitempty"`
	Until  time.Time `json:"until,omitzero"`
}

// MarshalJSON writes the epoch as a string. Versions with format 1 do not check the format, but fail to decode that.
func (l StoredLease) MarshalJSON() ([]byte, error) {
	return json.Marshal(leaseEncoding[string]{Format, strconv.FormatUint(l.Epoch, 10), l.Holder, l.Until})
}

// UnmarshalJSON accepts the current and all earlier formats.
func (l *StoredLease) UnmarshalJSON(data []byte) error {
	var stored leaseEncoding[json.Number]
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}
	if stored.Format > Format {
		return fmt.Errorf("the database has format %d, but this version supports %d; upgrade this controller",
			stored.Format, Format)
	}
	epoch, err := strconv.ParseUint(cmp.Or(stored.Epoch.String(), "0"), 10, 64)
	*l = StoredLease{Epoch: epoch, Holder: stored.Holder, Until: stored.Until}
	return err
}
