package load

import (
	"encoding/binary"
	"fmt"
)

// role is the behavior of one connection: which requests it sends, and how it handles responses.
type role interface {
	start(l *loop, now int64) error
	// reply handles a response of the given size. The head argument holds its first bytes, starting
	// after the length and the correlation id.
	reply(l *loop, head []byte, size int, now int64) error
}

// stream is one connection of the load generator. It sends pre-encoded requests from a buffer, and
// keeps only the first bytes of each response.
type stream struct {
	fd      int
	addr    string
	role    role
	discard bool
	tls     *tlsSocket // nil without TLS

	block *block
	at    int // the position in the block of the next byte to send
	left  int // the number of bytes queued for sending

	head [headBytes]byte // the start of the reply being received
	have int             // the number of valid bytes in head
	rest int             // bytes of the reply that come after head
}

// headBytes is enough for a whole Produce reply, and for a Fetch reply up to its first batch
// header.
const headBytes = 256

// feed processes received bytes.
func (s *stream) feed(l *loop, b []byte) error {
	now := l.now()
	for len(b) > 0 {
		if s.rest > 0 {
			n := min(s.rest, len(b))
			b = b[n:]
			s.rest -= n
			if s.rest > 0 {
				return nil
			}
			if err := s.finishedAt(l, now); err != nil {
				return err
			}
			continue
		}
		want := 4
		if s.have >= 4 {
			want = min(4+s.size(), headBytes)
		}
		n := copy(s.head[s.have:want], b)
		b = b[n:]
		s.have += n
		if s.have < want {
			return nil
		}
		if s.have == 4 {
			if size := s.size(); size < 4 || size > maxReply {
				return fmt.Errorf("a reply of %d bytes", size)
			}
			continue
		}
		s.rest = 4 + s.size() - s.have
		if s.rest == 0 {
			if err := s.finishedAt(l, now); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *stream) size() int { return int(binary.BigEndian.Uint32(s.head[:])) }

func (s *stream) finished(l *loop) error { return s.finishedAt(l, l.now()) }

func (s *stream) finishedAt(l *loop, now int64) error {
	have := s.have
	s.have = 0
	return s.role.reply(l, s.head[8:max(8, have)], s.size()-4, now)
}
