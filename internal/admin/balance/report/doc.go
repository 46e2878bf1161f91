// Package report describes a plan and its progress in words and figures, which are the same in the tools and in the console.
//
//	places.go   each broker and log directory, before and after
//	summary.go  what a plan copies, how long that takes, and what a run has done
//	units.go    rates and times, and the throttle that a user types
package report
