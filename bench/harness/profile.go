package harness

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"
)

// profiler saves a CPU profile of each measurement on one gregor. `go tool pprof -proto FILES`
// merges them.
type profiler struct {
	addr, dir, server string
	err               error
}

// start begins a profile, and returns a function that ends and saves it. A nil profiler does
// nothing.
func (p *profiler) start() (save func()) {
	if p == nil {
		return func() {}
	}
	conn, err := net.Dial("tcp", p.addr)
	if err != nil {
		p.failed(err)
		return func() {}
	}
	_, err = fmt.Fprintf(conn, "GET /debug/pprof/profile?seconds=300 HTTP/1.1\r\nHost: %s\r\n\r\n", p.addr)
	p.failed(err)
	return func() {
		defer conn.Close()
		p.failed(p.save(conn.(*net.TCPConn)))
	}
}

func (p *profiler) failed(err error) {
	if err != nil && p.err == nil {
		p.err = fmt.Errorf("CPU profile: %w", err)
	}
}

// save closes the sending half of the connection. That cancels the request, and gregor answers with
// the profile so far.
func (p *profiler) save(conn *net.TCPConn) error {
	if err := errors.Join(conn.CloseWrite(), conn.SetDeadline(time.Now().Add(time.Minute))); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	if err := os.MkdirAll(p.dir, 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(p.dir, p.server+"-*.pprof")
	if err != nil {
		return err
	}
	_, err = io.Copy(f, resp.Body)
	return errors.Join(err, f.Close())
}
