// Package monitoring is the HTTP listener of a node (web.listener): health, readiness, metrics and the console.
//
// The caller must call Drain before it stops the node's parts, and Close afterwards.
//
//	listener.go   opening and closing the listener
//	port.go       opens and serves one port
//	readiness.go  should the node get traffic, and may a node be restarted?
//	metrics.go    where the collector finds the parts
//	console.go    the settings of the console
//	console_*.go  its ways to the brokers and to a schema registry
package monitoring
