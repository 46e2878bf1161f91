// Package check compares the store with what a cluster knows of it, while the cluster runs: gregor tiered check.
//
//	report.go       what a check finds
//	check.go        the order of its steps, and missing and damaged objects
//	gaps.go         offsets that are neither local nor in a segment
//	orphans.go      objects that no partition needs, which of them may go, and their deletion
//	challenge.go    whether the cluster is a copy, which must delete no orphans
//	generations.go  the orphans that a restore to an earlier time needs
//	trash.go        topics that are in the trash, or have come back under another name
package check
