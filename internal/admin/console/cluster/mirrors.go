package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/mirror"
)

// To is a [mirror.Client].
func (c *Client) To(broker int32) kmsg.Requestor {
	if broker == mirror.AnyBroker {
		return c
	}
	return c.At(broker)
}

// Mirrors returns the mirrors, with those of their topics that the user may see. The result is
// cached in s.
func (c *Client) Mirrors(ctx context.Context, s *State) ([]mirror.Mirror, error) {
	return s.mirrors.get(func() ([]mirror.Mirror, error) {
		ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
		defer cancel()
		status, err := mirror.Collect(ctx, c.To, mirror.Question{Kind: mirror.AskStatus})
		if errors.As(err, new(*mirror.Denied)) {
			err = kerr.ClusterAuthorizationFailed
		}
		for i := range status.Mirrors {
			m := &status.Mirrors[i]
			m.Topics = slices.DeleteFunc(m.Topics, func(t mirror.Topic) bool { return s.Topic(t.Name) == nil })
		}
		return status.Mirrors, err
	})
}

// MirrorOf returns the name of the mirror in which a topic is a read-only copy. It returns "" for
// other topics, and if the user may not see mirrors or the broker does not answer.
func (c *Client) MirrorOf(ctx context.Context, s *State, topic string) string {
	// Asking anyway would add a denial to the audit log whenever an ordinary user opens a topic.
	if !s.May(mirror.AskStatus.Needs()) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	answer, _ := mirror.Ask(ctx, c, mirror.Question{Kind: mirror.AskStatus, Topics: []string{topic}})
	for _, m := range answer.Mirrors {
		if slices.ContainsFunc(m.Topics, func(t mirror.Topic) bool { return t.Name == topic && !t.IsOpen() }) {
			return m.Name
		}
	}
	return ""
}
