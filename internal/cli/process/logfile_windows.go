package process

import "io"

// Apply returns its writer unchanged. Log rotation is for servers that run in the background, which
// is not supported on Windows.
func (Rotation) Apply(out io.Writer, _ func(error)) io.Writer { return out }
