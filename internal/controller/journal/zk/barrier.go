package zk

import (
	"context"
	"errors"
	"fmt"
)

// CommittedEnd returns an offset above all records that were committed before the call.
func (c *Client) CommittedEnd(ctx context.Context) (end int64, err error) {
	if c.Contact() < 0 {
		return 0, errors.New("this broker has no connection to ZooKeeper, or may not read the metadata there")
	}
	err = c.inSession(ctx, func(s *session) error {
		// Send a ZooKeeper multi that changes nothing, so that the read below cannot be stale. A
		// multi succeeds only with a majority of the ensemble. ZooKeeper's sync operation would not
		// be enough, because even a deposed ZooKeeper leader may answer it.
		if err := s.multi(ctx, ops{s.check(headPath, anyVersion)}); err != nil {
			return err
		}
		n, err := s.get(ctx, headPath)
		if err != nil {
			return err
		}
		h, err := parseHead(n.data)
		end = h.EndOffset
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("cannot read in ZooKeeper where the metadata log ends: %w", err)
	}
	return end, nil
}
