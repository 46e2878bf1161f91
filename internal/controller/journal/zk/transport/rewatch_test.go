package transport

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/iotest"
)

// scripted is a fake connection that returns prepared bytes, and records what is written to it.
type scripted struct {
	net.Conn
	answers io.Reader
	written bytes.Buffer
}

func (s *scripted) Read(p []byte) (int, error)  { return s.answers.Read(p) }
func (s *scripted) Write(p []byte) (int, error) { return s.written.Write(p) }

func frameWith(xid int32, zxid uint64) []byte {
	frame := binary.BigEndian.AppendUint32([]byte{0, 0, 0, 16}, uint32(xid))
	return append(binary.BigEndian.AppendUint64(frame, zxid), "body"...)
}

func TestOnlyTheHandshakeHasTheZxid(t *testing.T) {
	const ping = -2
	var last atomic.Int64
	answers := slices.Concat(frameWith(0, 99), frameWith(1, 6), frameWith(2, 7), frameWith(3, 0), frameWith(ping, 8))
	want := slices.Concat(frameWith(0, 99), frameWith(1, 0), frameWith(2, 0), frameWith(3, 0), frameWith(ping, 0))
	if err := iotest.TestReader(&zxidHider{Conn: &scripted{answers: iotest.HalfReader(bytes.NewReader(answers))}, last: &last},
		want); err != nil {
		t.Error(err)
	}

	next := &scripted{answers: bytes.NewReader(make([]byte, zxidEnd))}
	hider := &zxidHider{Conn: next, last: &last}
	for xid := range int32(2) {
		if _, err := hider.Write(frameWith(xid, 0)); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := next.written.Bytes(), slices.Concat(frameWith(0, 7), frameWith(1, 0)); !bytes.Equal(got, want) {
		t.Errorf("the next connection sends %x, want %x", got, want)
	}
	if _, err := io.ReadAll(hider); err == nil {
		t.Error("an answer of no bytes is accepted")
	}
}
