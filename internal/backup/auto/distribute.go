package auto

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/backup/create"
	"gregor/internal/base/clock"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/inventory"
)

const (
	// maxJobs limits a portion, and so the size of a message.
	maxJobs = 500
	// silenceLimit is how long a leader may fail to answer. It is above the usual time after which
	// the partitions of a dead broker have new leaders.
	silenceLimit = 15 * time.Second
	pollTimeout  = 5 * time.Second
	pollPause    = 100 * time.Millisecond
)

// errUnavailable means that a portion must be done elsewhere.
var errUnavailable = errors.New("the broker does not take the jobs")

// task is a job with the place for its result.
type task struct {
	job    create.Job
	result *create.Result
}

// distribute implements [create.Options.Copy].
func (s *Service) distribute(ctx context.Context, jobs []create.Job) ([]create.Result, error) {
	results := make([]create.Result, len(jobs))
	tasks := make([]task, len(jobs))
	for i, job := range jobs {
		tasks[i] = task{job, &results[i]}
	}
	return results, s.assign(ctx, tasks, nil)
}

// assign has tasks done by their present leaders, side by side. What a leader leaves undone is
// assigned again, without that broker. So in the end this broker does it.
func (s *Service) assign(ctx context.Context, tasks []task, unavailable []int32) error {
	image := s.o.Image()
	byBroker := map[int32][]task{}
	for _, t := range tasks {
		if p := image.Partition(t.job.Chain.Topic, t.job.Chain.Partition); p != nil && p.Leader >= 0 {
			t.job.Leader = p.Leader
		}
		broker := t.job.Leader
		if !s.takesJobs(broker) || slices.Contains(unavailable, broker) {
			broker = s.o.NodeID
		}
		byBroker[broker] = append(byBroker[broker], t)
	}
	brokers := slices.Collect(maps.Keys(byBroker))
	return inventory.InParallel(ctx, len(brokers), len(brokers), func(ctx context.Context, i int) error {
		broker := brokers[i]
		for rest := byBroker[broker]; len(rest) > 0; {
			some := rest[:min(len(rest), maxJobs)]
			err := s.copyOn(ctx, broker, some)
			if errors.Is(err, errUnavailable) {
				s.o.Logger.Info("other brokers take over a broker's part of the backup", "broker", broker, "cause", err.Error())
				return s.assign(ctx, rest, append(slices.Clip(unavailable), broker))
			}
			if err != nil {
				return fmt.Errorf("broker %d: %w", broker, err)
			}
			rest = rest[len(some):]
		}
		return nil
	})
}

func (s *Service) takesJobs(broker int32) bool {
	b := s.o.Image().Broker(broker)
	return b.IsActive() && identityOf(b) == s.o.Store.identity
}

func (s *Service) copyOn(ctx context.Context, broker int32, tasks []task) (err error) {
	var jobs []create.Job
	for _, t := range tasks {
		jobs = append(jobs, t.job)
	}
	var results []create.Result
	if broker == s.o.NodeID {
		results, err = s.copier.Copy(ctx, jobs)
	} else {
		results, err = s.askLeader(ctx, broker, jobs)
	}
	if err != nil {
		return err
	}
	for i, t := range tasks {
		*t.result = results[i]
	}
	return nil
}

// askLeader offers jobs to another broker, and asks it until they are done.
func (s *Service) askLeader(ctx context.Context, broker int32, jobs []create.Job) (results []create.Result, _ error) {
	token := rand.Text()
	s.mu.Lock()
	s.offered[token] = jobs
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.offered, token)
	}()
	leader := request.WithTimeout(s.o.Client(broker), pollTimeout)
	heard := time.Now()
	// The broker may have started again with another store or key, so each request checks that.
	for s.takesJobs(broker) {
		a, err := backupwire.Copy(ctx, leader, s.o.NodeID, token)
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err != nil && request.IsTransient(err) && time.Since(heard) < silenceLimit:
			clock.Sleep(ctx, pollPause)
		case err != nil:
			return nil, fmt.Errorf("%w: %v", errUnavailable, err)
		case a.IsPending:
			heard = time.Now()
		case a.Failure != "":
			return nil, errors.New(a.Failure)
		case json.Unmarshal(a.Work, &results) != nil || len(results) != len(jobs):
			return nil, request.ErrIncomplete
		default:
			return results, nil
		}
	}
	return nil, errUnavailable
}
