package auto

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/backup/create"
	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

var errReplaced = errors.New("another broker coordinates the backups now")

// tick is the pause between two looks at the schedule.
func (s *Service) tick() time.Duration { return min(s.o.Interval/10, 10*time.Second) }

func (s *Service) keepSchedule() {
	retries := backoff.Backoff{First: s.tick(), Max: min(s.o.Interval/4, 15*time.Minute)}
	for {
		err := s.backUpIfDue()
		if s.ctx.Err() != nil {
			return
		}
		if errors.Is(err, errReplaced) {
			err = nil
		}
		s.noteAttempt(err)
		if err == nil {
			retries.Reset()
		}
		if !clock.Sleep(s.ctx, retries.Next()) {
			return
		}
	}
}

func (s *Service) backUpIfDue() error {
	isNeeded := s.isNeeded(s.o.Image())
	s.update(func(st *status) { st.noteNeed(isNeeded, time.Now()) })
	if !isNeeded || !s.snapshot().isDue(s.o.Interval, time.Now()) {
		return nil
	}
	// Another broker or a user may have made a backup meanwhile.
	if err := s.findNewest(); err != nil {
		return fmt.Errorf("%s cannot be listed: %w", s.o.Store.archive, err)
	}
	if coordinatorIn(s.o.Image()) != s.o.NodeID || !s.snapshot().isDue(s.o.Interval, time.Now()) {
		return nil
	}
	return s.backUp()
}

// isNeeded reports whether the cluster has a topic of users that is not being restored. A new
// cluster that has the settings of a lost one must not put an empty generation in front of the good
// ones.
func (s *Service) isNeeded(image *metadata.Image) bool {
	for t := range image.Topics() {
		_, isRestoring := image.Restoring(t.Name)
		isRestoring = isRestoring || image.Mirrored(t.Name).IsRestoring()
		if !isRestoring && !ident.IsOfBrokers(t.Name) && !slices.Contains(s.o.OwnTopics, t.Name) {
			return true
		}
	}
	return false
}

// coordinatorIn returns the coordinating broker, or -1.
func coordinatorIn(image *metadata.Image) int32 {
	for b := range image.Brokers() {
		if b.IsActive() && identityOf(b) != "" {
			return b.ID
		}
	}
	return -1
}

func (s *Service) findNewest() error {
	ctx, cancel := context.WithTimeout(s.ctx, storeTimeout)
	defer cancel()
	entries, err := s.o.Store.archive.Entries(ctx)
	if err != nil {
		return err
	}
	var newest archive.Entry
	at := slices.IndexFunc(entries, func(e archive.Entry) bool { return e.Cluster == s.cluster && e.Selection == archive.AllTopics })
	if at >= 0 {
		newest = entries[at]
	}
	s.update(func(st *status) { st.noteNewest(newest, time.Now()) })
	return nil
}

func (s *Service) backUp() error {
	ctx, cancel := context.WithCancelCause(s.ctx)
	defer cancel(nil)
	s.working.Go(func() {
		for clock.Sleep(ctx, s.tick()) {
			if coordinatorIn(s.o.Image()) != s.o.NodeID {
				cancel(errReplaced) // It continues this backup, and two would copy everything twice.
			}
		}
	})
	began := time.Now()
	s.update(func(st *status) { st.runningSince = began })
	defer s.update(func(st *status) { st.runningSince = time.Time{} })
	g, err := s.create(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	s.o.Logger.Info("saved a backup", "generation", g.At.Format(time.RFC3339), "topics", len(g.Topics),
		"written_bytes", g.WrittenBytes, "took", time.Since(began).Round(time.Millisecond))
	s.noteSaved(g)
	return nil
}

func (s *Service) create(ctx context.Context) (*archive.Generation, error) {
	if err := s.o.Store.checkBrokers(s.o.Image()); err != nil {
		return nil, err
	}
	if err := s.checkSeesAllTopics(ctx); err != nil {
		return nil, err
	}
	if err := s.o.Store.mark(ctx, s.cluster, s.o.NodeID); err != nil {
		return nil, fmt.Errorf("cannot write to %s: %w", s.o.Store.archive, err)
	}
	return create.Run(ctx, create.Options{
		Client: s.o.Client, Archive: s.o.Store.archive, Copy: s.distribute, SeesAllTopics: true,
		Secrets: func(context.Context) (*backupwire.Secrets, error) { return backupwire.SecretsOf(s.o.Image()), nil },
	})
}

// checkSeesAllTopics fails if ACLs hide a topic from the brokers' user. A client cannot tell, so
// the generation would lack the topic without a word.
func (s *Service) checkSeesAllTopics(ctx context.Context) error {
	before := s.o.Image()
	resp, err := request.AllMetadata(ctx, s.o.Client.To(s.o.NodeID))
	if err != nil {
		return err
	}
	isSeen := map[string]bool{}
	for _, t := range resp.Topics {
		if t.Topic != nil {
			isSeen[*t.Topic] = true
		}
	}
	after := s.o.Image()
	var hidden []string
	for t := range before.Topics() {
		if !isSeen[t.Name] && after.Topic(t.Name) != nil {
			hidden = append(hidden, t.Name)
		}
	}
	if len(hidden) > 0 {
		return fmt.Errorf("the user of the brokers may not describe %s. Add it to super.users", words.SomeNamed("topic", hidden, 5))
	}
	return nil
}
