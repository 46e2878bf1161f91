package parsing

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/registry/lru"
	"gregor/internal/registry/schema"
)

const (
	parsedCacheBytes = 48 << 20
	textCacheBytes   = 16 << 20

	longestWait = 5 * time.Second // how long a job waits for a free processor

	stepsPerParse      = 50
	parsedBytesPerStep = 4
	hashedBytesPerStep = 64
)

// ErrBusy is a temporary error: the same request may succeed later.
var ErrBusy = errors.New("the registry is busy with parsing and comparing schemas; try again")

// Pool limits how many schemas are processed concurrently, and caches the results for all requests.
type Pool struct {
	parse      func(schema.Type, schema.Source) (schema.Parsed, error)
	processors chan struct{}
	parsed     *lru.Cache[digest, withCost[schema.Parsed]]
	texts      *lru.Cache[textKey, withCost[string]]
}

// withCost is a cached result, together with the number of steps that parsing its source took.
type withCost[T any] struct {
	value T
	steps int
}

// digest is the SHA-256 hash of a schema source, and serves as its cache key. The guid would be
// unsafe as a key, because users can construct two schemas with the same guid.
type digest [sha256.Size]byte

// NewPool returns a pool that uses at most the given number of processors at a time.
func NewPool(parse func(schema.Type, schema.Source) (schema.Parsed, error), processors int) *Pool {
	return &Pool{
		parse:      parse,
		processors: make(chan struct{}, processors),
		parsed:     lru.New[digest, withCost[schema.Parsed]](memory.Fit(parsedCacheBytes)),
		texts:      lru.New[textKey, withCost[string]](memory.Fit(textCacheBytes)),
	}
}

// Job counts the work that one request spends on parsing and comparing schemas, and charges it to
// the request's budget. If the request is retried after a conflicting write, repeated parses and
// comparisons are not charged again. A Job is not safe for concurrent use.
type Job struct {
	pool     *Pool
	ctx      context.Context
	budget   *schema.Budget
	spent    int
	charged  map[digest]int // the steps charged so far for each source
	failed   map[digest]error
	compared map[comparisonKey][]string
}

// NewJob returns a job with a full budget. It starts no work after ctx has ended.
func (p *Pool) NewJob(ctx context.Context) *Job {
	return &Job{
		pool: p, ctx: ctx, budget: schema.NewBudget(),
		charged: map[digest]int{}, failed: map[digest]error{}, compared: map[comparisonKey][]string{},
	}
}

// Spend deducts steps from the job's budget. It returns schema.ErrTooCostly if the budget is
// exhausted.
func (j *Job) Spend(steps int) error {
	j.spent += steps
	j.budget.Spend(steps)
	return j.budget.Err()
}

// Spent returns how much of its budget the job has used so far, not counting schema comparisons.
func (j *Job) Spent() int { return j.spent }

// Open returns a Schema that is parsed on first use. It estimates the cost of parsing from the
// length of the source, and deducts it from the job's budget. If parsing turns out to cost more,
// the difference is deducted then.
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
	if j.charged[s.digest] > 0 {
		return s, j.Spend(s.sizeBytes / hashedBytesPerStep)
	}
	return s, j.chargeUpTo(s.digest, stepsPerParse+s.sizeBytes/parsedBytesPerStep)
}

// chargeUpTo deducts the cost of parsing a schema from the job's budget, minus what the job has
// already paid for that schema. Cache hits are charged too, so that the outcome of a request does
// not depend on the cache.
func (j *Job) chargeUpTo(source digest, steps int) error {
	owed := max(0, steps-j.charged[source])
	j.charged[source] += owed
	return j.Spend(owed)
}

// run waits for a free processor of the pool, and calls work. The processor is released after each
// call, so short jobs can run between the calls of a long job.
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
