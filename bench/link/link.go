// Package link measures the link between two hosts of a [namespace.Network] without a broker. The
// benchmarks compare brokers with these figures.
package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"gregor/test/kit/namespace"
)

// Link leads from one host to another.
type Link struct{ From, To *namespace.Host }

// pair returns both ends of a new connection.
func (l Link) pair(ctx context.Context) (first, second net.Conn, err error) {
	listener, err := l.To.Listen()
	if err != nil {
		return nil, nil, err
	}
	defer listener.Close()
	if first, err = l.From.Dial(ctx, "tcp", listener.Addr().String()); err != nil {
		return nil, nil, err
	}
	if second, err = listener.Accept(); err != nil {
		first.Close()
		return nil, nil, err
	}
	deadline := time.Now().Add(time.Minute)
	return first, second, errors.Join(first.SetDeadline(deadline), second.SetDeadline(deadline))
}

// Ping returns the round trip of one byte, and fails if that is shorter than the one that is set.
// It takes the lower quartile, because other work on the machine would make brokers look faster.
func (l Link) Ping(ctx context.Context, set time.Duration) (time.Duration, error) {
	first, second, err := l.pair(ctx)
	if err != nil {
		return 0, err
	}
	defer first.Close()
	defer second.Close()
	var took []time.Duration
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
	slices.Sort(took)
	quartile := took[len(took)/4]
	// The wire rounds the time of each direction to a millisecond.
	if quartile < set-2*time.Millisecond {
		return 0, fmt.Errorf("the round trip is %v in place of %v", quartile, set)
	}
	return quartile, nil
}

// Copy copies bytes over a new TCP connection with the kernel's own buffer sizes, and returns the
// MB/s. The copy counts from its first byte, and ends early after the time longest.
func (l Link) Copy(ctx context.Context, bytes int64, longest time.Duration) (float64, error) {
	sender, receiver, err := l.pair(ctx)
	if err != nil {
		return 0, err
	}
	defer sender.Close()
	defer receiver.Close()
	go func() {
		block := make([]byte, 1<<20)
		for err := error(nil); err == nil; { // until the connection is closed
			_, err = sender.Write(block)
		}
	}()
	block := make([]byte, 1<<20)
	if _, err := io.ReadFull(receiver, block[:1]); err != nil {
		return 0, err
	}
	began, copied := time.Now(), int64(0)
	for copied < bytes && time.Since(began) < longest {
		n, err := receiver.Read(block)
		if err != nil {
			return 0, err
		}
		copied += int64(n)
	}
	return float64(copied) / 1e6 / time.Since(began).Seconds(), nil
}
