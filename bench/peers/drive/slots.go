package drive

// Slots counts the acknowledgements of the requests in flight. Requests are numbered from 0, and no
// more may be in flight than there are slots. Only the goroutine that reads acknowledgements may
// use it.
type Slots struct {
	missing []int // outstanding acknowledgements, by request number modulo the slots
	each    int
	oldest  int
}

// NewSlots returns slots for requests. The parameter each is the number of acknowledgements that a
// request needs.
func NewSlots(slots, each int) *Slots {
	s := &Slots{missing: make([]int, slots), each: each}
	for i := range s.missing {
		s.missing[i] = each
	}
	return s
}

// Acknowledged records that count more acknowledgements have arrived for the request with the given
// number.
func (s *Slots) Acknowledged(request, count int) { s.missing[request%len(s.missing)] -= count }

// Done reports whether the oldest request is fully acknowledged, and if so advances to the next
// request.
func (s *Slots) Done() bool {
	at := s.oldest % len(s.missing)
	if s.missing[at] > 0 {
		return false
	}
	s.missing[at] = s.each
	s.oldest++
	return true
}
