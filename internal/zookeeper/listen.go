package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/base/holder"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/zookeeper/secure"
)

var (
	// ErrPortInUse means that another process uses the client port.
	ErrPortInUse = errors.New("port in use")

	// ErrDirInUse means that another server uses the data directory.
	ErrDirInUse = errors.New("directory in use")
)

// port is a listener for client connections, with its TLS settings.
type port struct {
	net.Listener
	tls       *tls.Server // nil: without TLS
	optional  bool        // clients may connect without TLS
	firstByte time.Duration
}

// listen opens the ports for clients: clientPort, secureClientPort, or both in this order. It reads
// the certificates first.
func listen(ctx context.Context, c Config, log *slog.Logger) (ports []*port, err error) {
	s := c.Secure
	var server *tls.Server
	if s.Listen || s.Unified {
		settings, err := secure.TLSSettings(s.SSL, s.Java)
		if err == nil {
			server, err = tls.NewServer(settings, log)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s", ErrConfig, secure.Explain(err))
		}
	}
	defer func() {
		if err != nil {
			for _, p := range ports {
				_ = p.Close()
			}
		}
	}()
	if !s.Only {
		l, err := listenAt(ctx, c, "clientPort", c.ClientPortAddress, c.ClientPort)
		if err != nil {
			return nil, err
		}
		p := &port{Listener: l}
		if s.Unified {
			p.tls, p.optional, p.firstByte = server, true, s.FirstByte
		}
		ports = append(ports, p)
	}
	if s.Listen {
		l, err := listenAt(ctx, c, "secureClientPort", s.Address, s.Port)
		if err != nil {
			return ports, err
		}
		ports = append(ports, &port{Listener: l, tls: server, firstByte: s.FirstByte})
	}
	return ports, nil
}

// listenAt opens one port. If the port is in use, the error names the process that holds it and the
// setting to change.
func listenAt(ctx context.Context, c Config, setting, address string, number int) (net.Listener, error) {
	addr := net.JoinHostPort(address, strconv.Itoa(number))
	l, err := c.Hooks.listen(ctx, config.Network(c.Secure.Java, addr), addr)
	switch {
	case err == nil:
		return l, nil
	case holder.IsAddrInUse(err):
		who := "another process"
		if p, ok := holder.OfPort(number); ok {
			who = p.String()
		}
		return nil, fmt.Errorf("%w: %s is held by %s; stop it, or use another %s (such as %d)", ErrPortInUse, addr, who, setting, number+1)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("no permission to listen at %s %d; use a port above 1023: %w", setting, number, err)
	}
	return nil, fmt.Errorf("%s: %w; %sAddress must be an address of this machine, or empty for all", addr, err, setting)
}

func (s *Server) closePorts() (err error) {
	for _, p := range s.ports {
		err = errors.Join(err, p.Close())
	}
	return err
}

// addresses formats the ports' addresses for a log message. It appends " (TLS)" for a port that
// requires TLS.
func addresses(ports []*port) (list []string) {
	for _, p := range ports {
		text := p.Addr().String()
		if p.tls != nil && !p.optional {
			text += " (TLS)"
		}
		list = append(list, text)
	}
	return list
}

// portNumbers returns the numbers of clientPort and secureClientPort, or -1 for a port that is not
// open.
func (s *Server) portNumbers() (plain, secured int) {
	plain, secured = -1, -1
	for _, p := range s.ports {
		if a, ok := p.Addr().(*net.TCPAddr); !ok {
			continue
		} else if p.tls != nil && !p.optional {
			secured = a.Port
		} else {
			plain = a.Port
		}
	}
	return plain, secured
}

// explainDir wraps an error about a data directory with its cause and with advice.
func explainDir(err error) error {
	var locked *vfs.LockedError
	var path *fs.PathError
	switch {
	case errors.As(err, &locked):
		return fmt.Errorf("%w: %s is held by %s; stop it, or use another dataDir",
			ErrDirInUse, filepath.Dir(locked.Path), holder.OfLock(locked.PID))
	case errors.As(err, &path):
		return fmt.Errorf("%w; this user must be able to create dataDir and dataLogDir and write to them", err)
	}
	return err
}
