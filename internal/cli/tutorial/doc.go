// Package tutorial is gregor tutorial: it plays a Kafka tutorial with real processes, and checks each outcome.
//
//	options.go   the options
//	tutorial.go  the course of it, and the result
//	steps.go     the steps; faults.go: those that end a process
//	place.go     the directory and the ports
//	stage.go     the scripts and configuration files there
//	terminal.go  the processes, and what they print
//	facts.go     what the cluster says of itself
//	narrator.go  what is said to the reader
package tutorial
