// Package freeport finds free ports of the loopback interface for servers that start later.
package freeport

import (
	"fmt"
	"net"
)

// Port is a reserved TCP port. An open connection occupies it, so the system does not hand it to a
// program that asks for any free port. But nothing listens on it: new connections are refused, and
// a server can bind it by number.
type Port struct {
	Addr             string
	dialed, accepted net.Conn
}

// Reserve picks a free port, and keeps it reserved until Release.
func Reserve() (*Port, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("find a free port: %w", err)
	}
	defer l.Close()
	return occupy(l)
}

// firstEphemeral is the lowest port that any common system hands out by itself.
const firstEphemeral = 32768

// Claim returns an error if a port is in use. Otherwise the system does not hand the port out for
// about a minute.
func Claim(port int) error {
	l, err := net.Listen("tcp", fmt.Sprint("localhost:", port))
	if err != nil {
		return err
	}
	defer l.Close()
	if port < firstEphemeral {
		return nil
	}
	p, err := occupy(l)
	if err != nil {
		return err
	}
	p.Release()
	return nil
}

// occupy connects to a listener.
func occupy(l net.Listener) (_ *Port, err error) {
	p := &Port{Addr: l.Addr().String()}
	if p.dialed, err = net.Dial("tcp", p.Addr); err != nil {
		return nil, fmt.Errorf("reserve a port: %w", err)
	}
	for {
		if p.accepted, err = l.Accept(); err != nil {
			_ = p.dialed.Close()
			return nil, fmt.Errorf("reserve a port: %w", err)
		}
		if p.accepted.RemoteAddr().String() == p.dialed.LocalAddr().String() {
			return p, nil
		}
		// This is not the connection dialed above. Some client is still trying to reach a server
		// that used the port earlier.
		_ = p.accepted.Close()
	}
}

// Release closes the connection that reserves the port. The accepting side closes first, so the
// port stays in TIME_WAIT, and thereby reserved, for about another minute.
func (p *Port) Release() {
	_ = p.accepted.Close()
	_, _ = p.dialed.Read(make([]byte, 1)) // Wait until the close has reached this side.
	_ = p.dialed.Close()
}

// Next returns a port that stays reserved for about a minute.
func Next() (int, error) {
	p, err := Reserve()
	if err != nil {
		return 0, err
	}
	defer p.Release()
	return p.accepted.LocalAddr().(*net.TCPAddr).Port, nil
}
