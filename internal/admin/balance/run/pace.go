package run

import (
	"slices"
	"time"

	"gregor/internal/base/words"
)

// copyProgress is the progress of one partition's move in bytes, summed over all replicas being
// copied.
type copyProgress struct {
	total  int64 // total is the size to reach. It grows while producers write.
	copied int64
	// closest is the lowest number of bytes that this move has ever had left to copy. It is valid
	// only if the measured field is true.
	closest  int64
	measured bool
	advanced time.Time // advanced is when the move last made progress.
	// atHalfTime is the number of remaining bytes when half of the stall timeout had elapsed.
	atHalfTime int64
}

func (a *copyProgress) remaining() int64 { return max(a.total-a.copied, 0) }

// measure returns the total bytes that a move must copy, and the bytes copied so far.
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

// rateWindow is the period over which copy rates are averaged. It must exceed the 11 s window of a
// broker's throttle, within which the broker copies in bursts.
const rateWindow = 20 * time.Second

// rateMeter measures the copy rate of a run, and detects stalls.
type rateMeter struct {
	// copied is the total number of bytes copied to new replicas. written is the number of bytes
	// that producers have added meanwhile, which must be copied too.
	copied, written int64
	finished        int      // finished counts the completed moves.
	samples         []sample // samples covers the last rateWindow, plus one older sample.
	advanced        time.Time
	stage           stage // stage is how far the current stall has escalated.
	// writtenAtHalfTime is the producers' write rate to the moving partitions, used to suggest a
	// higher throttle to the operator. It is measured halfway through the stall timeout. After that
	// only one move keeps running, so the rate would be too low.
	writtenAtHalfTime int64
}

type sample struct {
	at              time.Time
	copied, written int64
	finished        int
}

// stage says how strongly to react to replica moves that make no progress. It rises the longer they
// are stalled.
type stage int

const (
	flowing stage = iota
	noticed       // Warn the operator, or raise the throttle.
	// Half of the stall timeout has passed: continue with one move, which gets all the bandwidth.
	halfTime
	hopeless // Cancel the stalled moves.
)

// advance ends the current stall, if any. It is called when a move starts, ends, or gets closer to
// completion than ever before.
func (p *rateMeter) advance(now time.Time) {
	p.advanced = now
	p.stage = flowing
}

// update records the current progress of a replica move. If retention or compaction has shrunk a
// log, the decrease is left out of the rates, so that they are never negative.
func (p *rateMeter) update(a *copyProgress, total, copied int64, now time.Time) {
	grown := copied > a.copied
	p.copied += max(copied-a.copied, 0)
	if a.measured {
		p.written += max(total-a.total, 0)
	}
	a.total = total
	a.copied = copied
	// A new replica can grow larger than the log that it copies, if that log was compacted
	// meanwhile. Its growth is then the only sign of progress.
	if !a.measured || a.remaining() < a.closest || copied > total && grown {
		a.closest = a.remaining()
		a.advanced = now
		p.advance(now)
	}
	a.measured = true
}

// finish records a completed move, and counts its remaining bytes as copied.
func (p *rateMeter) finish(a *copyProgress, now time.Time) {
	p.copied += a.remaining()
	p.finished++
	p.advance(now)
}

// record stores a sample of the totals after a poll, and drops samples that have left the window.
func (p *rateMeter) record(now time.Time) {
	p.samples = append(p.samples, sample{now, p.copied, p.written, p.finished})
	for len(p.samples) > 2 && now.Sub(p.samples[1].at) >= rateWindow {
		p.samples = p.samples[1:]
	}
}

// rates returns the recent copy rate and the producers' write rate, in bytes per second.
func (p *rateMeter) rates() (copied, written int64) {
	if len(p.samples) < 2 {
		return 0, 0
	}
	first := p.samples[0]
	last := p.samples[len(p.samples)-1]
	seconds := max(last.at.Sub(first.at).Seconds(), 1)
	return int64(float64(last.copied-first.copied) / seconds), int64(float64(last.written-first.written) / seconds)
}

// timeLeft estimates the time to copy the given bytes. It returns -1 if producers write at least as
// fast as the moves copy.
func (p *rateMeter) timeLeft(bytes int64) time.Duration {
	const longest = 10 * 365 * 24 * time.Hour
	copied, written := p.rates()
	if copied <= written {
		return -1
	}
	seconds := float64(bytes) / float64(copied-written)
	return time.Duration(min(seconds, longest.Seconds()) * float64(time.Second))
}

// timeForMoves estimates how long the given number of replica moves takes, from the rate at which
// moves have recently completed. It is meant for moves that have no data to copy. It returns -1 if
// no move has completed recently.
func (p *rateMeter) timeForMoves(moves int) time.Duration {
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

// escalate checks how long the given replica moves have been stalled. If it is time for a stronger
// reaction, such as a warning or a cancellation, it returns the new stage. Otherwise it returns the
// zero stage, which needs no reaction. Pass only moves that are able to copy data.
func (p *rateMeter) escalate(moves []*move, now time.Time, timeout time.Duration) stage {
	if len(moves) == 0 {
		p.advance(now)
		return flowing
	}
	due := map[stage]time.Duration{flowing: timeout / 8, noticed: timeout / 2, halfTime: timeout, hopeless: timeout}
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
			// This move has fewer bytes left than it had halfway through the stall timeout. It is
			// catching up, so restart the timeout instead of cancelling the moves.
			p.startOver(moves, now)
		}
	}
	return p.stage
}

// startOver restarts stall detection, measuring progress from the moves' current positions.
func (p *rateMeter) startOver(moves []*move, now time.Time) {
	for _, m := range moves {
		m.closest = m.remaining()
		m.advanced = now
	}
	p.advance(now)
}

// isLimitedBy reports whether the replication throttle could be the reason why the new replicas do
// not catch up. A leader counts its traffic to in-sync followers against the throttle. So ordinary
// replication alone can leave no bandwidth for the new replicas.
func (p *rateMeter) isLimitedBy(throttle int64) bool {
	const followers = 3
	copied, written := p.rates()
	return throttle > 0 && written > 0 && copied+followers*written >= throttle/2
}

// sufficientThrottle returns a rate at which the new replicas are likely to catch up with the
// producers.
func (p *rateMeter) sufficientThrottle(throttle int64) int64 {
	_, written := p.rates()
	return max(2*throttle, 4*written, 4*p.writtenAtHalfTime)
}

// perSecond formats a rate.
func perSecond(bytes int64) string { return words.Size(bytes) + "/s" }
