package doctor

import (
	"cmp"
	"context"
	"errors"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (v *visit) logDirs(ctx context.Context, s *sample) error {
	resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, v.conn)
	s.Time = time.Now()
	if err != nil {
		return err
	}
	if len(resp.Dirs) == 0 {
		return cmp.Or(kerr.ErrorForCode(resp.ErrorCode), request.ErrIncomplete)
	}
	unlisted := false
	s.tieredBytes = map[ident.TopicPartition]int64{}
	for _, d := range resp.Dirs {
		dir := logDir{Path: d.Dir, Offline: d.ErrorCode != 0, TotalBytes: d.TotalBytes, FreeBytes: d.UsableBytes}
		if !dir.Offline && dir.TotalBytes <= 0 {
			err = errors.New("the size of a disk is not known")
		}
		for _, t := range d.Topics {
			listed := v.facts.topic(t.Topic)
			unlisted = unlisted || listed == nil
			for _, p := range t.Partitions {
				dir.LogBytes += p.Size
				if listed != nil && listed.tiered() && !p.IsFuture {
					s.tieredBytes[at(t.Topic, p.Partition)] = p.Size
				}
			}
		}
		s.Dirs = append(s.Dirs, dir)
	}
	// DescribeLogDirs lists all topics, whereas Metadata lists only those that the user may
	// describe. If a topic appears only here, ACLs may be hiding it, so mark the topic checks as
	// incomplete.
	if unlisted && (v.broker.settings == nil || v.broker.settings["authorizer.class.name"] != "") {
		v.recordGap("", errors.New("some topics are new, or hidden from this user. Allow it Describe on all topics"), checksOfTopics()...)
	}
	return err
}
