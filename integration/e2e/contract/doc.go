// Package contract checks that the scripts, API clients, stored data and backups of every release work with the current build. It compiles
// no release: testdata/RELEASE holds what that release answered and stored.
//
// After adding a release to cluster.Releases, or steps to a script in testdata, record from the releases' own binaries, oldest first:
//
//	go test ./integration/e2e/contract -run TestRecord -timeout 30m -record 218265a,0a3b7da,852a561
//
// This builds each release from the Git history. Stored data that exists is kept; delete its directory to record it again. It contains the
// key of a cluster that existed only in the lab.
package contract
