// Package records measures gregor consume beside kcat and jq, as whole processes that write to a
// pipe. Run it with make bench-records.
package records
