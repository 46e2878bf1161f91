package process

import (
	"encoding/binary"
	"path/filepath"
	"strings"
)

// readProcArgs sets p.Args and p.Program from the result of the macOS sysctl kern.procargs2. It
// does nothing if the data is incomplete. The data contains, in order:
//
//   - the number of arguments
//   - the path of the executable, followed by padding
//   - the arguments
//   - the environment
//
// This file has no build tag, so that its test runs everywhere.
func (p *Running) readProcArgs(data []byte) {
	if len(data) < 4 {
		return
	}
	count := int(binary.LittleEndian.Uint32(data))
	program, rest, _ := strings.Cut(string(data[4:]), "\x00")
	words := strings.Split(strings.TrimLeft(rest, "\x00"), "\x00")
	if count <= 0 || count >= len(words) {
		return
	}
	p.Args, p.Program = words[:count], p.Path(program)
	if target, err := filepath.EvalSymlinks(p.Program); err == nil && p.Program != "" {
		p.Program = target
	}
}
