package distant

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/bench/harness"
)

// The figures of a plain TCP copy.
const (
	tcpMBps       = "TCP copy MB/s"
	retransmitted = "packets retransmitted"
	outOfOrder    = "packets out of order"
)

// pair returns both ends of a new connection from the host of broker 1 to that of broker 2.
func (r *run) pair() (first, second net.Conn, err error) {
	l, err := r.host(2).Listen()
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if first, err = r.host(1).Dial(r.ctx, "tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	if second, err = l.Accept(); err != nil {
		first.Close()
		return nil, nil, err
	}
	deadline := time.Now().Add(time.Minute)
	return first, second, errors.Join(first.SetDeadline(deadline), second.SetDeadline(deadline))
}

// ping returns the round trip of one byte between two hosts. It takes the lower quartile, because
// other work on the machine would make the brokers look faster.
func (r *run) ping() (time.Duration, error) {
	first, second, err := r.pair()
	if err != nil {
		return 0, err
	}
	defer first.Close()
	defer second.Close()
	var took times
	b := []byte{0}
	for range 11 {
		began := time.Now()
		for _, way := range [][2]net.Conn{{first, second}, {second, first}} {
			_, errWrite := way[0].Write(b)
			if _, err := way[1].Read(b); err != nil {
				return 0, errors.Join(errWrite, err)
			}
		}
		took = append(took, time.Since(began))
	}
	// The wire rounds the time of each direction to a millisecond.
	if took.percentile(25) < r.delay-2*time.Millisecond {
		return 0, fmt.Errorf("the round trip is %v in place of %v", took.percentile(25), r.delay)
	}
	return took.percentile(25), nil
}

// copyPlainly copies bytes over a new TCP connection with the kernel's own buffer sizes. Like a
// catch-up, the copy counts from its first byte, and ends after longestCopy.
func (r *run) copyPlainly(bytes int64) (harness.Figures, error) {
	sender, receiver, err := r.pair()
	if err != nil {
		return nil, err
	}
	defer sender.Close()
	defer receiver.Close()
	lost := func() (float64, float64) {
		return tcpCounter(r.node(1), "snmp", "RetransSegs"), tcpCounter(r.node(2), "netstat", "TCPOFOQueue")
	}
	resentBefore, unorderedBefore := lost()
	go func() {
		block := make([]byte, 1<<20)
		for err := error(nil); err == nil; { // until the connection is closed
			_, err = sender.Write(block)
		}
	}()
	block := make([]byte, 1<<20)
	if _, err := io.ReadFull(receiver, block[:1]); err != nil {
		return nil, err
	}
	began, copied := time.Now(), int64(0)
	for copied < bytes && time.Since(began) < longestCopy {
		n, err := receiver.Read(block)
		if err != nil {
			return nil, err
		}
		copied += int64(n)
	}
	f := harness.Figures{tcpMBps: float64(copied) / 1e6 / time.Since(began).Seconds()}
	resent, unordered := lost()
	f[retransmitted], f[outOfOrder] = resent-resentBefore, unordered-unorderedBefore
	return f, nil
}

// tcpCounter returns a counter of TCP on a node's host. The file in /proc/PID/net has lines of
// names, each followed by a line of values.
func tcpCounter(node harness.Node, file, name string) float64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", node.Pid(), file))
	lines := strings.Split(string(text), "\n")
	for i := 0; i+1 < len(lines); i += 2 {
		if at := slices.Index(strings.Fields(lines[i]), name); at >= 0 {
			n, _ := strconv.ParseFloat(strings.Fields(lines[i+1])[at], 64)
			return n
		}
	}
	return 0
}
