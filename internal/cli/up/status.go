package up

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kgo"
)

// clusterStatus is the content of the status line.
type clusterStatus struct {
	controller      int32   // the active controller, or -1
	brokers         []int32 // the ids of the live brokers
	started         int     // the number of brokers that were started
	topics          int
	underReplicated int // the number of under-replicated partitions
	leaderless      int
}

func (s clusterStatus) String() string {
	var b strings.Builder
	if s.controller < 0 {
		b.WriteString("no controller")
	} else {
		fmt.Fprintf(&b, "controller %d", s.controller)
	}
	switch {
	case len(s.brokers) == 0:
		b.WriteString(" | no broker serves")
	case len(s.brokers) > 9:
		fmt.Fprintf(&b, " | %d of %d brokers", len(s.brokers), s.started)
	default:
		fmt.Fprintf(&b, " | brokers %s of %d", tool.Join(s.brokers, " "), s.started)
	}
	fmt.Fprintf(&b, " | topics %d | under-replicated %d", s.topics, s.underReplicated)
	if s.leaderless > 0 {
		fmt.Fprintf(&b, " | without leader %d", s.leaderless)
	}
	return b.String()
}

const (
	statusInterval = 500 * time.Millisecond
	// statusTimeout is how long to wait for a response before showing the cluster as down.
	statusTimeout = 3 * time.Second
)

// clientSettings returns the settings with which gregor up connects to its cluster.
func (l *layout) clientSettings() (map[string]string, error) {
	if l.secured == nil {
		return nil, nil
	}
	return client.LoadClient(l.secured.Admin())
}

// watchCluster shows the status of a cluster until ctx ends.
func watchCluster(ctx context.Context, l *layout, show func(clusterStatus)) {
	props, err := l.clientSettings()
	if err != nil {
		return
	}
	// Discard connection warnings, which are expected while the brokers start.
	quiet := tool.IO{Out: io.Discard, Err: io.Discard}
	cl, err := client.New(quiet, strings.Join(l.Bootstrap(), ","), props, kgo.ClientID("gregor-up"), kgo.RetryTimeout(statusTimeout))
	if err != nil {
		return
	}
	defer cl.Close()
	tick := time.NewTicker(statusInterval)
	defer tick.Stop()
	for {
		asking, cancel := context.WithTimeout(ctx, statusTimeout)
		s := askStatus(asking, cl, len(l.Brokers()))
		cancel()
		if ctx.Err() != nil {
			return
		}
		show(s)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func askStatus(ctx context.Context, cl *kgo.Client, of int) clusterStatus {
	s := clusterStatus{controller: -1, started: of}
	resp, err := request.AllMetadata(ctx, cl)
	if err != nil {
		return s
	}
	for _, b := range resp.Brokers {
		s.brokers = append(s.brokers, b.NodeID)
	}
	slices.Sort(s.brokers)
	for _, t := range resp.Topics {
		if !t.IsInternal {
			s.topics++
		}
		for _, p := range t.Partitions {
			if len(p.ISR) < len(p.Replicas) {
				s.underReplicated++
			}
			if p.Leader < 0 {
				s.leaderless++
			}
		}
	}
	if quorum, err := request.DescribeQuorum(ctx, cl, request.ErrorOf); err == nil {
		s.controller = quorum.LeaderID
	}
	return s
}
