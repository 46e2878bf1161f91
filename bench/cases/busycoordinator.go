package cases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// Figures of a busy coordinator.
const (
	// RoundCPU is the CPU time for one heartbeat of every member while nothing changes. It includes
	// the pause before the heartbeats.
	RoundCPU = "CPU ms/round"
	// NewTopicCPU is the extra CPU time that one heartbeat of every member takes after a topic is
	// created.
	NewTopicCPU = "CPU ms/new topic"
	// CommitP99 is the commit latency of an unrelated group, while topics are created and the
	// streams group rebalances.
	CommitP99  = "commit p99 ms"
	CommitMost = "commit at most ms"
)

// These constants set the scale of the cases. The streams group has 100 subtopologies on 100
// partitions.
const (
	teams          = 500
	topicsOfATeam  = 6
	streamsSide    = 100
	streamsMembers = 200
	newTopics      = 20
	// betweenRounds is the pause between a member's heartbeats. It exceeds the assignment interval,
	// so every heartbeat can trigger a new assignment.
	betweenRounds = 1100 * time.Millisecond
)

// BusyCoordinator returns the cases in which all groups share one partition of __consumer_offsets,
// and so one event loop.
func BusyCoordinator() (all []harness.Case) {
	config := harness.Config{Extra: []string{"offsets.topic.num.partitions=1", "group.streams.num.standby.replicas=1"}}
	for _, groups := range []int{teams, 10 * teams} {
		all = append(all, harness.Case{
			Name: fmt.Sprint("patterns-", groups),
			Title: fmt.Sprintf("%d groups with regular expressions, 3,000 topics, and a streams group of 10,000 tasks and 200 members",
				groups),
			Only: []string{"gregor", harness.ApacheName}, Fresh: true, NoTopic: true, Config: config,
			Measure: func(ctx context.Context, t *harness.Target) (harness.Figures, error) {
				return measureBusyCoordinator(ctx, t, groups)
			},
			Main: NewTopicCPU, Show: []string{RoundCPU, CommitP99, CommitMost, harness.RSS},
		})
	}
	return all
}

type busyCoordinator struct {
	addr     string
	patterns load.Patterns
	streams  load.Streams
	topics   int // the number of topics that the patterns match
}

func measureBusyCoordinator(ctx context.Context, t *harness.Target, groups int) (harness.Figures, error) {
	b := &busyCoordinator{addr: t.Addrs()[0]}
	conn, err := load.Dial(ctx, b.addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := b.prepare(ctx, conn, groups); err != nil {
		return nil, err
	}

	stop := t.Measured()
	if err := b.rounds(func() error { return nil }); err != nil {
		return nil, err
	}
	figures := harness.Figures{RoundCPU: harness.Ms(stop().Server) / newTopics}

	stop = t.Measured()
	if err := b.rounds(func() error { return b.createTopic(ctx) }); err != nil {
		return nil, err
	}
	usage := stop()
	figures[NewTopicCPU] = harness.Ms(usage.Server)/newTopics - figures[RoundCPU]

	commits, err := b.commitsDuringChanges(ctx)
	if err != nil {
		return nil, err
	}
	figures[CommitP99] = harness.Ms(commits[len(commits)*99/100])
	figures[CommitMost] = harness.Ms(slices.Max(commits))
	return figures.Add(usage.Figures(0, 0)), b.settle(ctx)
}

// prepare creates the topics, and lets all members join.
func (b *busyCoordinator) prepare(ctx context.Context, conn *load.Conn, groups int) error {
	ofStreams := load.Topics{Name: "streams", Count: 2, Partitions: streamsSide, Replicas: 1}
	all := []load.Topics{ofStreams}
	for team := range teams {
		all = append(all, load.Topics{Name: load.TeamTopics(team), Count: topicsOfATeam, Partitions: 1, Replicas: 1})
	}
	for _, topics := range all {
		if err := topics.Create(ctx, b.addr); err != nil {
			return err
		}
	}
	if _, err := all[teams].Leaders(ctx, b.addr); err != nil {
		return err
	}
	if _, err := load.Coordinator(ctx, b.addr, "any"); err != nil {
		return err
	}
	b.topics = teams * topicsOfATeam
	b.patterns = load.Patterns{Conn: conn}
	b.patterns.Add(groups)
	b.streams = load.Streams{
		Conn: conn, Name: "application", Source: ofStreams.Names()[0], Changelog: ofStreams.Names()[1], Subtopologies: streamsSide,
	}
	b.streams.Add(streamsMembers)
	return b.settle(ctx)
}

// settle sends heartbeats until all topics and tasks have stayed assigned for three consecutive
// heartbeats of every member.
func (b *busyCoordinator) settle(ctx context.Context) error {
	giveUp := time.Now().Add(5 * time.Minute)
	for calm := 0; calm < 3; time.Sleep(betweenRounds) {
		topics, tasks, err := b.round()
		switch {
		case err != nil:
			return err
		case topics == b.topics && tasks == streamsSide*streamsSide:
			calm++
		case ctx.Err() != nil || time.Now().After(giveUp):
			return fmt.Errorf("the groups have not settled: they have %d of %d topics, and %d tasks", topics, b.topics, tasks)
		default:
			calm = 0
		}
	}
	return nil
}

func (b *busyCoordinator) round() (topics, tasks int, err error) {
	if topics, err = b.patterns.Round(); err != nil {
		return 0, 0, err
	}
	tasks, err = b.streams.Round()
	return topics, tasks, err
}

// rounds makes a change before each round of heartbeats.
func (b *busyCoordinator) rounds(change func() error) error {
	for range newTopics {
		if err := change(); err != nil {
			return err
		}
		time.Sleep(betweenRounds)
		if _, _, err := b.round(); err != nil {
			return err
		}
	}
	return nil
}

// createTopic creates a topic that one group reads.
func (b *busyCoordinator) createTopic(ctx context.Context) error {
	b.topics++
	name := fmt.Sprint(load.TeamTopics(b.topics%teams), ".new", b.topics)
	return load.Topics{Name: name, Count: 1, Partitions: 1, Replicas: 1}.Create(ctx, b.addr)
}

// commitsDuringChanges commits offsets for an unrelated group while topics are created and the
// streams group rebalances. It returns the sorted commit latencies.
func (b *busyCoordinator) commitsDuringChanges(ctx context.Context) ([]time.Duration, error) {
	conn, err := load.Dial(ctx, b.addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	changing, changed := context.WithCancel(ctx)
	failed := make(chan error, 1)
	go func() {
		defer changed()
		failed <- b.rounds(func() error { return errors.Join(b.createTopic(ctx), b.streams.Replace()) })
	}()
	commits, err := load.Commits(changing, conn, "other", b.streams.Source, 5*time.Millisecond)
	slices.Sort(commits)
	return commits, cmp.Or(<-failed, err, ctx.Err())
}
