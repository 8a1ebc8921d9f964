package simhost

import "maps"

// Keys of the content entries that the base tools write. The other simulated tools have their own keys, such
// as "luks" or "drbd-md".
const (
	// KeyFSType holds the file system type, and KeyFSUUID holds the file system's UUID.
	KeyFSType = "fs"
	KeyFSUUID = "fs-uuid"
	// KeyPartitionTable holds the partition table type.
	KeyPartitionTable = "partition-table"
	// KeyUserData holds a string that stands for all user data on the device.
	KeyUserData = "data"
)

// Content models the data on a device as key-value entries instead of bytes. An entry represents a signature,
// metadata or a piece of user data. A loop device shares the content of its backing file.
type Content struct {
	entries map[string]string
	writes  int
	// metadataOffset is where a block copy has put DRBD's metadata, or 0 if it is at the end of the device.
	metadataOffset int64
	// redirect receives all accesses if the device is stacked on another device, as an open LUKS container
	// is. If redirect is set, entries is unused.
	redirect stackedContent
}

// stackedContent is content that is stored on another device.
type stackedContent interface {
	get(key string) string
	set(key, value string)
	wipe()
	all() map[string]string
}

func newContent() *Content { return &Content{entries: map[string]string{}} }

// Get returns the value of an entry, or "" if there is no entry with that key.
func (c *Content) Get(key string) string {
	if c.redirect != nil {
		return c.redirect.get(key)
	}
	return c.entries[key]
}

// Set writes an entry. An empty value removes it.
func (c *Content) Set(key, value string) {
	c.writes++
	if key == keyDRBD {
		c.metadataOffset = 0
	}
	if c.redirect != nil {
		c.redirect.set(key, value)
		return
	}
	if value == "" {
		delete(c.entries, key)
		return
	}
	c.entries[key] = value
}

// Wipe removes every entry.
func (c *Content) Wipe() {
	c.writes++
	if c.redirect != nil {
		c.redirect.wipe()
		return
	}
	clear(c.entries)
}

// all returns a copy of all entries.
func (c *Content) all() map[string]string {
	if c.redirect != nil {
		return c.redirect.all()
	}
	return maps.Clone(c.entries)
}

// clone returns an independent copy, for example for a snapshot.
func (c *Content) clone() *Content {
	return &Content{entries: c.all(), writes: c.writes, metadataOffset: c.metadataOffset}
}
