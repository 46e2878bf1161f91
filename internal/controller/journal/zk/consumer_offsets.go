package zk

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"gregor/internal/protocol/ident"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
)

// maxGroupSlashes limits the znodes that one offset needs, because each slash in a group id adds
// one.
const maxGroupSlashes = 10

// atConsumerOffset calls f with the znode in which version 0 of OffsetCommit stores an offset.
func (c *Client) atConsumerOffset(ctx context.Context, group string, at ident.TopicPartition, f func(s *session, p string) error) error {
	p := fmt.Sprintf("%s/%s/offsets/%s/%d", openPath, group, at.Topic, at.Partition)
	// The client chooses the group id. With ".." it could reach znodes outside of openPath, with
	// the permissions of the broker.
	if path.Clean(p) != p || strings.Count(group, "/") > maxGroupSlashes {
		return kerr.InvalidGroupID
	}
	err := c.inSession(ctx, func(s *session) error { return f(s, p) })
	if errors.Is(err, gozk.ErrInvalidPath) {
		return kerr.InvalidGroupID
	}
	return err
}

// SetConsumerOffset stores the offset of a group below /consumers.
func (c *Client) SetConsumerOffset(ctx context.Context, group string, at ident.TopicPartition, offset int64) error {
	data := strconv.AppendInt(nil, offset, 10)
	return c.atConsumerOffset(ctx, group, at, func(s *session, p string) error {
		set := func() (*gozk.Stat, error) { return s.conn.Set(c.path(p), data, anyVersion) }
		_, err := ask(ctx, s, set)
		if !errors.Is(err, gozk.ErrNoNode) {
			return err
		}
		if err := s.ensure(ctx, p, data); err != nil {
			return err
		}
		_, err = ask(ctx, s, set) // another broker may have created the znode first
		return err
	})
}

// ConsumerOffset returns the offset that a group has below /consumers.
func (c *Client) ConsumerOffset(ctx context.Context, group string, at ident.TopicPartition) (offset int64, found bool, err error) {
	err = c.atConsumerOffset(ctx, group, at, func(s *session, p string) error {
		n, err := s.find(ctx, p)
		if err != nil || len(n.data) == 0 {
			return err
		}
		offset, err = strconv.ParseInt(string(n.data), 10, 64)
		if err != nil {
			return fmt.Errorf("znode %s does not contain an offset", c.path(p))
		}
		found = true
		return nil
	})
	return offset, found, err
}

// OldConsumerGroups returns the groups that have znodes below /consumers.
func (r *Rebuilder) OldConsumerGroups(ctx context.Context) ([]string, error) {
	s, err := r.c.live(ctx)
	if err != nil {
		return nil, err
	}
	return s.list(ctx, openPath)
}
