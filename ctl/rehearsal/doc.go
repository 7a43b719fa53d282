// Package rehearsal runs restore tests. It restores a backup into an empty directory, starts a temporary server that reads all the data,
// and reports the age of the newest data.
//
// Guarantees: the restore command and the server run in a mount namespace in which only the test's directory is writable. The server has
// its own network namespace by default, accepts no remote connections, and neither archives nor replicates. The directory and the server
// are removed at the end; the next test removes what a killed test left behind.
//
// Tested with real backups of real servers, good and damaged ones.
package rehearsal
