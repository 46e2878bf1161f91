package service

import (
	"context"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/storage/log/logio"
)

// forksAtOnce is how many partitions look for their fork at the same time. Each may wait for a disk
// or for the remote store.
const forksAtOnce = 32

// logs describes the named topics for a reverse, as the topics of a mirror without a name.
func (s *Service) logs(ctx context.Context, names []string) mirror.Answer {
	image := s.o.Target.Image()
	var all mirror.Mirror
	var searches []func()
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		t := image.Topic(name)
		if t == nil {
			continue
		}
		mirrored := image.Mirrored(name)
		status := s.topicStatus(image, &all.Mirror, t, mirrored, nil)
		for i := range status.Partitions {
			at := &status.Partitions[i]
			at.Error = ""
			if mirrored != nil && !mirrored.IsClosed() {
				searches = append(searches, func() { s.addFork(ctx, t.ID, at) })
			}
		}
		all.Topics = append(all.Topics, status)
	}
	logio.Parallel(len(searches), forksAtOnce, func(i int) { searches[i]() })
	return mirror.Answer{Offset: image.Offset(), Responsible: responsibleIn(image), Mirrors: []mirror.Mirror{all}}
}

// addFork adds the fork to the status of a partition that was opened, or says why it is unknown.
func (s *Service) addFork(ctx context.Context, topic metadata.UUID, status *mirror.Partition) {
	p, err := s.o.Replicas.PartitionByID(topic, status.Partition)
	if err == nil {
		status.Detail.Fork, status.Detail.IsForkExact, err = p.Fork(ctx)
	}
	if err != nil {
		status.Error = err.Error()
	}
}
