// Package screen prints lines of output, possibly from several processes, above a status line that
// stays at the bottom of the terminal.
package screen
