// Package monitoring is the HTTP listener of a node (web.listener): health, readiness, metrics and the console.
//
// The caller must call Drain before it stops the node's parts, and Close afterwards.
//
// No client can block the health checks. A port keeps 100 connections, and each further one closes an idle or old connection of the host
// that has the most. It serves 100 requests at once, 16 on one connection, and /health and /ready do not count.
//
//	listener.go   opening and closing the listener
//	port.go       opens and serves one port
//	readiness.go  should the node get traffic, and may a node be restarted?
//	metrics.go    where the collector finds the parts
//	console.go    the settings of the console
//	console_*.go  its ways to the brokers and to a schema registry
package monitoring
