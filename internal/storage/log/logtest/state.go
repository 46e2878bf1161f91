package logtest

import (
	"fmt"
	"maps"

	"gregor/internal/protocol/record"
)

// FileState captures the results of every kind of read from a log, so that tests can compare two
// logs.
type FileState struct {
	Start, End, Stable int64
	Records            map[int64]string // batches by offset
	committed          string
	Aborted            string
	Producers          string
	epochs             string
	times              string
}

// StateOf raises a log's high watermark to its end, and reads its FileState.
func StateOf[S any, P slicePointer[S]](l Reader[S]) (s FileState, err error) {
	l.SetHighWatermark(l.EndOffset())
	s = FileState{Start: l.StartOffset(), End: l.EndOffset(), Stable: l.LastStableOffset(), Records: map[int64]string{}}
	for offset := s.Start; offset < s.End; {
		slice, err := l.Read(offset, s.End, 400, true)
		if err != nil {
			return s, err
		}
		b, err := P(&slice).Bytes()
		P(&slice).Close()
		for len(b) > 0 && err == nil {
			var batch record.Batch
			if batch, b, err = record.Next(b); err == nil {
				s.Records[batch.BaseOffset()], offset = string(batch), batch.NextOffset()
			}
		}
		if err != nil {
			return s, err
		}
	}
	for _, maxBytes := range []int{1, 400, 1 << 20} {
		seen, err := ReadKeyed[S, P](l, true, maxBytes)
		if err != nil {
			return s, err
		}
		for _, r := range seen {
			s.committed += fmt.Sprint(r.Offset, " ", r.Value[:min(12, len(r.Value))], "; ")
		}
	}
	all, err := l.LocalAborted(s.Start, s.End)
	if err != nil {
		return s, err
	}
	s.Aborted = fmt.Sprint(all)
	s.Producers = fmt.Sprint(l.Producers())
	for e := range int32(7) {
		epoch, end := l.EndOffsetForEpoch(e)
		s.epochs += fmt.Sprint(e, ": ", epoch, " ", end, "; ")
	}
	for ts := int64(EpochMs); ts < EpochMs+60_000; ts += 500 {
		offset, found, epoch, err := l.OffsetForTimestamp(ts)
		if err != nil {
			return s, err
		}
		s.times += fmt.Sprint(ts-EpochMs, ": ", offset, " ", found, " ", epoch, "; ")
	}
	return s, nil
}

// Differs describes the first difference between two states, or returns "".
func (s FileState) Differs(o FileState) string {
	switch {
	case s.Start != o.Start || s.End != o.End || s.Stable != o.Stable:
		return fmt.Sprintf("offsets %d %d %d, before %d %d %d", o.Start, o.End, o.Stable, s.Start, s.End, s.Stable)
	case !maps.Equal(s.Records, o.Records):
		return fmt.Sprintf("%d batches, before %d", len(o.Records), len(s.Records))
	case s.committed != o.committed:
		return "committed " + o.committed + "\nbefore " + s.committed
	case s.Aborted != o.Aborted:
		return "aborted transactions\n" + o.Aborted + "\nbefore\n" + s.Aborted
	case s.Producers != o.Producers:
		return "producers " + o.Producers + "\nbefore " + s.Producers
	case s.epochs != o.epochs:
		return "epochs " + o.epochs + "\nbefore " + s.epochs
	case s.times != o.times:
		return "timestamps " + o.times + "\nbefore " + s.times
	}
	return ""
}
