package listeners

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"syscall"

	"gregor/internal/auth/login"
	"gregor/internal/base/holder"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
)

// ErrPortInUse is returned if another process listens at an address.
var ErrPortInUse = errors.New("port in use")

// Bound is a listener whose port is open, but which may not be served yet.
type Bound struct {
	config.Listener
	Socket net.Listener
	// Login authenticates the clients of a controller listener until the metadata is loaded. It is
	// nil if the listener does not use SASL.
	Login *login.Listener
}

func (b *Bound) port() int {
	if a, ok := b.Socket.Addr().(*net.TCPAddr); ok {
		return a.Port
	}
	return b.Port
}

// listen opens the ports of the listeners. If any port fails, it closes the others again.
func (s *Set) listen(ctx context.Context, listeners []config.Listener) (list []*Bound, err error) {
	defer func() {
		if err != nil {
			closeAll(list)
		}
	}()
	for _, l := range listeners {
		if err := s.Security.Prepare(l); err != nil {
			return list, err
		}
		opened, err := s.o.Listen(ctx, l.Addr())
		if err != nil {
			return list, explainListen(l, s.o.Disk, s.o.Live.Load().Directories(), err)
		}
		port := &blockable{wire.DeadlineListener{Listener: opened}, func() bool { return s.isBlocked(l) }}
		list = append(list, &Bound{Listener: l, Socket: s.o.Intercept(l.Name, s.Security.listener(l, port))})
	}
	return list, nil
}

func closeAll(list []*Bound) {
	for _, b := range list {
		_ = b.Socket.Close()
	}
}

// explainListen wraps an error of Listen with its likely cause, such as the process that holds the
// port, and with advice. It reads the lock files in dirs, the node's directories, to detect a node
// that was started twice.
func explainListen(l config.Listener, disk vfs.FS, dirs []string, err error) error {
	switch {
	case holder.IsAddrInUse(err):
		free := config.Listener{Name: l.Name, Host: l.Host, Port: l.Port + 1}
		p, ok := holder.OfPort(l.Port)
		if !ok {
			return fmt.Errorf("%w: %s is held by another process; stop it, or use another port in listeners (such as %s)",
				ErrPortInUse, l, free)
		}
		if i := slices.IndexFunc(dirs, func(dir string) bool {
			return vfs.ReadOwner(disk, filepath.Join(dir, ".lock")).PID == p.PID
		}); i >= 0 {
			return fmt.Errorf("%w: %s is held by %s, and so is the log directory %s: this broker is already running. Stop that process; "+
				"or, to start another broker, give it its own broker.id, port in listeners (such as %s) and log.dirs",
				ErrPortInUse, l, p, dirs[i], free)
		}
		return fmt.Errorf("%w: %s is held by %s; stop it, or use another port in listeners (such as %s)", ErrPortInUse, l, p, free)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("listeners: %s: no permission to listen at port %d; use a port above 1023: %w", l, l.Port, err)
	}
	if errors.As(err, new(*net.DNSError)) {
		return fmt.Errorf("listeners: %s: host %s cannot be resolved; use a name or an address of this machine: %w", l, l.Host, err)
	}
	return fmt.Errorf("listeners: %s: %w; the host must be an address of this machine, or empty for all", l, err)
}

// listening returns the addresses of open listeners, with the actual port in place of port 0.
func listening(opened []*Bound) []config.Listener {
	list := make([]config.Listener, 0, len(opened))
	for _, b := range opened {
		l := b.Listener
		l.Port = b.port()
		list = append(list, l)
	}
	return list
}

// advertised returns the advertised addresses, with the actual port in place of port 0.
func advertised(configured []config.Listener, opened []*Bound) []config.Listener {
	list := make([]config.Listener, 0, len(configured))
	for _, a := range configured {
		for _, b := range opened {
			if a.Port == 0 && b.Name == a.Name {
				a.Port = b.port()
			}
		}
		list = append(list, a)
	}
	return list
}
