package share

import (
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/logging"
	"gregor/internal/coordinator/share/flight"
)

// archiveInterval is how often records are marked as Archived while they are being written to the
// dead-letter queue. Doing it after every batch would be too costly, because it scans all in-flight
// records.
const archiveInterval = time.Second

// delivery is the state of one call of sendDeadLetters. It is used by one goroutine.
type delivery struct {
	p          *partition
	dead       []flight.Dead // the records that are not archived yet, sorted by offset
	next       int64         // records before this offset need no more letters
	archivedAt time.Time
	// cooldown is the pause before the next write to the dead-letter queue; see
	// deadReader.cooldown.
	cooldown time.Duration
}

// sendDeadLetters writes a message, called a letter, to the dead-letter queue for each of the given
// records, and then archives the records. In that order a failover can duplicate a letter, but
// cannot lose it.
//
// While the letters cannot be written, for whatever reason, the records stay in flight. So the
// group waits, and no letter is lost. Only the removal of the group's queue ends that wait without
// them.
func (p *partition) sendDeadLetters(dead []flight.Dead) {
	d := &delivery{p: p, dead: dead, next: dead[0].First, archivedAt: time.Now()}
	d.run()
	p.clearBlocked()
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
	for {
		before := d.next
		err := d.try()
		d.archive()
		if len(d.dead) == 0 || d.p.ctx.Err() != nil {
			return
		}
		if d.next > before {
			pause = firstPause
		}
		pause = backoff.Doubled(pause, 10*time.Second, 1)
		if errors.Is(err, errNoQueue) {
			d.p.logger().Info("records are archived without dead letters, because the group no longer has a queue",
				"first_offset", d.dead[0].First, "last_offset", d.end()-1)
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

// archive marks the records before offset d.next as Archived.
func (d *delivery) archive() {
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

// mayLog rate-limits a class of log lines that consumers can trigger. Each share partition has its
// own limit, so a noisy partition cannot suppress the lines of other partitions.
func (p *partition) mayLog(class string) bool {
	source := logging.Source{Principal: fmt.Sprintf("group %s, partition %s-%d", p.key.Group, p.replica.Topic(), p.key.Partition)}
	return p.m.logLimit.Spend(source, class, 1)
}
