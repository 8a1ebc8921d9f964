// Package file implements the provider for FILE and FILE_THIN pools. A pool is an existing directory, and a
// volume is an image file in that directory that is attached to a loop device.
//
// A volume NAME consists of:
//
//	DIR/NAME.img            the image
//	DIR/.NAME.img.holdfast  the sidecar, which records the owner and the creation phase
//	DIR/.NAME.img.partial   a full copy (snapshot or clone) while it is incomplete
//	/dev/loopN              the loop device, which does not survive a reboot
//
// Invariant: Holdfast owns an image only if its sidecar contains the volume's UUID. No other file of that name
// is ever attached, resized or removed.
//
// The provider must not create the pool directory. A missing directory may mean that a file system is not
// mounted, and images created beneath the mount point would take the place of the real images.
package file
