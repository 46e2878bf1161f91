// Package tiered has what the parts of tiered storage share: partitions, remote segments, and their view of a log.
//
//	segment.go  a remote segment and its states
//	log.go      a log as these parts see it
package tiered
