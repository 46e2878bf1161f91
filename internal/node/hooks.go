package node

import (
	"context"
	"net"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
)

// Hooks wrap the ports and files of a node, to inject faults. Each hook may be nil. The node calls
// them only when it opens a listener or its directories, so a node without hooks has no overhead.
type Hooks struct {
	// Listen opens a TCP port. The listener must have a method SetDeadline.
	Listen func(ctx context.Context, addr string) (net.Listener, error)
	// Intercept wraps the named listener above the TLS layer, where requests are not encrypted. The
	// wrapper must forward SetDeadline.
	Intercept func(name string, l net.Listener) net.Listener
	// Disk wraps or replaces the node's file system. It is called more than once, and all the file
	// systems that it returns must share the same files.
	Disk func(vfs.FS) vfs.FS
}

// openPort opens the port of a listener.
func (n *Node) openPort(ctx context.Context, addr string) (net.Listener, error) {
	if n.hooks.Listen != nil {
		return n.hooks.Listen(ctx, addr)
	}
	return new(net.ListenConfig).Listen(ctx, config.Network(n.live.Load().Static(), addr), addr)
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
