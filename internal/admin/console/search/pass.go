package search

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gregor/internal/admin/records/scan"
)

// readPass begins or continues the pass that is due. While it runs, no other goroutine changes
// s.page, s.problems or s.due. So the functions in this file lock s.mu only to write.
func (s *Search) readPass(ctx context.Context) (err error) {
	// Decoders and filters work on users' input. A bug in them must not end the broker, and
	// net/http recovers only the goroutines of requests.
	defer func() {
		if failure := recover(); failure != nil {
			err = fmt.Errorf("the search has met a bug in gregor, please report it: %v", failure)
		}
	}()
	m, err := s.query.matcher()
	if err != nil {
		return err
	}
	r, err := s.source.open(ctx, scan.Options{
		Keep: s.query.Includes, Patience: pagePatience, Skip: s.noteSkipped, Progress: func(offsets int64) { s.passed.Add(offsets) },
	})
	if err != nil {
		return err
	}
	defer r.decoder.Close()
	if !s.page.inPass {
		if err := s.beginPass(ctx, r); err != nil {
			return err
		}
	}
	rest, err := r.read(ctx, s.page.unread, s.query.Backward, func(d *Decoded) error {
		s.noteNotDecoded(m, d, r.decoder.GaveUp())
		return s.visit(m, d)
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.page.unread = rest
	if err == nil {
		s.page.endPass()
	}
	return err
}

func (s *Search) beginPass(ctx context.Context, r *reader) error {
	ranges, err := s.query.ranges(ctx, r.topic, s.due)
	if err != nil {
		return err
	}
	// A transaction ends with a marker, which makes its partition due. The ranges are fixed first,
	// so a marker that comes too late for this look at the matches causes another pass.
	for _, place := range s.page.undecided() {
		if _, err := r.read(ctx, []scan.Range{place}, false, s.revisit); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.page.beginPass(ranges)
	s.passed.Store(0)
	return nil
}

func (s *Search) matchOf(d *Decoded) Match {
	return Match{s.row(d), d.Partition, d.Offset, d.Undecided}
}

func (s *Search) visit(m matcher, d *Decoded) error {
	isMatch, err := m.matches(d)
	if err != nil {
		return err
	}
	s.noteGuesses(m.guesses(d, isMatch))
	if !isMatch {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.page.add(s.matchOf(d)) {
		return scan.ErrStop
	}
	return nil
}

func (s *Search) revisit(d *Decoded) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.page.replace(s.matchOf(d))
	return nil
}

func (s *Search) noteSkipped(err error) {
	const maxSkipped = 3
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.problems.Skipped) < maxSkipped && !slices.Contains(s.problems.Skipped, err.Error()) {
		s.problems.Skipped = append(s.problems.Skipped, err.Error())
	}
}

func (s *Search) noteGuesses(seen Guesses) {
	if seen == (Guesses{}) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all := &s.problems.Guesses
	all.UncertainType = all.UncertainType || seen.UncertainType
	all.MayHaveSchema = all.MayHaveSchema || seen.MayHaveSchema
	all.NumberType = all.NumberType || seen.NumberType
}

func (s *Search) noteNotDecoded(m matcher, d *Decoded, isRegistryDown bool) {
	missing := m.missingSchema(d)
	if d.err() == nil && missing == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.problems.RegistryDown = s.problems.RegistryDown || isRegistryDown
	// A missing schema hides matches, so it takes the place of an earlier record with bad data.
	if s.problems.NotDecoded == "" || missing != nil && !s.problems.LacksSchema {
		s.problems.NotDecoded = fmt.Sprintf("At offset %d of partition %d: %v", d.Offset, d.Partition, cmp.Or(missing, d.err()))
		s.problems.LacksSchema = missing != nil
	}
}
