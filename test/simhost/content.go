package simhost

import "maps"

// Marks that the base tools write to devices. Other tool families use their own names, such as "luks" or
// "drbd-md".
const (
	// MarkFS holds the file system type, and MarkUUID holds its UUID.
	MarkFS   = "fs"
	MarkUUID = "fs-uuid"
	// MarkPartitions holds the partition table type.
	MarkPartitions = "partition-table"
	// MarkData represents user data.
	MarkData = "data"
)

// Content models the data on a device as a set of named values called marks. A mark represents a signature,
// metadata or a piece of user data. A loop device shares the content of its backing file.
type Content struct {
	marks  map[string]string
	writes int
	// via redirects all accesses for a device that is stacked on another device, such as an open LUKS
	// container. If it is set, marks is unused.
	via view
}

// view is content that is stored on another device.
type view interface {
	get(mark string) string
	set(mark, value string)
	wipe()
	all() map[string]string
}

func newContent() *Content { return &Content{marks: map[string]string{}} }

// Get returns the value of a mark, or "" if it is not set.
func (c *Content) Get(mark string) string {
	if c.via != nil {
		return c.via.get(mark)
	}
	return c.marks[mark]
}

// Set writes a mark. An empty value removes it.
func (c *Content) Set(mark, value string) {
	c.writes++
	if c.via != nil {
		c.via.set(mark, value)
		return
	}
	if value == "" {
		delete(c.marks, mark)
		return
	}
	c.marks[mark] = value
}

// Wipe removes every mark.
func (c *Content) Wipe() {
	c.writes++
	if c.via != nil {
		c.via.wipe()
		return
	}
	clear(c.marks)
}

// all returns a copy of all marks.
func (c *Content) all() map[string]string {
	if c.via != nil {
		return c.via.all()
	}
	return maps.Clone(c.marks)
}

// clone returns an independent copy, for example for a snapshot.
func (c *Content) clone() *Content {
	return &Content{marks: c.all(), writes: c.writes}
}
