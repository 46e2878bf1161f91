package plan

import (
	"fmt"
	"slices"
)

// Make returns the moves that take a cluster to a goal. The same input gives the same plan. The error is a *Refusal.
func Make(c *Cluster, g Goal) (*Plan, error) {
	after := &Cluster{Brokers: c.Brokers, Topics: slices.Clone(c.Topics)}
	brokers := map[int32]Broker{}
	var targets []int32
	usable := func(b Broker, d int) bool {
		return !b.Dirs[d].Cordoned && !b.Dirs[d].Offline && !slices.Contains(g.EmptyDirs, DirName{b.ID, b.Dirs[d].Path})
	}
	dirOf := func(id int32) int16 {
		for d := range brokers[id].Dirs {
			if usable(brokers[id], d) {
				return int16(d)
			}
		}
		return Unknown
	}
	for _, b := range c.Brokers {
		brokers[b.ID] = b
		if !b.Down && !slices.Contains(g.Empty, b.ID) && (len(b.Dirs) == 0 || dirOf(b.ID) != Unknown) {
			targets = append(targets, b.ID)
		}
	}
	count, leads := map[int32]int{}, map[int32]int{}
	for _, l := range Loads(c) {
		count[l.Broker] = l.Replicas
	}
	each := func(f func(t *Topic, p *Partition)) {
		for t := range after.Topics {
			topic := &after.Topics[t]
			for p := range topic.Partitions {
				if !topic.Partitions[p].Moving && (len(g.Topics) == 0 || slices.Contains(g.Topics, topic.Name)) {
					f(topic, &topic.Partitions[p])
				}
			}
		}
	}
	for t := range after.Topics {
		after.Topics[t].Partitions = slices.Clone(after.Topics[t].Partitions)
	}
	least := func(p *Partition) int32 {
		best := int32(Unknown)
		for _, id := range targets {
			has := slices.ContainsFunc(p.Replicas, func(r Replica) bool { return r.Broker == id })
			if !has && (best == Unknown || count[id] < count[best]) {
				best = id
			}
		}
		return best
	}
	put := func(r *Replica, to int32) {
		count[r.Broker]--
		count[to]++
		*r = Replica{Broker: to, Dir: dirOf(to)}
	}
	var refusal error
	each(func(t *Topic, p *Partition) {
		p.Replicas = slices.Clone(p.Replicas)
		for g.ReplicationFactor > 0 && len(p.Replicas) != g.ReplicationFactor {
			if len(p.Replicas) > g.ReplicationFactor {
				p.Replicas = p.Replicas[:g.ReplicationFactor]
			} else {
				p.Replicas = append(p.Replicas, Replica{Broker: Unknown})
			}
		}
		for i, r := range p.Replicas {
			b := brokers[r.Broker]
			leaves := r.Broker == Unknown || slices.Contains(g.Empty, r.Broker)
			if !leaves && r.Dir != Unknown && slices.Contains(g.EmptyDirs, DirName{b.ID, b.Dirs[r.Dir].Path}) {
				p.Replicas[i].Dir = dirOf(b.ID)
				leaves = dirOf(b.ID) == Unknown
			}
			if !leaves {
				continue
			}
			if least(p) == Unknown || p.Leader == Unknown {
				refusal = &Refusal{fmt.Sprintf("The topic %s needs more brokers than remain, or has a partition without a leader.", t.Name)}
				return
			}
			put(&p.Replicas[i], least(p))
		}
	})
	if refusal != nil {
		return nil, refusal
	}
	if g.Even || len(g.Fill) > 0 {
		each(func(_ *Topic, p *Partition) {
			for i, r := range p.Replicas {
				to := least(p)
				if to != Unknown && p.Leader != Unknown && slices.Contains(targets, r.Broker) && count[r.Broker] > count[to]+1 {
					put(&p.Replicas[i], to)
				}
			}
		})
		for _, l := range Loads(after) {
			leads[l.Broker] = l.Leaders
		}
		for range 3 {
			each(func(_ *Topic, p *Partition) {
				for i, r := range p.Replicas {
					if slices.Contains(targets, r.Broker) && leads[p.Replicas[0].Broker] > leads[r.Broker]+1 {
						leads[p.Replicas[0].Broker]--
						leads[r.Broker]++
						p.Replicas[0], p.Replicas[i] = r, p.Replicas[0]
					}
				}
			})
		}
	}
	plan := &Plan{Before: Loads(c), After: Loads(after)}
	places := func(p Partition) (list []Place) {
		for _, r := range p.Replicas {
			place := Place{Broker: r.Broker}
			if r.Dir != Unknown {
				place.Dir = brokers[r.Broker].Dirs[r.Dir].Path
			}
			list = append(list, place)
		}
		return list
	}
	for t, topic := range c.Topics {
		for n, p := range topic.Partitions {
			move := Move{topic.Name, int32(n), places(p), places(after.Topics[t].Partitions[n]), p.Bytes}
			if slices.Equal(move.From, move.To) {
				continue
			}
			plan.Moves = append(plan.Moves, move)
			for _, place := range move.To {
				if !slices.Contains(move.From, place) {
					plan.Copies++
					plan.Bytes += p.Bytes
				}
			}
		}
	}
	return plan, nil
}
