// Package holder finds the process that uses a port or holds a lock, for error messages.
package holder

import "strconv"

// Process is the process that uses a port or holds a lock.
type Process struct {
	PID     int
	Command string // Command is empty if the command line is unknown.
}

func (p Process) String() string {
	s := "process " + strconv.Itoa(p.PID)
	if p.Command != "" {
		s += " (" + p.Command + ")"
	}
	return s
}
