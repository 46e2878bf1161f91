package quota

import "time"

// Buckets limits how many partitions a client creates and deletes (KIP-599). Each partition costs
// one token. A client's bucket refills at the rate of its quota, and holds at most one window's
// worth of tokens. The zero value is ready for use. Buckets is not safe for concurrent use.
type Buckets struct {
	byClient map[Client]*bucket
	// prune is the number of buckets at which removeFull next looks for buckets to delete.
	prune int
}

type bucket struct {
	tokens float64 // negative while the client is throttled
	filled time.Time
}

// Take removes tokens from the client's bucket, and returns the throttle time. If strict is set and
// the bucket is already overdrawn, Take removes nothing and returns false. If strict is not set,
// Take always succeeds, and the client is throttled afterwards.
func (b *Buckets) Take(l Limits, w Window, c Client, tokens int, strict bool, now time.Time) (wait time.Duration, ok bool) {
	limit, shares, limited := l.find(c)
	if !limited {
		return 0, true
	}
	full := limit * w.whole().Seconds()
	it := b.byClient[shares]
	if it == nil {
		b.removeFull(w, now)
		it = &bucket{tokens: full, filled: now}
		b.byClient[shares] = it
	}
	it.tokens = min(it.tokens+limit*now.Sub(it.filled).Seconds(), full)
	it.filled = now
	wait = milliseconds(-it.tokens / limit)
	if strict && wait > 0 {
		return wait, false
	}
	it.tokens -= float64(tokens)
	if strict {
		return 0, true
	}
	return milliseconds(-it.tokens / limit), true
}

// removeFull frees the buckets of idle clients, which have refilled completely. It scans the map
// only when the number of buckets has doubled since the last scan.
func (b *Buckets) removeFull(w Window, now time.Time) {
	if b.byClient == nil {
		b.byClient, b.prune = map[Client]*bucket{}, minPrune
	}
	if len(b.byClient) < b.prune {
		return
	}
	for c, it := range b.byClient {
		if it.tokens >= 0 && now.Sub(it.filled) >= w.whole() {
			delete(b.byClient, c)
		}
	}
	b.prune = max(2*len(b.byClient), minPrune)
}
