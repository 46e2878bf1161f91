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
	// maxRefusals is how often a letter is refused before its record is given up. The tries leave time for a change of the metadata
	// that is on its way.
	maxRefusals = 5
	// aclPatience is how long a partition waits for a missing ACL. That is an operator's slip, which can be mended.
	aclPatience = 20 * time.Second
	// archiveInterval is how often a long delivery archives the records that have their letters. Archiving walks the window, so it
	// must not follow each batch: a small max.message.bytes makes as many batches as letters.
	archiveInterval = time.Second
	// rangesPerLine is how many ranges of offsets one log line names.
	rangesPerLine = 200
)

// delivery takes records to the dead-letter queue. It belongs to one goroutine.
type delivery struct {
	p          *partition
	dead       []flight.Dead // not archived yet; in the order of their offsets
	next       int64         // the records of dead before this offset have a letter, or are given up
	tooLarge   []flight.Dead // given up, and not logged yet
	lostSome   bool          // records were given up
	archivedAt time.Time
	rest       time.Duration // see deadReader.rest
}

// sendDeadLetters writes a letter for each record, and then archives the records. A letter may be written twice.
//
// While the queue is unavailable the records stay in the window, so the group waits and loses no letter. If the queue is up and does
// not take them, waiting would stop the partition for ever. Then the records are given up, and the log names them.
func (p *partition) sendDeadLetters(dead []flight.Dead) {
	d := &delivery{p: p, dead: dead, next: dead[0].First, archivedAt: time.Now()}
	d.run()
	p.clearBlocked()
	if len(d.dead) == 0 && !d.lostSome {
		p.m.lostLetters.Clear(health.DeadLettersLost, p.subject())
	}
	if d.rest >= time.Millisecond {
		clock.Sleep(p.ctx, d.rest)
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

// waitsForACL notes a refusal for a missing ACL, and reports whether to try again. The time counts from the first refusal since the
// partition has written a letter: if each letter had a time of its own, the partition would hardly move.
func (p *partition) waitsForACL(refusal error) bool {
	if p.deniedSince.IsZero() {
		p.deniedSince = time.Now()
		if p.mayLog("dead letters wait") {
			p.logger().Warn("cannot write to the dead-letter queue; waiting for an ACL. If none comes in time, records are given up without a letter",
				"queue", p.settings().DeadLetterTopic, "wait", aclPatience.String(), "error", refusal.Error())
		}
	}
	return time.Since(p.deniedSince) < aclPatience
}

// try writes letters until all are written or something fails. Each try takes the settings as they are by then, and keeps no record
// in memory for the next.
func (d *delivery) try() error {
	q, err := d.p.queue()
	if err != nil {
		return err
	}
	w := newLetterWriter(d, q)
	r := newDeadReader(d.p, d.dead, w.add)
	err = r.readAll()
	d.rest = r.rest()
	if err != nil {
		return err
	}
	if err := w.flush(); err != nil {
		return err
	}
	d.next = d.end()
	return nil
}

// end returns an offset after all records that are left.
func (d *delivery) end() int64 {
	if len(d.dead) == 0 {
		return d.next
	}
	return d.dead[len(d.dead)-1].Last + 1
}

// finish notes that the records up to an offset need nothing more.
func (d *delivery) finish(offset int64) {
	d.next = offset + 1
	if time.Since(d.archivedAt) >= archiveInterval {
		d.archive()
	}
}

// giveUpTooLarge finishes a record without a letter.
func (d *delivery) giveUpTooLarge(offset int64) {
	last := len(d.tooLarge) - 1
	if last >= 0 && d.tooLarge[last].Last == offset-1 {
		d.tooLarge[last].Last = offset
	} else {
		d.tooLarge = append(d.tooLarge, flight.Dead{Range: flight.Range{First: offset, Last: offset}})
	}
	d.finish(offset)
}

// archive ends the records before next.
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

// offsetsOf returns a text such as "3,5-9".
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

// mayLog limits the lines that consumers can cause. Each share partition has a limit of its own, so none hides the lines of another.
func (p *partition) mayLog(class string) bool {
	source := logging.Source{Principal: fmt.Sprintf("group %s, partition %s-%d", p.key.Group, p.replica.Topic(), p.key.Partition)}
	return p.m.logLimit.Spend(source, class, 1)
}
