// Package tool is what all command line tools share: their options, their output and their errors.
//
// A tool is a Command: a function that declares its options and returns what to do with them. It reads and writes only
// through IO, ends when its context ends, and returns an exit code, so that a test runs it like any other function.
// Nothing below cmd/gregor ends the process or catches Ctrl-C.
//
// Command line:
//
//	command.go    Command, IO, and how a tool is run
//	input.go      a read of standard input that Ctrl-C ends
//	family.go     a command with subcommands
//	flags.go      options, read with the rules of Kafka's tools
//	dryrun.go     --dry-run is never overlooked
//	help.go       --help
//	lookalike.go  characters that look like dashes and quotes
//	properties.go properties files, and key=value words
//	installed.go  what the scripts and sample files of this installation are called
//	advice.go     texts that name them
//
// Output:
//
//	table.go      tables
//	json.go       --output json
//	plaintext.go  control characters in names from a cluster
//	terminal_*.go whether a terminal reads the output, and its width
//	lists.go      lists in one line
//
// Errors:
//
//	errors.go     exit codes, and what a user reads
//	brokenoff.go  a connection that ended under a request
//	answer.go     errors that a broker answered
//	javaerror.go  the same with the names of Java's exceptions
package tool
