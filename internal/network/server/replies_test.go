package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/wire"
)

func queue() *replyQueue {
	q := new(replyQueue)
	q.init(new(wire.Pool))
	return q
}

func reply(s string) outgoing {
	b := append(make([]byte, 0, 512), s...)
	return outgoing{buf: b, head: b}
}

// all dequeues the responses that are ready to send. It returns their concatenated bytes and their
// count.
func (q *replyQueue) all() (sent string, replies int) {
	for {
		batch, ok := q.take(make([]outgoing, 0, maxReplies), maxReplyBytes)
		if !ok {
			return sent, replies
		}
		for i := range batch {
			sent += string(batch[i].head)
			replies++
		}
	}
}

// Responses are written in request order, even if they finish in another order. They are combined
// into as few chunks as their buffers allow.
func TestRepliesKeepTheirOrder(t *testing.T) {
	q := queue()
	var ids []slotID
	for i := range 100 { // enough requests to make the queue's ring buffer grow
		ids = append(ids, q.add(false))
		if i%3 == 2 {
			q.finish(ids[i-1], reply(fmt.Sprintf("%d ", i-1)))
		}
	}
	q.uncork()
	for i := len(ids) - 1; i > 0; i-- {
		if i%3 == 1 && i < 98 {
			continue
		}
		if kept, write := q.finish(ids[i], reply(fmt.Sprintf("%d ", i))); !kept || write {
			t.Fatalf("request %d, behind an unanswered one: kept %v, write %v", i, kept, write)
		}
	}
	if _, write := q.finish(ids[0], reply("0 ")); !write {
		t.Fatal("no goroutine has the right to write")
	}
	var want strings.Builder
	for i := range ids {
		fmt.Fprintf(&want, "%d ", i)
	}
	if got, pieces := q.all(); got != want.String() || pieces > 1 {
		t.Fatalf("%q in %d pieces, want %q", got, pieces, want.String())
	}
	if !q.allSent() || q.slots != nil || q.bytes != 0 {
		t.Errorf("%d pending, a ring of %d, %d bytes are left", q.next-q.first, len(q.slots), q.bytes)
	}
}

// Only one goroutine at a time may write responses to a connection:
//   - While the connection's reader goroutine is processing requests, it is the writer. It writes
//     the finished responses before it waits for more requests.
//   - While the reader goroutine is waiting, the goroutine that finishes a response writes it.
func TestExactlyOneGoroutineGetsTheRightToWrite(t *testing.T) {
	q := queue()
	first, second, third := q.add(false), q.add(false), q.add(false)
	if _, write := q.finish(first, reply("1")); write {
		t.Error("a handler got the right to write, but the reader is about to write")
	}
	if write, _ := q.uncork(); !write {
		t.Error("the reader did not get the right to write")
	}
	if _, write := q.finish(second, reply("2")); write {
		t.Error("two goroutines have the right to write")
	}
	if got, _ := q.all(); got != "12" {
		t.Errorf("%q was written", got)
	}
	if write, _ := q.uncork(); write {
		t.Error("the reader got the right to write, but nothing is ready")
	}
	if _, write := q.finish(third, reply("3")); !write {
		t.Error("no goroutine writes the response that was finished while the reader waits")
	}
	if got, _ := q.all(); got != "3" {
		t.Errorf("%q was written", got)
	}
}

func TestSecondResponsePanics(t *testing.T) {
	for _, taken := range []bool{false, true} {
		func() {
			q := queue()
			id := q.add(false)
			q.finish(id, reply("1"))
			if taken {
				q.uncork()
				q.all()
			}
			defer func() {
				if recover() == nil {
					t.Errorf("a second response was accepted; the first was already sent: %v", taken)
				}
			}()
			q.finish(id, reply("2"))
		}()
	}
}

// waitUntilClosed does not return while another goroutine is still writing responses.
func TestWaitUntilClosedWaitsForTheWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := queue()
		q.finish(q.add(false), reply("1"))
		q.uncork()
		q.close()
		ended := false
		go func() { q.waitUntilClosed(); ended = true }()
		synctest.Wait()
		if ended {
			t.Fatal("waitUntilClosed returned while a goroutine had the right to write")
		}
		q.all()
		synctest.Wait()
		if !ended {
			t.Fatal("waitUntilClosed does not return")
		}
		if kept, _ := q.finish(q.add(false), reply("2")); kept {
			t.Error("a closed queue accepted a response")
		}
	})
}

// The reader that frameSource returns for a socket must behave like net.Conn.Read.
func TestFrameSourceBehavesLikeNetConn(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	peer, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	r := frameSource(c)
	if _, err := peer.Write([]byte("some bytes")); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 4)
	if _, err := io.ReadFull(r, b); err != nil || string(b) != "some" {
		t.Fatalf("%q, %v", b, err)
	}
	if p, ok := r.(wire.PooledReader); ok {
		buf, n, err := p.ReadPooled(wire.NewFrameReader(nil, new(wire.Pool), nil))
		if err != nil || !bytes.Equal(buf[:n], []byte(" bytes")) || len(buf) != 16<<10 {
			t.Fatalf("%q, %v", buf[:n], err)
		}
	} else if rest, err := io.ReadAll(io.LimitReader(r, 6)); err != nil || string(rest) != " bytes" {
		t.Fatalf("%q, %v", rest, err)
	}
	_ = c.SetReadDeadline(time.Unix(1, 0))
	if _, err := r.Read(b); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	_ = c.SetReadDeadline(time.Time{})
	_ = peer.(*net.TCPConn).CloseWrite()
	if n, err := r.Read(b); n != 0 || err != io.EOF {
		t.Errorf("at the end: %d bytes, %v", n, err)
	}
	c.Close()
	if _, err := r.Read(b); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed: %v", err)
	}
}
