package share

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/coordinator/share/flight"
)

const (
	// maxRefusals is how often the dead-letter topic may refuse a write before the records are
	// archived without being written there. Retrying helps if the refusal came from stale metadata.
	maxRefusals = 5
	// aclTimeout is how long a partition retries dead letters that are denied by ACLs, so that an
	// operator can add the missing ACL.
	aclTimeout = 20 * time.Second
	// archiveInterval is how often records are marked as Archived while they are being written to
	// the dead-letter queue. Doing it after every batch would be too costly, because it scans all
	// in-flight records.
	archiveInterval = time.Second
	// rangesPerLine is how many ranges of offsets one log line names.
	rangesPerLine = 200
)

// delivery is the state of one call of sendDeadLetters. It is used by one goroutine.
type delivery struct {
	p          *partition
	dead       []flight.Dead // the records that are not archived yet, sorted by offset
	next       int64         // records before this offset are in the dead-letter queue, or were skipped
	tooLarge   []flight.Dead // records skipped as too large for the queue, and not logged yet
	lostSome   bool          // at least one record was skipped, and never reached the queue
	archivedAt time.Time
	// cooldown is the pause before the next write to the dead-letter queue; see
	// deadReader.cooldown.
	cooldown time.Duration
}

// sendDeadLetters writes a message, called a letter, to the dead-letter queue for each of the given
// records, and then archives the records. In that order a failover can duplicate a letter, but
// cannot lose it.
//
// While the queue is unavailable, the records stay in flight, so the group waits and no letter is
// lost. If the queue is available but refuses the letters, waiting would stop the partition
// forever. In that case the records are given up: they are archived without a letter, and their
// offsets are logged.
func (p *partition) sendDeadLetters(dead []flight.Dead) {
	d := &delivery{p: p, dead: dead, next: dead[0].First, archivedAt: time.Now()}
	d.run()
	p.clearBlocked()
	if len(d.dead) == 0 && !d.lostSome {
		p.m.lostLetters.Clear(health.DeadLettersLost, p.subject())
	}
	if d.cooldown >= time.Millisecond {
		clock.Sleep(p.ctx, d.cooldown)
	}
	p.change(func(*flight.Window) bool {
		p.archiving = false
		return true
	})
}

func (d *delivery) run() {
	pause := firstPause
	refusals := 0
	for {
		before := d.next
		err := d.try()
		d.archive()
		if len(d.dead) == 0 || d.p.ctx.Err() != nil {
			return
		}
		if d.next > before {
			pause = firstPause
			refusals = 0
		}
		pause = backoff.Doubled(pause, 10*time.Second, 1)
		givesUp := errors.Is(err, errNoQueue)
		switch {
		case lacksACL(err):
			pause = min(pause, time.Second)
			givesUp = !d.p.waitsForACL(err)
		case errors.Is(err, errRefused):
			refusals++
			givesUp = refusals == maxRefusals
		}
		if givesUp {
			d.logGivenUp(d.dead, err)
			d.next = d.end()
			d.archive()
			return
		}
		d.p.noteBlocked(fmt.Sprint("cannot write to the dead-letter queue: ", err))
		if pause > time.Second && d.p.mayLog("dead letters wait") {
			d.p.logger().Warn("cannot write to the dead-letter queue; trying again. The partition stops when its window is full. "+
				"To go on without dead letters, delete errors.deadletterqueue.topic.name of the group",
				"queue", d.p.settings().DeadLetterTopic, "error", err.Error())
		}
		clock.Sleep(d.p.ctx, pause)
	}
}

// waitsForACL reports whether to retry a write to the dead-letter topic that the ACLs have denied.
// Retries continue for aclTimeout, so that an operator can add the ACL.
//
// Only a successful write resets the timeout. If each record got its own, the share partition would
// hardly make progress.
func (p *partition) waitsForACL(refusal error) bool {
	if p.deniedSince.IsZero() {
		p.deniedSince = time.Now()
		if p.mayLog("dead letters wait") {
			p.logger().Warn(
				"cannot write to the dead-letter queue; waiting for an ACL. If none comes in time, records are given up without a letter",
				"queue", p.settings().DeadLetterTopic, "wait", aclTimeout.String(), "error", refusal.Error())
		}
	}
	return time.Since(p.deniedSince) < aclTimeout
}

// try writes the remaining dead letters until all are written or an error occurs. Each call reads
// the current settings, and reads the records from the log again.
func (d *delivery) try() error {
	q, err := d.p.queue()
	if err != nil {
		return err
	}
	w := newLetterWriter(d, q)
	r := newDeadReader(d.p, d.dead, w.add)
	err = r.readAll()
	d.cooldown = r.cooldown()
	if err != nil {
		return err
	}
	if err := w.flush(); err != nil {
		return err
	}
	d.next = d.end()
	return nil
}

// end returns an offset that is greater than the offsets of all records in d.dead.
func (d *delivery) end() int64 {
	if len(d.dead) == 0 {
		return d.next
	}
	return d.dead[len(d.dead)-1].Last + 1
}

// finish marks the records up to and including offset as ready to be archived.
func (d *delivery) finish(offset int64) {
	d.next = offset + 1
	if time.Since(d.archivedAt) >= archiveInterval {
		d.archive()
	}
}

// giveUpTooLarge skips a record whose dead letter exceeds the queue's size limit. The record is
// later logged and archived.
func (d *delivery) giveUpTooLarge(offset int64) {
	last := len(d.tooLarge) - 1
	if last >= 0 && d.tooLarge[last].Last == offset-1 {
		d.tooLarge[last].Last = offset
	} else {
		d.tooLarge = append(d.tooLarge, flight.Dead{Range: flight.Range{First: offset, Last: offset}})
	}
	d.finish(offset)
}

// archive marks the records before offset d.next as Archived. Each has been written to the
// dead-letter queue, or skipped.
func (d *delivery) archive() {
	d.logGivenUp(d.tooLarge, errLetterTooLarge)
	d.tooLarge = nil
	var finished []flight.Range
	for len(d.dead) > 0 && d.dead[0].First < d.next {
		r := d.dead[0].Range
		if r.Last < d.next {
			d.dead = d.dead[1:]
		} else {
			r.Last = d.next - 1
			d.dead[0].First = d.next
		}
		finished = append(finished, r)
	}
	d.archivedAt = time.Now()
	if len(finished) == 0 {
		return
	}
	d.p.change(func(w *flight.Window) bool {
		w.Archive(finished)
		return true
	})
}

func (d *delivery) logGivenUp(dead []flight.Dead, why error) {
	if len(dead) > 0 {
		d.lostSome = true
		d.p.m.lostLetters.Note(health.DeadLettersLost, d.p.subject(), why.Error())
	}
	for part := range slices.Chunk(dead, rangesPerLine) {
		if !d.p.mayLog("records without a dead letter") {
			continue
		}
		d.p.logger().Error("records are given up without a dead letter", "queue", d.p.settings().DeadLetterTopic,
			"first_offset", part[0].First, "last_offset", part[len(part)-1].Last, "offsets", offsetsOf(part), "error", why.Error())
	}
}

// offsetsOf formats the offset ranges for a log line, such as "3,5-9".
func offsetsOf(dead []flight.Dead) string {
	words := make([]string, len(dead))
	for i, d := range dead {
		words[i] = fmt.Sprint(d.First)
		if d.Last > d.First {
			words[i] += fmt.Sprint("-", d.Last)
		}
	}
	return strings.Join(words, ",")
}

// mayLog rate-limits a class of log lines that consumers can trigger. Each share partition has its
// own limit, so a noisy partition cannot suppress the lines of other partitions.
func (p *partition) mayLog(class string) bool {
	source := logging.Source{Principal: fmt.Sprintf("group %s, partition %s-%d", p.key.Group, p.replica.Topic(), p.key.Partition)}
	return p.m.logLimit.Spend(source, class, 1)
}
