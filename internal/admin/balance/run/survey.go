package run

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// survey holds the responses from which a plan.Cluster is built.
type survey struct {
	registered    []kmsg.DescribeClusterResponseBroker
	metadata      *kmsg.MetadataResponse
	reassignments map[ident.TopicPartition]reassignment
	disks         map[int32]*disks // disks has an entry for each running broker.
	minISR        map[string]int   // minISR maps topics to min.insync.replicas.
	settings      *comparison
}

// unlistedTopics returns the topics that brokers store, but that the metadata lacks.
func (s *survey) unlistedTopics() []string {
	listed := map[string]bool{ident.MetadataTopic: true}
	for _, t := range s.metadata.Topics {
		listed[*t.Topic] = true
	}
	unlisted := map[string]bool{}
	for _, d := range s.disks {
		for p := range d.logs {
			if !listed[p.Topic] {
				unlisted[p.Topic] = true
			}
		}
	}
	return sortedKeys(unlisted)
}

// allDescribed reports whether all brokers are up and all directories online, so that the survey
// lists every log.
func (s *survey) allDescribed() bool {
	for _, b := range s.brokers() {
		if b.Down || slices.ContainsFunc(b.Dirs, func(d plan.Dir) bool { return d.Offline }) {
			return false
		}
	}
	return true
}

// brokers returns the brokers that are registered or have a replica.
func (s *survey) brokers() []plan.Broker {
	racks := map[int32]*string{}
	for _, t := range s.metadata.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				racks[id] = nil
			}
		}
	}
	for _, r := range s.reassignments {
		for _, id := range r.to {
			racks[id] = nil
		}
	}
	for _, b := range s.registered {
		racks[b.NodeID] = b.Rack
	}
	for _, b := range s.metadata.Brokers {
		racks[b.NodeID] = b.Rack
	}
	var brokers []plan.Broker
	for _, id := range sortedKeys(racks) {
		b := plan.Broker{ID: id, Down: s.disks[id] == nil}
		if racks[id] != nil {
			b.Rack = *racks[id]
		}
		if !b.Down {
			b.Dirs = s.disks[id].dirs
		}
		brokers = append(brokers, b)
	}
	return brokers
}

// cluster returns the cluster as it will be when the running moves are complete.
func (s *survey) cluster() *plan.Cluster {
	c := &plan.Cluster{Brokers: s.brokers()}
	for i, b := range c.Brokers {
		store := s.settings.brokers[b.ID].Store
		c.Brokers[i].HidesStore = store != nil && store.Place == ""
		c.Brokers[i].HidesSettings = s.settings.brokers[b.ID].OnlyDefaults
	}
	for _, t := range s.metadata.Topics {
		minISR, exists := s.minISR[*t.Topic]
		if !exists {
			continue // The topic was deleted during the survey.
		}
		topic := plan.Topic{Name: *t.Topic, ID: t.TopicID, MinISR: max(minISR, 1), Partitions: make([]plan.Partition, len(t.Partitions))}
		topic.Tiered = s.settings.topics[topic.Name].IsTiered()
		topic.Differences = s.settings.differences[topic.Name]
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Partition >= 0 && int(p.Partition) < len(topic.Partitions) {
				topic.Partitions[p.Partition] = s.partition(ident.TopicPartition{Topic: topic.Name, Partition: p.Partition}, p)
			}
		}
		c.Topics = append(c.Topics, topic)
	}
	slices.SortFunc(c.Topics, func(a, b plan.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return c
}

func (s *survey) partition(name ident.TopicPartition, state *kmsg.MetadataResponseTopicPartition) plan.Partition {
	p := plan.Partition{Leader: max(state.Leader, plan.Unknown)}
	replicas := state.Replicas
	r, reassigning := s.reassignments[name]
	if reassigning {
		replicas = r.to
		p.Moving = true
	}
	for _, id := range state.Replicas {
		if s.disks[id] != nil {
			p.Bytes = max(p.Bytes, s.disks[id].logs[name].bytes)
		}
	}
	p.Replicas = make([]plan.Replica, len(replicas))
	for i, id := range replicas {
		p.Replicas[i] = plan.Replica{Broker: id, Dir: plan.Unknown, InSync: slices.Contains(state.ISR, id)}
		d := s.disks[id]
		if d == nil {
			continue
		}
		if log, stored := d.logs[name]; stored {
			p.Replicas[i].Dir = log.dir
		}
		if future, copying := d.futures[name]; copying {
			p.Replicas[i].Dir = future.dir
			p.Moving = true
		}
	}
	return p
}

// movesUnderWay returns all reassignments and moves between directories, including those of other
// tools, sorted by topic and partition.
func movesUnderWay(reassignments map[ident.TopicPartition]reassignment, all map[int32]*disks) []*move {
	byName := map[ident.TopicPartition]*move{}
	for name, r := range reassignments {
		byName[name] = &move{TopicPartition: name, from: r.from, to: r.to}
	}
	for _, broker := range sortedKeys(all) {
		for name := range all[broker].futures {
			if byName[name] == nil {
				byName[name] = &move{TopicPartition: name}
			}
			byName[name].betweenDirs = append(byName[name].betweenDirs, broker)
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b *move) int { return a.Compare(b.TopicPartition) })
}
