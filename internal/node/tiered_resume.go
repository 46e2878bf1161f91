package node

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/replica"
	"gregor/internal/tiered"
	"gregor/internal/tiered/resume"
)

// A replica's log may lack records that are in the remote store, for example after an unclean
// election. This file connects the replicas to package resume, which checks for that.

func (n *Node) resumeOptions(p *tieredParts) resume.Options {
	return resume.Options{
		Image:         n.tiering.image.Load,
		Questions:     n.questionsForStore,
		Catalog:       p.feed,
		Bucket:        n.tiering.bucket,
		StateAt:       p.reader.StateAt,
		AwaitMetadata: n.awaitMetadata,
		Log:           n.logs.Part("tiered"),
		Board:         &n.problems,
	}
}

func (n *Node) questionsForStore() []resume.Question {
	var questions []resume.Question
	for _, p := range n.broker.replicas.Tiered() {
		if q, has := questionOf(p, n.tiering.image.Load()); has {
			questions = append(questions, q)
		}
	}
	return questions
}

// questionOf decides what must be checked against the remote store for the replica p: the log end
// offset, the log start offset, or gaps between the remote segments. It returns false if nothing
// needs a check.
func questionOf(p *replica.Partition, image *metadata.Image) (q resume.Question, has bool) {
	wait := p.Waits()
	c := p.Config()
	l := p.Log()
	q = resume.Question{Replica: p, Log: l, Timeout: -1}
	switch {
	case l == nil:
		return q, false
	case wait != nil:
		q.About = resume.End
		q.TierWait = *wait
		if !c.Restoring {
			q.Timeout = c.TierTimeout
			q.SwitchedOff = !c.Log.Tiering.Enabled
		}
		return q, true
	case !c.Log.Tiering.Enabled || l.EndOffset() == 0: // An empty log is checked once the replica leads or has records.
		return q, false
	case l.StartInDoubt() || l.OverruledStart() > 0:
		q.About = resume.Start
		return q, true
	}
	q.About = resume.Gaps
	q.CatalogLoss = resume.CatalogLoss(image, tiered.PartitionOf(l))
	return q, q.CatalogLoss > 0 && p.Leadership().Leads && l.HasRemotePart()
}

// Newest implements [replica.Tier].
func (t *tiering) Newest(topic string, id metadata.UUID, index int32) (offset int64, epoch int32, err error) {
	p := t.running()
	if p == nil {
		return -1, -1, errTieringNotStarted
	}
	settings := t.image.Load().Config(metadata.TopicConfig, topic)
	name := tiered.Partition{Topic: metadata.RemoteName(topic, settings), TopicID: id, Index: index}
	if err := p.feed.Reachable(name); err != nil {
		return -1, -1, err
	}
	view, err := p.feed.View(name)
	last, found := resume.Newest(view)
	if !found {
		return -1, -1, err
	}
	return last.Last, resume.LastEpoch(last), nil
}
