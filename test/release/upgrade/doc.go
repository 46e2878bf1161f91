// Package upgrade tests the steps of docs/operate/upgrade.md: the current version opens what the
// released ones wrote, runs in one cluster with them, and leaves a way back. The tests build the
// released versions from the history in git, and keep the binaries in the user's cache directory.
//
//	GREGOR_UPGRADE=1 go test ./test/release/upgrade -parallel 8
package upgrade
