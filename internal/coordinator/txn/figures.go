package txn

import "time"

// Figures contains the metrics of the transactions that a broker coordinates.
type Figures struct {
	Open       int
	OldestOpen time.Duration
	Ending     int // transactions that are decided, but still wait for markers
}

// Figures collects the metrics of all loaded partitions, and passes them to done.
func (s *Service) Figures(done func(*Figures)) {
	s.sender.mu.Lock()
	all := &Figures{Ending: len(s.sender.pending)}
	s.sender.mu.Unlock()
	s.runtime.Broadcast(s.runtime.Partitions(), &countOpen{}, func(reply Reply, err error) {
		if err == nil {
			open := reply.(openReply)
			all.Open += open.count
			all.OldestOpen = max(all.OldestOpen, time.Duration(open.oldestMs)*time.Millisecond)
		}
	}, func() { done(all) })
}

// Ended returns how many transactions this broker has ended since its start, by outcome.
func (s *Service) Ended() map[string]int64 {
	counts := map[string]int64{}
	for o, name := range outcomeNames {
		counts[name] = s.ended[o].Load()
	}
	return counts
}
