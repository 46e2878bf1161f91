package scan

import "context"

// earlyFetch is a fetch that runs while the visitor works. Its goroutine touches no cursor.
type earlyFetch struct {
	cursors       []*cursor
	offsets       []int64
	reservedBytes int

	done chan struct{} // The fields below may be read once done is closed.
	reply
}

// readAhead starts a fetch if the cursor will soon need one. Each leader has at most one.
func (s *scan) readAhead(ctx context.Context, c *cursor) {
	leader := s.leaders[c.unread.Partition]
	isWanted := s.options.ReadAhead && !s.options.Uncommitted && !c.backward && c.hasRoom() && !s.quota.isMuted(leader)
	if !isWanted || s.early[leader] != nil || s.silent[leader] != nil || s.heldBytes+c.fetchBytes > s.options.MemoryBytes {
		return
	}
	f := &earlyFetch{cursors: s.withOthers(c), done: make(chan struct{})}
	for _, asked := range f.cursors {
		f.offsets = append(f.offsets, asked.fetchOffset())
		f.reservedBytes += asked.fetchBytes
	}
	s.heldBytes += f.reservedBytes
	s.early[leader] = f
	to, req := s.at(leader), s.newFetch(f.cursors)
	go func() {
		defer close(f.done)
		f.reply, _ = ask(ctx, to, req) // The usual fetch meets the error again.
	}()
}

// takeEarly gives the cursors the answers of a leader's early fetch. A cursor that has moved in the
// meantime gets nothing, because the answer would leave a gap or repeat records.
func (s *scan) takeEarly(ctx context.Context, leader int32) error {
	f := s.early[leader]
	delete(s.early, leader)
	s.heldBytes -= f.reservedBytes
	<-f.done
	s.quota.mutedUntil[leader] = f.mutedUntil
	for i, c := range f.cursors {
		if c.fetchOffset() == f.offsets[i] && c.failure == nil && !f.isWithheld() {
			s.offer(c, f.answers)
		}
	}
	return s.pace(ctx, f.size)
}
