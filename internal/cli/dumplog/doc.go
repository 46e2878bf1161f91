// Package dumplog implements kafka-dump-log, which prints and verifies segments, indexes and
// snapshots. It only reads.
//
// A dumper parses each file, a decoder turns the keys and values into text, and a printer writes
// the result in Kafka's text format or as JSON.
package dumplog
