package node

import (
	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/resume"
)

// This file connects the replicas whose logs may be incomplete with the remote store.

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
		wait := p.Waits()
		c := p.Config()
		q := resume.Question{Replica: p, Log: p.Log(), Timeout: -1}
		switch {
		case q.Log == nil:
		case wait != nil:
			q.Waits = true
			q.Wait = resume.Wait(*wait)
			if !c.Restoring {
				q.Timeout = c.TierTimeout
				q.SwitchedOff = !c.Log.Tiering.Enabled
			}
			questions = append(questions, q)
		case q.Log.EndOffset() == 0: // a log that replaces a lost one stays in doubt until it leads or has records
		case c.Log.Tiering.Enabled && (q.Log.StartInDoubt() || q.Log.OverruledStart() > 0):
			questions = append(questions, q)
		}
	}
	return questions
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
