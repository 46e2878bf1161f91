package crash

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// group tracks which offsets the members of a consumer group have read and committed.
type group struct {
	places []place
	ctx    context.Context
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu     sync.Mutex
	read   []int   // per partition: all offsets below this one were read
	marks  []int64 // per partition: the highest offset whose commit was acknowledged
	count  int     // number of acknowledged commits
	failed error
}

func newGroup(places []place) *group {
	ctx, cancel := context.WithCancel(context.Background())
	return &group{places: places, ctx: ctx, cancel: cancel, read: make([]int, len(places)), marks: make([]int64, len(places))}
}

func (g *group) index(p place) int { return slices.Index(g.places, p) }

// commit commits the records' offsets, and remembers them if the broker acknowledges the commit. A
// failed commit guarantees nothing and is not retried, because the next commit covers its offsets.
func (g *group) commit(c *kgo.Client, next map[place]int64, records []*kgo.Record) {
	if len(records) == 0 || c.CommitRecords(g.ctx, records...) != nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.count++
	for p, offset := range next {
		i := g.index(p)
		g.marks[i] = max(g.marks[i], offset)
	}
}

func (g *group) commits() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.count
}

func (g *group) committed() []int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.marks)
}

// waitFor waits until the given number of commits have been acknowledged.
func (g *group) waitFor(t *testing.T, commits int) {
	t.Helper()
	kit.Eventually(t, func() error {
		g.check(t)
		if got := g.commits(); got < commits {
			return fmt.Errorf("%d commits acknowledged, want %d", got, commits)
		}
		return nil
	})
}

func (g *group) check(t *testing.T) {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failed != nil {
		t.Fatal(g.failed)
	}
}

func (g *group) end() {
	g.cancel()
	g.done.Wait()
}

func (g *group) stop(t *testing.T) {
	t.Helper()
	g.end()
	g.check(t)
}
