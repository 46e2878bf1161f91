package process

import "io"

// Apply returns out: no server runs in the background on Windows.
func (Rotation) Apply(out io.Writer, _ func(error)) io.Writer { return out }
