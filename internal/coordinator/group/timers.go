package group

import "container/heap"

// timer is an entry in a heap of deadlines. The zero value is not set. Setting a timer again moves
// it.
type timer struct {
	at    int64
	index int // position in the heap plus one; 0: not set
	fire  func()
}

func (t *timer) isSet() bool { return t.index != 0 }

// timers is a heap of timers, ordered by deadline. Timers are not persisted: a newly elected
// coordinator sets them all again.
type timers []*timer

func (h timers) Len() int           { return len(h) }
func (h timers) Less(i, j int) bool { return h[i].at < h[j].at }
func (h timers) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i+1, j+1
}

// Push implements heap.Interface.
func (h *timers) Push(x any) {
	t := x.(*timer)
	*h = append(*h, t)
	t.index = len(*h)
}

// Pop implements heap.Interface.
func (h *timers) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	t.index = 0
	return t
}

func (h *timers) schedule(t *timer, at int64, fire func()) {
	t.at = at
	if fire != nil {
		t.fire = fire
	}
	if t.isSet() {
		heap.Fix(h, t.index-1)
	} else {
		heap.Push(h, t)
	}
}

func (h *timers) cancel(t *timer) {
	if t.isSet() {
		heap.Remove(h, t.index-1)
	}
}

// next returns the earliest deadline.
func (h timers) next() (at int64, ok bool) {
	if len(h) == 0 {
		return 0, false
	}
	return h[0].at, true
}

// due removes and returns the earliest timer if it is due.
func (h *timers) due(now int64) *timer {
	if len(*h) == 0 || (*h)[0].at > now {
		return nil
	}
	return heap.Pop(h).(*timer)
}
