package parsing

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"gregor/internal/registry/lru"
	"gregor/internal/registry/schema"
)

const (
	parsedCacheBytes = 48 << 20
	textCacheBytes   = 16 << 20

	longestWait = 5 * time.Second // for a processor

	stepsPerParse      = 50
	parsedBytesPerStep = 4
	hashedBytesPerStep = 64
)

// ErrBusy says that the same request may succeed later.
var ErrBusy = errors.New("the registry is busy with parsing and comparing schemas; try again")

// Pool is what all requests share.
type Pool struct {
	parse      func(schema.Type, schema.Source) (schema.Parsed, error)
	processors chan struct{}
	parsed     *lru.Cache[digest, priced[schema.Parsed]]
	texts      *lru.Cache[textKey, priced[string]]
}

// priced is a result with the steps that parsing its source took.
type priced[T any] struct {
	value T
	steps int
}

// digest names a source. It is no guid, because users can choose two schemas with the same guid.
type digest [sha256.Size]byte

// NewPool returns a pool that keeps at most that many processors busy.
func NewPool(parse func(schema.Type, schema.Source) (schema.Parsed, error), processors int) *Pool {
	return &Pool{
		parse:      parse,
		processors: make(chan struct{}, processors),
		parsed:     lru.New[digest, priced[schema.Parsed]](parsedCacheBytes),
		texts:      lru.New[textKey, priced[string]](textCacheBytes),
	}
}

// Job is the work of one request, which may be decided several times and pays only once. It is for one goroutine.
type Job struct {
	pool     *Pool
	ctx      context.Context
	budget   *schema.Budget
	spent    int
	paid     map[digest]int // steps
	failed   map[digest]error
	compared map[comparisonKey][]string
}

// NewJob returns a job with a full budget. It starts no work after ctx has ended.
func (p *Pool) NewJob(ctx context.Context) *Job {
	return &Job{
		pool: p, ctx: ctx, budget: schema.NewBudget(),
		paid: map[digest]int{}, failed: map[digest]error{}, compared: map[comparisonKey][]string{},
	}
}

// Spend takes steps from the budget.
func (j *Job) Spend(steps int) error {
	j.spent += steps
	j.budget.Spend(steps)
	return j.budget.Err()
}

// Spent returns the steps that have gone into everything but comparisons.
func (j *Job) Spent() int { return j.spent }

// Open pays for a source by its length. If parsing turns out to cost more, its first use pays the rest.
func (j *Job) Open(t schema.Type, source schema.Source) (*Schema, error) {
	s := &Schema{job: j, schemaType: t, source: source}
	hash := sha256.New()
	add := func(text string) {
		hash.Write(append(binary.AppendUvarint(nil, uint64(len(text))), text...))
		s.sizeBytes += len(text)
	}
	add(fmt.Sprint(t, source.Stored))
	add(source.Text)
	for _, imported := range source.Imports {
		add(imported.Name)
		add(imported.Text)
	}
	s.digest = digest(hash.Sum(nil))
	if j.paid[s.digest] > 0 {
		return s, j.Spend(s.sizeBytes / hashedBytesPerStep)
	}
	return s, j.payUpTo(s.digest, stepsPerParse+s.sizeBytes/parsedBytesPerStep)
}

// payUpTo pays what a source still owes. It does so also if a cache has the result, so that the verdict does not depend on the cache.
func (j *Job) payUpTo(source digest, steps int) error {
	owed := max(0, steps-j.paid[source])
	j.paid[source] += owed
	return j.Spend(owed)
}

// run calls work on one of the pool's processors. A job takes one for each step, so a long job lets short ones go in between.
func (j *Job) run(work func() error) error {
	ctx, cancel := context.WithTimeout(j.ctx, longestWait)
	defer cancel()
	if ctx.Err() != nil {
		return ErrBusy
	}
	select {
	case j.pool.processors <- struct{}{}:
		defer func() { <-j.pool.processors }()
		return work()
	case <-ctx.Done():
		return ErrBusy
	}
}
