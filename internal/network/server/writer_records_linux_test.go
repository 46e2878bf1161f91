package server

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"gregor/internal/protocol/wire"
	"gregor/test/kit"

	"golang.org/x/sys/unix"
)

// countedSocket counts the writes to a socket, each of which may need several attempts.
type countedSocket struct {
	net.Conn
	writes int
}

func (c *countedSocket) SyscallConn() (syscall.RawConn, error) {
	raw, err := c.Conn.(syscall.Conn).SyscallConn()
	return countedRaw{raw, c}, err
}

type countedRaw struct {
	syscall.RawConn
	socket *countedSocket
}

func (r countedRaw) Write(f func(uintptr) bool) error {
	r.socket.writes++
	return r.RawConn.Write(f)
}

// fileRange stands for a range of a file, which writes itself with one call.
type fileRange struct {
	*bytes.Reader
	length    int
	onWriteTo func()
}

func (r *fileRange) Len() int       { return r.length }
func (r *fileRange) InMemory() bool { return false }
func (r *fileRange) Close()         {}

func (r *fileRange) WriteTo(w io.Writer) (int64, error) {
	if r.onWriteTo != nil {
		r.onWriteTo()
	}
	return r.Reader.WriteTo(w)
}

// responseOf returns a response with ranges of the given sizes, and the bytes that it must give.
func responseOf(sizes []int) (out outgoing, want []byte) {
	random := rand.NewChaCha8([32]byte{})
	next := func(n int) []byte {
		b := make([]byte, n)
		_, _ = random.Read(b)
		want = append(want, b...)
		return b
	}
	out.head = next(60)
	for _, size := range sizes {
		out.parts = append(out.parts, wire.Part{Range: &fileRange{Reader: bytes.NewReader(next(size)), length: size}, After: next(40)})
	}
	return out, want
}

func connectedWriter(t *testing.T) (w *progressConn, socket *countedSocket, client net.Conn) {
	t.Helper()
	l := kit.MustGet(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	client = kit.Dial(t, l.Addr().String()).Net
	socket = &countedSocket{Conn: kit.MustGet(l.Accept())}
	t.Cleanup(func() { _ = socket.Close() })
	return newProgressConn(socket, new(copyBuffers), func() time.Duration { return kit.Patience }), socket, client
}

func isCorked(t *testing.T, w *progressConn) bool {
	t.Helper()
	var value int
	var err error
	_ = w.raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_CORK) })
	if err != nil {
		t.Fatal(err)
	}
	return value != 0
}

// Small ranges leave together. A large range leaves by itself, while the socket is corked and no
// buffer is held.
func TestSmallRangesShareWrites(t *testing.T) {
	const large = copiedRange + 1
	small := slices.Repeat([]int{170}, 100)
	for name, c := range map[string]struct {
		sizes  []int
		writes int
	}{
		"500 small":          {slices.Repeat(small, 5), 1},
		"more than a buffer": {slices.Repeat([]int{copiedRange}, 20), 3},
		"one large":          {[]int{large}, 3},
		"mixed":              {slices.Concat(small, []int{large, 5 << 20}, small), 5},
	} {
		t.Run(name, func(t *testing.T) {
			w, socket, client := connectedWriter(t)
			out, want := responseOf(c.sizes)
			for _, p := range out.parts {
				p.Range.(*fileRange).onWriteTo = func() {
					if !isLarge(p) || !isCorked(t, w) || w.copies.used.Load() > 0 {
						t.Errorf("%d bytes are sent from the file; corked: %v, buffers: %d",
							p.Range.Len(), isCorked(t, w), w.copies.used.Load())
					}
				}
			}
			received := make(chan []byte, 1)
			go func() {
				got, _ := io.ReadAll(io.LimitReader(client, int64(len(want))))
				received <- got
			}()
			if err := w.replies([]outgoing{out}); err != nil {
				t.Fatal(err)
			}
			if socket.writes != c.writes || isCorked(t, w) || w.copies.used.Load() > 0 {
				t.Errorf("%d writes, want %d; still corked: %v, buffers: %d", socket.writes, c.writes, isCorked(t, w), w.copies.used.Load())
			}
			if got := kit.Receive(t, "the response", received); !bytes.Equal(got, want) {
				t.Errorf("the client got %d bytes that differ from the %d of the response", len(got), len(want))
			}
		})
	}
}

// A range that a truncation has shortened fails the write. Earlier responses have left by then,
// because they must not wait for a disk.
func TestShortenedRangeFailsAfterEarlierResponses(t *testing.T) {
	for _, size := range []int{100, copiedRange + 1} {
		w, _, client := connectedWriter(t)
		out, _ := responseOf([]int{size, 100})
		out.parts[0].Range.(*fileRange).length++
		if err := w.replies([]outgoing{{head: []byte("earlier")}, out}); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a shortened range of %d bytes gives the error %v", size, err)
		}
		_ = w.Close()
		if got, _ := io.ReadAll(client); !bytes.HasPrefix(got, []byte("earlier")) {
			t.Errorf("the client got %.20q, want the earlier response", got)
		}
	}
}

// A client that reads less than the kernel needs to wake the writer still counts as progress. A
// client that reads nothing does not.
func TestReadingExtendsTheDeadlineOfABlockedWrite(t *testing.T) {
	_, socket, client := connectedWriter(t)
	renewals := 0
	w := newProgressConn(socket.Conn, nil, func() time.Duration {
		renewals++
		return kit.Patience
	})
	// Write until the kernel refuses. A write with a deadline may time out before it has begun.
	var err error
	chunk := make([]byte, 1<<20)
	_ = w.raw.Control(func(fd uintptr) {
		for err == nil || errors.Is(err, unix.EINTR) {
			_, err = unix.Write(int(fd), chunk)
		}
	})
	if !errors.Is(err, unix.EAGAIN) {
		t.Fatalf("the buffers are not full: %v", err)
	}
	_ = client.SetReadDeadline(time.Now().Add(kit.Patience))
	isRenewed := func() bool {
		before := renewals
		w.renewIfRead()
		return renewals > before
	}
	kit.Until(t, "the deadline stays", func() bool { return !isRenewed() })
	kit.Until(t, "the deadline is extended", func() bool {
		_, _ = client.Read(make([]byte, 32<<10))
		return isRenewed()
	})
}
