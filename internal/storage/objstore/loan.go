package objstore

import (
	"bytes"
	"io"
	"io/fs"
	"sync"
)

// Loan lets other goroutines read a body that is in memory, so that Put need not copy it. Those may
// outlive Put, whose caller then reuses the memory. So their reads fail once the loan has ended.
type Loan struct {
	mu   sync.RWMutex
	body *bytes.Reader // body is nil after End.
	size int64
}

// Lend returns a loan of body, if that is in memory, is unread, and has the given size.
func Lend(body io.Reader, size int64) (_ *Loan, ok bool) {
	inMemory, ok := body.(*bytes.Reader)
	if !ok || inMemory.Size() != size || int64(inMemory.Len()) != size {
		return nil, false
	}
	return &Loan{body: inMemory, size: size}, true
}

// Reader returns a new reader of the whole body.
func (l *Loan) Reader() io.ReadSeeker { return io.NewSectionReader(l, 0, l.size) }

// ReadAt implements io.ReaderAt.
func (l *Loan) ReadAt(p []byte, offset int64) (int, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.body == nil {
		return 0, fs.ErrClosed
	}
	return l.body.ReadAt(p, offset)
}

// End ends the loan. When it returns, nobody reads the body any more.
func (l *Loan) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.body = nil
}
