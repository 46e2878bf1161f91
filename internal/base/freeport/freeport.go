// Package freeport finds free ports of the loopback interface for servers that start later.
package freeport

import (
	"fmt"
	"net"
)

// Port is a port that the system gives to nobody who asks for any free one, although nothing listens there. It refuses connections,
// and a server can listen on it. An open connection to the port does all that.
type Port struct {
	Addr             string
	dialed, accepted net.Conn
}

// Reserve keeps a port until Release.
func Reserve() (*Port, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("find a free port: %w", err)
	}
	defer l.Close()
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
		_ = p.accepted.Close() // a client of the server that had this port before
	}
}

// Release gives the port back. The system keeps it for about another minute (TIME_WAIT), because its end of the connection closes first.
func (p *Port) Release() {
	_ = p.accepted.Close()
	_, _ = p.dialed.Read(make([]byte, 1)) // until the end has arrived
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
