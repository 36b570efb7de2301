package tree

// These are variables only so that tests can mount as another release.
var (
	// Version numbers all that commands and a mount agree on: the files of this package, their formats and errnos, and the ioctls.
	// Raise it with any change of these. A command refuses a mount with another number or none, so neither side needs code for
	// other releases.
	//
	// klogfs umount and klogfs follow work on every mount. So they may use only the files that the manual promises, and StableEndFile.
	Version = "3"

	// VersionLink is a hidden link at the root, whose target is the mount's Version. Reading a link opens no file, so it never
	// keeps the mount from ending. Its name must not change.
	VersionLink = ".version"
)
