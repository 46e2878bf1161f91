// Package upgrade tests the steps of docs/operate/upgrade.md. The current version opens what each
// release has written. It runs in one cluster with the latest release and leaves a way back to it,
// and it refuses the nodes of earlier releases.
//
// A test builds a release from the history in git when it first needs it, and keeps the binary in
// the user's cache directory. With -short the tests use only the latest release.
//
//	GREGOR_UPGRADE=1 go test ./test/release/upgrade -parallel 8
package upgrade
