// Package signals tests that every tool ends at the first Ctrl-C or SIGTERM, and keeps its timeout, whatever its server does.
//
//	table_test.go    a command line for each tool
//	peer_test.go     a server that refuses connections, freezes or dies
//	run_test.go      a tool that runs beside the test
//	ends_test.go     each tool with each such server
//	cleanup_test.go  what a tool still does or reports when it ends
//	process_test.go  real signals
package signals
