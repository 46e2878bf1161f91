// Package signals tests that every tool exits on the first Ctrl-C or SIGTERM and honors its
// timeout, however its server behaves.
//
// A table contains a command line for each tool. The tests run each one against servers that refuse
// connections, freeze or die. They also check what a tool cleans up or reports when it exits, and
// send real signals to real processes.
//
//	go test ./test/e2e/signals
//
// Add each new tool to the rows table, or to the withoutServer list if it opens no connection.
// TestEveryToolHasARow fails until you do.
package signals
