// Package tool provides the option parsing, output and error reporting that all command line tools
// share.
//
// A tool is a [Command]. Its Build function declares the options on [Flags], and returns the
// [Action] to run. An action must use only the streams in [IO], return when its context ends, and
// report failure as an error, which [Report] turns into a message and an exit code. Only cmd/gregor
// exits the process or catches Ctrl-C, so tests can call a tool like any other function.
//
// [Command.Exec] adds two safeguards. Unless a command is Raw or parses its own arguments, control
// characters in its output are escaped, because names from a cluster are untrusted. And a command
// line that mentions --dry-run either runs as a dry run or is refused.
package tool
