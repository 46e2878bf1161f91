package client

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// quietWait is how long a coordinator or a leader may be missing before the tool warns. A
	// normal election is faster.
	quietWait = time.Second
	// quietWaitWithoutCause replaces quietWait if the broker gives no reason for the delay. It is
	// long because a new Apache Kafka cluster needs several seconds to answer its first request for
	// a coordinator.
	quietWaitWithoutCause = 15 * time.Second
	// maxCauses is the most warnings that a tool prints about its waits. A tool that uses many
	// topics could otherwise print one for each.
	maxCauses = 5
)

const noCauseGiven = "The broker gives no cause. Check that as many brokers run as offsets.topic.replication.factor or " +
	"transaction.state.log.replication.factor asks for."

// waitReporter warns the user when a tool keeps waiting for a coordinator or a leader. The client
// library retries silently and exposes at most an error code, so the cause is extracted from the
// raw responses.
type waitReporter struct {
	warnings io.Writer

	mu    sync.Mutex
	since map[awaited]time.Time
	said  []string
}

// awaited identifies what a tool waits for: a coordinator, such as a group's, or the leaders of a
// topic.
type awaited struct {
	api  kmsg.Key
	name string
}

func newWaitReporter(warnings io.Writer) *waitReporter {
	return &waitReporter{warnings: warnings, since: map[awaited]time.Time{}}
}

func (w *waitReporter) observe(resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.FindCoordinatorResponse:
		// Before version 4, the result is in the top-level fields.
		w.observeCoordinator("", resp.ErrorCode, resp.ErrorMessage)
		for _, c := range resp.Coordinators {
			w.observeCoordinator(c.Key, c.ErrorCode, c.ErrorMessage)
		}
	case *kmsg.MetadataResponse:
		for _, t := range resp.Topics {
			if t.Topic != nil {
				w.note(awaited{kmsg.Metadata, *t.Topic}, whyNoLeader(t, resp.Brokers), quietWait)
			}
		}
	}
}

func (w *waitReporter) observeCoordinator(key string, code int16, message *string) {
	const fact = "Waiting for a coordinator. "
	what := awaited{kmsg.FindCoordinator, key}
	switch {
	case code != kerr.CoordinatorNotAvailable.Code:
		w.note(what, "", 0)
	case message == nil || strings.HasPrefix(kerr.CoordinatorNotAvailable.Description, *message):
		w.note(what, fact+noCauseGiven, quietWaitWithoutCause)
	default:
		w.note(what, fact+*message, quietWait)
	}
}

// whyNoLeader returns an explanation for the first leaderless partition of a topic, or "" if all
// partitions have a leader.
func whyNoLeader(t kmsg.MetadataResponseTopic, running []kmsg.MetadataResponseBroker) string {
	isRunning := func(id int32) bool {
		return slices.ContainsFunc(running, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == id })
	}
	for _, p := range t.Partitions {
		if p.ErrorCode == kerr.LeaderNotAvailable.Code {
			return words.NoLeader(*t.Topic, p.Partition, p.Replicas, isRunning)
		}
	}
	return ""
}

// note records why the tool is waiting, and prints each cause once. The quiet argument is how long
// the wait must last before anything is printed. An empty cause means that the wait is over.
func (w *waitReporter) note(what awaited, cause string, quiet time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	since, isWaiting := w.since[what]
	switch {
	case cause == "":
		delete(w.since, what)
		if isWaiting && len(w.since) == 0 {
			w.said = nil
		}
	case !isWaiting:
		w.since[what] = time.Now()
	case time.Since(since) >= quiet && len(w.said) < maxCauses && !slices.Contains(w.said, cause):
		w.said = append(w.said, cause)
		fmt.Fprintf(w.warnings, "WARN %s\n", tool.Cell(cause))
	}
}
