package watch

import (
	"fmt"
	"slices"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
)

// A broker counts as underloaded in two cases:
//
//   - It has no replicas, while the other brokers average at least minIdleGap replicas.
//   - Another broker in its rack has more than twice as many replicas or leaders, and the
//     difference is at least minGap.
//
// The margins are wide because balancing may accept uneven counts in order to even out disk usage.
// Racks are not compared with each other, because brokers in a small rack must carry more.
const (
	minIdleGap = 3
	minGap     = 10
)

// share is a broker's load once the running reassignments complete.
type share struct {
	broker            int32
	rack              string
	replicas, leaders int
}

// imbalance returns a problem for each underloaded broker. All brokers would compute the same
// result, so only the eligible broker with the lowest id reports it.
func imbalance(image *metadata.Image, self int32) (found []health.Problem) {
	if shares := eligible(image); len(shares) > 1 && shares[0].broker == self {
		count(image, shares)
		judge(shares, func(p health.Problem) { found = append(found, p) })
	}
	return found
}

// eligible returns the brokers that can receive replicas, sorted by id.
func eligible(image *metadata.Image) []share {
	var shares []share
	for b := range image.Brokers() {
		if !b.IsActive() || b.IsCordoned() {
			continue
		}
		s := share{broker: b.ID}
		if b.Rack != nil {
			s.rack = *b.Rack
		}
		shares = append(shares, s)
	}
	return shares
}

func count(image *metadata.Image, shares []share) {
	byID := make(map[int32]*share, len(shares))
	for i := range shares {
		byID[shares[i].broker] = &shares[i]
	}
	for t := range image.Topics() {
		for _, p := range t.Partitions {
			for i, id := range p.Replicas {
				s := byID[id]
				if s == nil || slices.Contains(p.Removing, id) {
					continue
				}
				s.replicas++
				if i == 0 {
					s.leaders++
				}
			}
		}
	}
}

func judge(shares []share, report health.Report) {
	total := 0
	// For each rack, find the most replicas and the most leaders that any of its brokers has.
	most := map[string]share{}
	for _, s := range shares {
		total += s.replicas
		m := most[s.rack]
		m.replicas = max(m.replicas, s.replicas)
		m.leaders = max(m.leaders, s.leaders)
		most[s.rack] = m
	}
	for _, s := range shares {
		var detail string
		switch m := most[s.rack]; {
		case s.replicas == 0 && total >= minIdleGap*(len(shares)-1):
			detail = fmt.Sprintf("it has no replica, and the others have %d", total)
		case isFarBelow(s.replicas, m.replicas):
			detail = fmt.Sprintf("it has %d replicas, and another has %d", s.replicas, m.replicas)
		case isFarBelow(s.leaders, m.leaders):
			detail = fmt.Sprintf("it is the preferred leader of %d partitions, and another of %d", s.leaders, m.leaders)
		default:
			continue
		}
		report(health.Problem{Kind: health.Imbalance, Subject: fmt.Sprint("broker ", s.broker), Detail: detail})
	}
}

func isFarBelow(own, most int) bool {
	return most > 2*own && most-own >= minGap
}
