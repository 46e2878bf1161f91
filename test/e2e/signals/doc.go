// Package signals tests that every tool ends at the first Ctrl-C or SIGTERM, and keeps its timeout,
// whatever its server does.
//
// A table contains a command line for each tool. The tests run each one against servers that refuse
// connections, freeze or die. They also check what a tool cleans up or reports when it ends, and
// send real signals to real processes.
//
//	go test ./test/e2e/signals
//
// A new tool needs an entry in rows, or in withoutServer if it connects to nothing.
// TestEveryToolHasARow fails until it has one.
package signals
