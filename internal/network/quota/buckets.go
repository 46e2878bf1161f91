package quota

import "time"

// Buckets limits how many partitions a client creates and deletes (KIP-599). Each client has a bucket of tokens that fills at the rate of its
// quota, up to what it gets in a whole window. Each partition takes a token. The zero Buckets is ready for use by one goroutine.
type Buckets struct {
	byClient map[Client]*bucket
	prune    int // number of buckets at which the full ones are removed
}

type bucket struct {
	tokens float64 // below 0: the client must wait
	filled time.Time
}

// Take takes tokens. With strict, a client that must wait gets none, and ok is false. Without, it gets them, and waits afterwards.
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

// removeFull removes full buckets each time that the number of buckets has doubled.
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
