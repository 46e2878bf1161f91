package zookeeper

import (
	"context"
	"net"

	"gregor/internal/base/vfs"
)

// Hooks replace the ports and the files of a server, so that it can run in a simulation. Each may
// be nil.
type Hooks struct {
	Listen func(ctx context.Context, addr string) (net.Listener, error) // nil: TCP
	Disk   vfs.FS                                                       // nil: the operating system's file system
}

func (h Hooks) listen(ctx context.Context, network, addr string) (net.Listener, error) {
	if h.Listen == nil {
		return (&net.ListenConfig{}).Listen(ctx, network, addr)
	}
	return h.Listen(ctx, addr)
}

func (h Hooks) disk() vfs.FS {
	if h.Disk == nil {
		return vfs.OS{}
	}
	return h.Disk
}
