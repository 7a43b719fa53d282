package mount

import "time"

const (
	// retryPause is the wait between two attempts to unmount what was busy.
	retryPause = 10 * time.Millisecond
	// lastWords is what a stop keeps of its budget to say who was in the way: a look at all processes takes that long on a busy
	// machine.
	lastWords = 300 * time.Millisecond
	// readRetries bounds the readings of a mount table that changes while it is read.
	readRetries = 10
	// tableKept is how long one reading of the mount table tells monitors what errors have made of their file systems: a thousand monitors
	// of a thousand mounts read it a few times a second then, and not each by itself.
	tableKept = 200 * time.Millisecond
	// checkGrace is how long a check of a file system may take to end when it is told to.
	checkGrace = time.Second
	// namedMax bounds the processes that a reason names.
	namedMax = 3
	// linksMax bounds how many files of one process are looked at: more than any sane limit of open files.
	linksMax = 1 << 20
	// coversMax bounds the mounts of others that lie over one of ours; more than one is a slip that was made twice.
	coversMax = 16
	// oursMax bounds the mounts of one resource on its folder.
	oursMax = 64
)
