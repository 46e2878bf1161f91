package service

import (
	"context"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/storage/log/logio"
)

// searchesAtOnce is how many partitions look for their fork or their size at the same time. Each
// may wait for a disk or for the remote store.
const searchesAtOnce = 32

// logs describes the named topics as those of one mirror, which has no name in a reverse.
func (s *Service) logs(ctx context.Context, q mirror.Question) mirror.Answer {
	image := s.o.Target.Image()
	all := mirror.Mirror{Mirror: metadata.Mirror{Name: q.Mirror}}
	var searches []func()
	for _, name := range slices.Compact(slices.Sorted(slices.Values(q.Topics))) {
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
			} else if q.Mirror != "" && at.Detail.Start > 0 {
				searches = append(searches, func() { at.Detail.Bytes = s.sizeOf(t.ID, at.Partition) })
			}
		}
		all.Topics = append(all.Topics, status)
	}
	logio.Parallel(len(searches), searchesAtOnce, func(i int) { searches[i]() })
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

// sizeOf returns the size of a partition's records, or [mirror.Unknown].
func (s *Service) sizeOf(topic metadata.UUID, index int32) int64 {
	p, err := s.o.Replicas.PartitionByID(topic, index)
	if err != nil {
		return mirror.Unknown
	}
	bytes, err := p.ReadableBytes()
	if err != nil {
		return mirror.Unknown
	}
	return bytes
}
