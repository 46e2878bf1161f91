package lag

const (
	generationEntries = 50_000
	generationMs      = 10 * 60_000
)

// recent is a map that forgets the entries that were not stored again for two generations.
type recent[K comparable, V any] struct {
	young, old map[K]V
	begunMs    int64
}

func (r *recent[K, V]) get(key K) (V, bool) {
	value, found := r.young[key]
	if !found {
		value, found = r.old[key]
	}
	return value, found
}

func (r *recent[K, V]) put(key K, value V, nowMs int64) {
	if r.young == nil || nowMs-r.begunMs > generationMs {
		r.age(nowMs)
	}
	r.young[key] = value
}

// age begins a new generation.
func (r *recent[K, V]) age(nowMs int64) {
	r.old = r.young
	r.young = map[K]V{}
	r.begunMs = nowMs
}
