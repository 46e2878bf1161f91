package gregor

import (
	"fmt"
	"io"
	"sync"

	"gregor/internal/network/fault"
)

// sharedLog is the writer that all nodes of a cluster log to.
type sharedLog struct {
	mu    sync.Mutex
	out   io.Writer // nil if nothing is logged
	level string
}

// of returns a log writer for the node with the given id. The writer discards its input once the
// simulated process p is killed.
func (l *sharedLog) of(id int32, p *fault.Process) io.Writer {
	if l.out == nil {
		return nil
	}
	return nodeLog{l, id, p}
}

type nodeLog struct {
	*sharedLog
	id      int32
	process *fault.Process
}

func (l nodeLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A killed node would log errors about the disk and the network that it has lost.
	if !l.process.Killed() {
		if _, err := fmt.Fprintf(l.out, "node %d: %s", l.id, line); err != nil {
			return 0, err
		}
	}
	return len(line), nil
}
