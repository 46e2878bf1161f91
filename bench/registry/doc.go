// Package registry measures the schema registry in a cluster of three processes. A goal that is
// missed fails the run.
//
//	make bench-registry
//
// It measures the time and memory of a start with many schemas, the rate of registrations, and the
// rate of lookups by id, which it compares with a bare HTTP handler. To add a measurement, write a
// test that fails if its goal is missed.
package registry
