package tool

import (
	"fmt"
	"sync"
)

// Defaults supplies options that the command line lacks, such as the address of a profile.
type Defaults interface {
	// Fill is called after the arguments are parsed, and before required options are checked. It
	// returns the origin of what it has supplied, such as "the profile prod", or "".
	Fill(io IO) (origin string, err error)
}

// Supply gives the option a value, as if it were on the command line.
func (g *Flag) Supply(value string) {
	g.count++
	g.values = append(g.values, value)
}

// Getenv returns the value of one of the user's environment variables.
func (i IO) Getenv(name string) string {
	if i.Env == nil {
		return ""
	}
	return i.Env(name)
}

// AnnounceOrigin says on standard error where the options come from that [Defaults] has supplied.
// It must be called before a change, and prints at most once. The clients of a cluster call it
// themselves.
func (i IO) AnnounceOrigin() {
	if i.announce != nil {
		i.announce()
	}
}

// HasOrigin reports whether AnnounceOrigin has something to say.
func (i IO) HasOrigin() bool { return i.announce != nil }

// fill applies the tool's defaults, and returns streams that can announce their origin.
func (f *Flags) fill(io IO) (IO, error) {
	if f.Defaults == nil {
		return io, nil
	}
	origin, err := f.Defaults.Fill(io)
	if origin != "" {
		io.announce = sync.OnceFunc(func() { fmt.Fprintf(io.Err, "Using %s.\n", Cell(origin)) })
	}
	return io, err
}
