package node

import (
	"context"
	"net"

	"gregor/internal/log/vfs"
)

// Hooks put a layer between a node and its ports and files, to inject faults. Each may be nil. The node calls them
// when it opens a listener or its directories, so a node without hooks pays nothing for them.
type Hooks struct {
	// Listen opens a TCP port. The listener must have a method SetDeadline.
	Listen func(ctx context.Context, addr string) (net.Listener, error)
	// Intercept wraps the listener of a name above TLS, where the requests can be read.
	Intercept func(name string, l net.Listener) net.Listener
	// Disk wraps or replaces the file system of the directories. The node calls it more than once, and all results must
	// show the same files.
	Disk func(vfs.FS) vfs.FS
}

func (h Hooks) listen(ctx context.Context, addr string) (net.Listener, error) {
	if h.Listen == nil {
		return (&net.ListenConfig{}).Listen(ctx, "tcp", addr)
	}
	return h.Listen(ctx, addr)
}

func (h Hooks) intercept(name string, l net.Listener) net.Listener {
	if h.Intercept == nil {
		return l
	}
	return h.Intercept(name, l)
}

func (h Hooks) disk(fs vfs.FS) vfs.FS {
	if h.Disk == nil {
		return fs
	}
	return h.Disk(fs)
}
