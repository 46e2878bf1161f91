// Package background runs the console's one long action, a balancing or a decommission, beyond the request that has started it.
//
//	runner.go  starts it, keeps what it reports, and ends it
package background
