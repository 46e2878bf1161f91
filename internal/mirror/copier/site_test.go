package copier_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/mirror/copier"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

const (
	siteRoundTrip  = 60 * time.Millisecond
	siteValueBytes = 10_000
)

// site is a source behind a link, with a Copier that reads it. It needs a simulated clock.
type site struct {
	*copier.Copier
	t *testing.T

	mu      sync.Mutex
	logs    map[copier.Key]*siteLog
	changed chan struct{} // changed is closed and replaced after each write.
	pause   time.Duration // pause is what the next response asks for.
	// bytesPerSecond is the rate of the link, which the streams share equally, or 0.
	bytesPerSecond int
	// The counters are of open streams, of reads, of the positions in them, and of failed reads.
	streams, reads, positions, timeouts int
}

// siteLog is a partition of the source, and its copy. Each batch has one record. site.mu guards it.
type siteLog struct {
	site    *site
	key     copier.Key
	server  int32
	batches []record.Batch
	slow    time.Duration // slow delays each response that has batches of the partition.
	err     error         // err is the source's answer for the partition.
	// storeBytes is the most that a tiered source can read in time, or 0 for no limit. It gives up
	// a larger read without an error.
	storeBytes int

	copied      []record.Batch
	uncommitted int64
	targetErr   error
}

func newSite(t *testing.T, s copier.Settings) *site {
	st := &site{t: t, logs: map[copier.Key]*siteLog{}, changed: make(chan struct{})}
	st.Copier = copier.New(&copier.Budget{}, slog.New(slog.DiscardHandler))
	t.Cleanup(st.Close)
	st.configure(s)
	return st
}

func (s *site) configure(settings copier.Settings) {
	settings.Source = s
	s.Configure(settings)
}

// locked runs a function that reads or changes the site.
func (s *site) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// add creates partitions that have some batches already, and begins to copy them.
func (s *site) add(topic string, partitions, batches int, slow time.Duration) (logs []*siteLog) {
	for i := range int32(partitions) {
		l := &siteLog{site: s, key: copier.Key{Topic: topic, Partition: i}, slow: slow}
		l.write(batches)
		s.locked(func() { s.logs[l.key] = l })
		logs = append(logs, l)
	}
	for _, l := range logs {
		s.Lead(copier.Leadership{Key: l.key, Target: l})
	}
	return logs
}

func (l *siteLog) write(batches int) {
	builder := record.NewBuilder(record.BuilderOptions{})
	builder.Append(0, nil, make([]byte, siteValueBytes))
	first := builder.Build()
	l.site.locked(func() {
		for range batches {
			b := record.Batch(bytes.Clone(first))
			b.SetBaseOffset(int64(len(l.batches)))
			l.batches = append(l.batches, b)
		}
		close(l.site.changed)
		l.site.changed = make(chan struct{})
	})
}

// lag returns how many batches are not copied.
func (l *siteLog) lag() (n int) {
	l.site.locked(func() { n = len(l.batches) - len(l.copied) })
	return n
}

func totalLag(logs []*siteLog) (n int) {
	for _, l := range logs {
		n += l.lag()
	}
	return n
}

func (l *siteLog) progress() copier.Progress {
	p, _ := l.site.Progress(l.key, copier.Copy{})
	return p
}

// awaitCopies returns how long it takes until the partitions are copied completely.
func (s *site) awaitCopies(logs ...*siteLog) time.Duration {
	s.t.Helper()
	began := time.Now()
	for _, l := range logs {
		for l.lag() > 0 {
			if time.Since(began) > 5*time.Minute {
				s.t.Fatalf("%v still lacks %d batches, with the error %v", l.key, l.lag(), l.progress().Err)
			}
			time.Sleep(time.Millisecond)
		}
	}
	return time.Since(began)
}

// longestDelay writes single batches for some time, and returns the longest time until one was
// copied.
func (s *site) longestDelay(l *siteLog, during time.Duration) (longest time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(during); time.Now().Before(end); {
		l.write(1)
		longest = max(longest, s.awaitCopies(l))
		time.Sleep(7 * time.Millisecond)
	}
	return longest
}

// Position implements [copier.Target].
func (l *siteLog) Position() (at replica.MirrorPosition, err error) {
	l.site.locked(func() {
		err = l.targetErr
		end := int64(len(l.copied))
		at = replica.MirrorPosition{Stable: end, HighWatermark: end, End: end, UncommittedBytes: l.uncommitted, Config: &log.Config{}}
	})
	return at, err
}

// BatchAt implements [copier.Target].
func (l *siteLog) BatchAt(offset int64) (b record.Batch, _ error) {
	l.site.locked(func() { b = l.copied[offset] })
	return b, nil
}

// Append implements [copier.Target].
func (l *siteLog) Append(batches []byte) error {
	l.site.mu.Lock()
	defer l.site.mu.Unlock()
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil {
			return err
		}
		if b.BaseOffset() != int64(len(l.copied)) {
			l.site.t.Errorf("%v got offset %d, want %d", l.key, b.BaseOffset(), len(l.copied))
		}
		l.copied = append(l.copied, l.batches[b.BaseOffset()])
		batches = rest
	}
	return nil
}

// AbortOpen implements [copier.Target].
func (l *siteLog) AbortOpen(int64) error { return errors.New("the source has deleted nothing") }

// RaiseStart implements [copier.Target].
func (l *siteLog) RaiseStart(int64) error { return errors.New("the source has deleted nothing") }

// Locate implements [copier.Source].
func (s *site) Locate(ctx context.Context, keys []copier.Key) (found []copier.Location) {
	clock.Sleep(ctx, siteRoundTrip)
	s.locked(func() {
		for _, key := range keys {
			found = append(found, copier.Location{Server: s.logs[key].server})
		}
	})
	return found
}

// Open implements [copier.Source].
func (s *site) Open(ctx context.Context, server int32) (copier.Stream, error) {
	clock.Sleep(ctx, 3*siteRoundTrip)
	s.locked(func() { s.streams++ })
	return &siteStream{site: s, server: server}, nil
}

// siteStream acts like a fetch session: it reports only news, and serves its partitions in turn.
type siteStream struct {
	site   *site
	server int32
	order  []*sitePosition
}

type sitePosition struct {
	*siteLog
	offset, reportedEnd int64
	maxBytes            int
}

func (st *siteStream) RoundTrip() time.Duration { return siteRoundTrip }

func (st *siteStream) Close() { st.site.locked(func() { st.site.streams-- }) }

func (st *siteStream) Read(ctx context.Context, req copier.Request) (copier.Response, error) {
	s := st.site
	clock.Sleep(ctx, siteRoundTrip/2)
	s.locked(func() { st.apply(req) })
	waiting, stop := context.WithTimeout(ctx, req.Wait)
	defer stop()
	for waiting.Err() == nil {
		s.mu.Lock()
		changed := s.changed
		hasNews := slices.ContainsFunc(st.order, func(p *sitePosition) bool { return p.err != nil || p.offset < int64(len(p.batches)) })
		s.mu.Unlock()
		if hasNews {
			break
		}
		select {
		case <-changed:
		case <-waiting.Done():
		}
	}
	s.mu.Lock()
	resp, slow := st.answer(req)
	s.mu.Unlock()
	if slow > peer.DefaultTimeout {
		clock.Sleep(ctx, peer.DefaultTimeout)
		s.locked(func() { s.timeouts++ })
		return copier.Response{}, peer.ErrTimeout
	}
	// ListOffsets takes one round trip for the starts, and one for the ends.
	clock.Sleep(ctx, slow+siteRoundTrip/2+time.Duration(min(len(req.Look), 1))*2*siteRoundTrip)
	return resp, ctx.Err()
}

func (st *siteStream) apply(req copier.Request) {
	st.site.reads++
	st.site.positions += len(req.Set)
	st.order = slices.DeleteFunc(st.order, func(p *sitePosition) bool { return slices.Contains(req.Drop, p.key) })
	for _, set := range req.Set {
		i := slices.IndexFunc(st.order, func(p *sitePosition) bool { return p.key == set.Key })
		if i < 0 {
			i = len(st.order)
			st.order = append(st.order, &sitePosition{siteLog: st.site.logs[set.Key], reportedEnd: -1})
		}
		st.order[i].offset, st.order[i].maxBytes = set.Offset, req.PartitionBytes
	}
}

func (st *siteStream) answer(req copier.Request) (resp copier.Response, slow time.Duration) {
	resp = copier.Response{ChecksEpochs: true, Pause: st.site.pause}
	st.site.pause = 0
	var served, others []*sitePosition
	sent := 0
	for _, p := range st.order {
		part := p.offsets()
		if p.server != st.server {
			part.Err = request.Transient(errors.New("not the leader"))
		}
		for _, b := range p.batches[p.offset:] {
			isGivenUp := p.storeBytes > 0 && min(req.MaxBytes, p.maxBytes) > p.storeBytes
			if isGivenUp {
				slow = max(slow, req.Wait)
			}
			if part.Err != nil || isGivenUp || sent > 0 && (sent+len(b) > req.MaxBytes || len(part.Batches)+len(b) > p.maxBytes) {
				break
			}
			part.Batches = append(part.Batches, b...)
			sent += len(b)
			slow = max(slow, p.slow)
		}
		if part.Batches != nil || part.Err != nil || part.End != p.reportedEnd {
			resp.Parts = append(resp.Parts, part)
		}
		p.reportedEnd = part.End
		if part.Batches != nil {
			served = append(served, p)
		} else {
			others = append(others, p)
		}
	}
	st.order = append(others, served...)
	if rate := st.site.bytesPerSecond; rate > 0 {
		slow += time.Duration(sent*st.site.streams) * time.Second / time.Duration(rate)
	}
	for _, key := range req.Look {
		resp.Parts = append(resp.Parts, st.site.logs[key].offsets())
	}
	return resp, slow
}

func (l *siteLog) offsets() copier.Part {
	return copier.Part{Key: l.key, Stable: int64(len(l.batches)), End: int64(len(l.batches)), Err: l.err}
}
