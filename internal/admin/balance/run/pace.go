package run

import (
	"slices"
	"time"

	"gregor/internal/base/words"
)

// amount is how far a move has come, in bytes, for all its copies together.
type amount struct {
	total  int64 // what the copies must reach; it grows while producers write
	copied int64
	// closest is the least that has remained so far. It counts only once the move is measured.
	closest  int64
	measured bool
	advanced time.Time // when closest was reached
	// atHalfTime is what remained when half of the patience with a stall had passed.
	atHalfTime int64
}

func (a *amount) remaining() int64 { return max(a.total-a.copied, 0) }

// measure returns the size that the copies of a move must reach, and the size that they have.
func (m *move) measure(f *facts) (total, copied int64) {
	state := f.partitions[m.TopicPartition]
	original := f.size(state.leader, m.TopicPartition)
	for _, broker := range m.adding() {
		total += original
		if slices.Contains(state.isr, broker) {
			copied += original
		} else {
			copied += f.size(broker, m.TopicPartition)
		}
	}
	for _, broker := range m.betweenDirs {
		own := f.size(broker, m.TopicPartition)
		total += own
		if f.hasFuture(broker, m.TopicPartition) {
			copied += f.disks[broker].futures[m.TopicPartition].bytes
		} else {
			copied += own
		}
	}
	return total, copied
}

// rateWindow is longer than the 11 s over which a broker averages a throttled rate, and within which it copies in bursts.
const rateWindow = 20 * time.Second

// pace follows how fast the moves of a run go, and finds when they come no nearer to their end.
type pace struct {
	copied, written int64    // all bytes so far: to the copies, and by producers to what they must reach
	finished        int      // moves so far
	samples         []sample // of the last rateWindow, and one before
	advanced        time.Time
	stage           stage // what was done about the present stall
	// writtenAtHalfTime is the producers' rate before the run went on with one move. The next run will have several again.
	writtenAtHalfTime int64
}

type sample struct {
	at              time.Time
	copied, written int64
	finished        int
}

// stage is what a stall calls for.
type stage int

const (
	flowing  stage = iota
	noticed        // say so, or raise the throttle
	halfTime       // let one move have the whole throttle
	hopeless       // give up
)

// advance notes that a move has begun, ended or come nearer to its end than ever.
func (p *pace) advance(now time.Time) {
	p.advanced = now
	p.stage = flowing
}

// update takes a new measurement of a move. A log also shrinks, by retention or compaction; that is no negative rate.
func (p *pace) update(a *amount, total, copied int64, now time.Time) {
	grown := copied > a.copied
	p.copied += max(copied-a.copied, 0)
	if a.measured {
		p.written += max(total-a.total, 0)
	}
	a.total = total
	a.copied = copied
	// A copy can outgrow an original that was compacted meanwhile. Then its growth is the only sign.
	if !a.measured || a.remaining() < a.closest || copied > total && grown {
		a.closest = a.remaining()
		a.advanced = now
		p.advance(now)
	}
	a.measured = true
}

// finish counts the rest of a move that is complete.
func (p *pace) finish(a *amount, now time.Time) {
	p.copied += a.remaining()
	p.finished++
	p.advance(now)
}

// record ends a round of updates.
func (p *pace) record(now time.Time) {
	p.samples = append(p.samples, sample{now, p.copied, p.written, p.finished})
	for len(p.samples) > 2 && now.Sub(p.samples[1].at) >= rateWindow {
		p.samples = p.samples[1:]
	}
}

// rates returns the recent bytes per second.
func (p *pace) rates() (copied, written int64) {
	if len(p.samples) < 2 {
		return 0, 0
	}
	first := p.samples[0]
	last := p.samples[len(p.samples)-1]
	seconds := max(last.at.Sub(first.at).Seconds(), 1)
	return int64(float64(last.copied-first.copied) / seconds), int64(float64(last.written-first.written) / seconds)
}

// timeLeft returns how long so many bytes will take, or -1 if the copies do not gain on the producers.
func (p *pace) timeLeft(bytes int64) time.Duration {
	const longest = 10 * 365 * 24 * time.Hour
	copied, written := p.rates()
	if copied <= written {
		return -1
	}
	seconds := float64(bytes) / float64(copied-written)
	return time.Duration(min(seconds, longest.Seconds()) * float64(time.Second))
}

// timeForMoves returns how long so many moves will take that have nothing to copy, or -1 if none has ended lately.
func (p *pace) timeForMoves(moves int) time.Duration {
	if len(p.samples) == 0 {
		return -1
	}
	first := p.samples[0]
	last := p.samples[len(p.samples)-1]
	if last.finished == first.finished {
		return -1
	}
	return last.at.Sub(first.at) / time.Duration(last.finished-first.finished) * time.Duration(moves)
}

// escalate returns the next stage of a stall when it is due, and otherwise flowing. moves are those that only copy.
func (p *pace) escalate(moves []*move, now time.Time, patience time.Duration) stage {
	if len(moves) == 0 {
		p.advance(now)
		return flowing
	}
	due := map[stage]time.Duration{flowing: patience / 8, noticed: patience / 2, halfTime: patience, hopeless: patience}
	if now.Sub(p.advanced) < due[p.stage] {
		return flowing
	}
	p.stage = min(p.stage+1, hopeless)
	if p.stage == halfTime {
		_, written := p.rates()
		p.writtenAtHalfTime = max(p.writtenAtHalfTime, written)
	}
	for _, m := range moves {
		if p.stage == halfTime {
			m.atHalfTime = m.remaining()
		}
		if p.stage == hopeless && m.remaining() < m.atHalfTime {
			// It fell far behind, but it gains now.
			p.startOver(moves, now)
		}
	}
	return p.stage
}

// startOver forgets how near the moves have once been to their end.
func (p *pace) startOver(moves []*move, now time.Time) {
	for _, m := range moves {
		m.closest = m.remaining()
		m.advanced = now
	}
	p.advance(now)
}

// isLimitedBy reports whether a throttle can be why the copies do not gain on the producers. A leader counts what it sends to the
// followers that are in sync too, so it may use the whole throttle for those.
func (p *pace) isLimitedBy(throttle int64) bool {
	const followers = 3
	copied, written := p.rates()
	return throttle > 0 && written > 0 && copied+followers*written >= throttle/2
}

// sufficientThrottle returns a throttle that is likely to let the copies gain.
func (p *pace) sufficientThrottle(throttle int64) int64 {
	_, written := p.rates()
	return max(2*throttle, 4*written, 4*p.writtenAtHalfTime)
}

// perSecond formats a rate.
func perSecond(bytes int64) string { return words.Size(bytes) + "/s" }
