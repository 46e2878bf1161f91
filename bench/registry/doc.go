// Package registry measures the schema registry in a cluster of three processes. A goal that is missed fails the run.
//
//	make bench-registry
//
//	load_test.go  the time and the memory of a start with many schemas
//	rate_test.go  lookups by id beside a bare HTTP handler, and registrations
package registry
