package write

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// This file finds a batch that is stored twice because a request has arrived late.
//
// A request that was not answered can reach the broker even after its repetition. The broker
// refuses the second copy, unless old records have made it forget the producer meanwhile. No client
// can prevent that. So after such a repetition, the writer watches the partition for a while: it
// reads the gaps between its own batches, and the end of the log. If nobody else writes, there is
// nothing to read.
//
// A user without Read cannot look into a gap, so a gap with room for a copy is a failure. That also
// covers a batch that such a user had to repeat without a look at the log.
//
// A late request is very rare. A search that fails otherwise is therefore a warning, and ends the
// watch.

const (
	// watchTime is longer than the four minutes for which TCP reckons with a stray segment.
	watchTime = 5 * time.Minute
	// maxSearchTime limits how long a search for late copies holds up the writing.
	maxSearchTime = 30 * time.Second
)

// watch is what a writer remembers of the batches of a partition that may still arrive again.
type watch struct {
	offsets       map[int32]int64 // offsets has the known offset of each batch, by sequence number.
	fewestRecords int64           // A gap with fewer offsets has no room for any of the batches.
	searched      int64           // The log has no second copy below the offset searched.
	until         time.Time
	isBlind       bool // One of the batches was repeated without a look at the log.
}

// updateWatch must be called for each written batch, before the partition's end moves.
func (d *delivery) updateWatch() {
	if d.isRepeated && (d.isUnanswered || d.isBlind) {
		from := d.offset // The broker recognizes a batch of the present until an old one follows.
		if d.isOld {
			from = d.end
		}
		if d.watch == nil {
			d.watch = &watch{offsets: map[int32]int64{}, fewestRecords: d.records(), searched: from}
		}
		d.watch.offsets[d.batch.BaseSequence()] = d.offset
		d.watch.fewestRecords = min(d.watch.fewestRecords, d.records())
		d.watch.searched = min(d.watch.searched, from) // Earlier searches have not looked for this batch.
		d.watch.until = time.Now().Add(watchTime)
		d.watch.isBlind = d.watch.isBlind || d.isBlind
	}
	if w := d.watch; w != nil && d.offset-w.searched < w.fewestRecords {
		w.searched = max(w.searched, d.offset+d.records())
	}
}

func (p *partition) needsSearch() bool { return p.watch != nil && p.hasOld }

func (w *Writer) hasUnsearchedGap() bool {
	for _, p := range w.partitions {
		if p.needsSearch() && p.watch.searched < p.end {
			return true
		}
	}
	return false
}

// findDoubles returns an error if the log has a batch twice, or may have and the user cannot read
// it. The error names all places, because one request has batches for many partitions.
func (w *Writer) findDoubles(ctx context.Context) error {
	all := slices.Collect(maps.Values(w.partitions))
	var watched scan.Selection
	for _, p := range lists.Filter(all, (*partition).needsSearch) {
		watched.Partitions = append(watched.Partitions, p.number)
	}
	slices.Sort(watched.Partitions)
	var found findings
	var err error
	if len(watched.Partitions) > 0 {
		found, err = w.searchForDoubles(ctx, watched)
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) && len(found.gaps) > 0 {
		return unreadableGaps(found.gaps, w.topic)
	}
	if err != nil {
		if gaps := w.blindGaps(watched.Partitions); len(gaps) > 0 {
			return unreadableGaps(gaps, w.topic)
		}
		w.options.Warn(fmt.Sprintf("A request for %s got no answer, and was sent again. In rare cases a broker stores both. "+
			"The command cannot check that: %v", words.SomeNamed("partition", watched.Partitions, 5), scan.Denied(err, "Read", w.topic)))
	}
	for _, p := range all {
		if p.watch != nil && (err != nil && p.needsSearch() || time.Now().After(p.watch.until)) {
			p.watch = nil
		}
	}
	if len(found.doubles) > 0 {
		return fmt.Errorf("the broker has stored %s", strings.Join(found.doubles, "; "))
	}
	return nil
}

// blindGaps returns the gaps that the writer knows without a search, in the partitions where it has
// repeated a batch without a look at the log. A copy is likely there, so a warning is not enough.
func (w *Writer) blindGaps(watched []int32) (gaps []scan.Range) {
	for _, number := range watched {
		p := w.partitions[number]
		if p.watch.isBlind && p.watch.searched < p.end {
			gaps = append(gaps, scan.Range{Partition: number, From: p.watch.searched, To: p.end})
		}
	}
	return gaps
}

func unreadableGaps(gaps []scan.Range, topic string) error {
	var places []string
	for _, gap := range gaps {
		places = append(places, fmt.Sprintf("the offsets %d to %d of partition %d", gap.From, gap.To-1, gap.Partition))
	}
	return fmt.Errorf("the broker may have stored a second copy of a repeated batch within %s. "+
		"To check that, the user needs the permission Read on topic %s", strings.Join(places, ", "), topic)
}

// findings is what a search has found, also if it has failed later.
type findings struct {
	gaps    []scan.Range
	doubles []string // doubles describes each batch that is stored twice.
}

func (w *Writer) searchForDoubles(ctx context.Context, watched scan.Selection) (findings, error) {
	limited, cancel := context.WithTimeout(ctx, maxSearchTime)
	defer cancel()
	var found findings
	read := func(topic *scan.Topic) error {
		ranges, err := topic.Ranges(limited, watched)
		if err != nil {
			return err
		}
		found.gaps = w.gapsIn(ranges)
		return topic.Batches(limited, found.gaps, func(r scan.Range, b record.Batch) error {
			double, isDouble := w.describeDouble(r.Partition, b)
			if isDouble && !slices.Contains(found.doubles, double) { // A search may be repeated.
				found.doubles = append(found.doubles, double)
			}
			return nil
		})
	}
	err := request.Retry(limited, maxSearchTime, func() error {
		err := w.search(limited, read)
		if err == nil || errors.Is(err, kerr.TopicAuthorizationFailed) {
			return err
		}
		return request.Transient(err) // A broker that starts may not even know the topic.
	})
	switch {
	case err == nil:
		for _, gap := range found.gaps {
			w.partitions[gap.Partition].watch.searched = gap.To
		}
	case ctx.Err() != nil:
		err = errors.New("the command was interrupted")
	case limited.Err() != nil:
		err = fmt.Errorf("the log could not be read within %v", maxSearchTime)
	}
	return found, err
}

// gapsIn returns the parts of the logs that are not yet searched, and have room for a copy.
func (w *Writer) gapsIn(logs []scan.Range) (gaps []scan.Range) {
	for _, log := range logs {
		p := w.partitions[log.Partition]
		// The high watermark of a new leader may still be below an acknowledged batch.
		gap := scan.Range{Partition: log.Partition, From: max(log.From, p.watch.searched), To: max(log.To, p.end)}
		if gap.Len() >= p.watch.fewestRecords {
			gaps = append(gaps, gap)
		} else {
			p.watch.searched = max(p.watch.searched, gap.To)
		}
	}
	return gaps
}

// describeDouble returns false unless b is the second copy of a watched batch.
func (w *Writer) describeDouble(partition int32, b record.Batch) (string, bool) {
	known, isWatched := w.partitions[partition].watch.offsets[b.BaseSequence()]
	if b.ProducerID() != w.producer.ID || !isWatched || b.BaseOffset() == known {
		return "", false
	}
	return fmt.Sprintf("%s twice, from the offsets %d and %d of partition %d",
		words.Count(b.NumRecords(), "record"), min(known, b.BaseOffset()), max(known, b.BaseOffset()), partition), true
}
