// Package up is gregor up: a broker, or a cluster of several, on this machine.
//
//	options.go  the options
//	up.go       one broker, in this process
//	cluster.go  several, each a process; node.go: one of them
//	layout.go   their files, which package clusterdir reads and changes; ports.go: their ports
//	secured.go  the same with TLS, SCRAM and ACLs
//	tiered.go   a directory as the store of tiered storage; tiered_copy.go: the store of copied data
//	tiered_private.go  it belongs to the data beside it
//	web.go      the ports of their consoles
//	registry.go the ports of their schema registries
//	status.go   the line that shows their state
package up
