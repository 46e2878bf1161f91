// Package runclass is kafka-run-class: it finds the command that stands for one of Kafka's Java classes.
//
//	command.go      the command, and its options
//	classes.go      the classes under their old and new names, and the options that only old releases had
//	background*.go  -daemon for a tool
package runclass
