package s3

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"gregor/internal/clock"
	"gregor/internal/objstore"
)

// What is known about the server's handling of If-Match and If-None-Match on writes.
const (
	conditionsUnknown int32 = iota
	conditionsEnforced
	conditionsMissing // it refuses them or, worse, ignores them
)

const (
	// settleTime is how long a writer waits for a rival's write, where the server has no conditions.
	settleTime = 2 * time.Second
	// impossibleVersion is the ETag of no object.
	impossibleVersion = "00000000000000000000000000000000"
)

func (s *store) Swap(ctx context.Context, key string, content []byte, version string) error {
	if err := objstore.CheckKey(key); err != nil {
		return err
	}
	return s.describe("writing", key, s.swap(ctx, key, bytes.Clone(content), version))
}

// swap is atomic if the server enforces conditions. The first call finds that out: it compares the version itself, and then writes
// under a condition that cannot hold. A server that stores the object anyway has done what was wanted, and is not trusted again.
//
// Without conditions, swap compares, writes, waits, and reads the object back. Of two rivals that have both passed the comparison, only
// the later one then finds its content, unless its write took longer than settleTime. In that case both succeed, and the earlier one
// learns of it with its next Load.
func (s *store) swap(ctx context.Context, key string, content []byte, version string) error {
	if s.conditions.Load() == conditionsEnforced {
		return s.putIf(ctx, key, content, version)
	}
	_, current, err := s.Load(ctx, key)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	if current != version {
		return objstore.ErrChanged
	}
	if s.conditions.Load() == conditionsUnknown {
		err := s.putIf(ctx, key, content, impossibleVersion)
		switch {
		case errors.Is(err, objstore.ErrChanged):
			s.conditions.Store(conditionsEnforced)
			return s.putIf(ctx, key, content, version)
		case err == nil:
			s.conditions.Store(conditionsMissing)
			return s.confirmLater(ctx, key, content)
		case !isUnsupported(answerOf(err)):
			return err
		}
		s.conditions.Store(conditionsMissing)
	}
	if err := s.call(ctx, s.putRequest(key, content, minio.PutObjectOptions{})); err != nil {
		return err
	}
	return s.confirmLater(ctx, key, content)
}

// putIf writes an object under the condition that it has a version.
func (s *store) putIf(ctx context.Context, key string, content []byte, version string) error {
	var options minio.PutObjectOptions
	if version == "" {
		options.SetMatchETagExcept("*")
	} else {
		options.SetMatchETag(version)
	}
	put := s.putRequest(key, content, options)
	tries := 0
	err := s.call(ctx, func(ctx context.Context, c *client) error {
		tries++
		return put(ctx, c)
	})
	if answerOf(err).StatusCode != http.StatusPreconditionFailed && !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	if tries == 1 || version == impossibleVersion {
		return objstore.ErrChanged
	}
	// The writer that came first may be an earlier try, whose answer was lost.
	return s.confirm(ctx, key, content)
}

func (s *store) confirmLater(ctx context.Context, key string, content []byte) error {
	if !clock.Sleep(ctx, settleTime) {
		return context.Cause(ctx)
	}
	return s.confirm(ctx, key, content)
}

// confirm returns ErrChanged unless an object has a content.
func (s *store) confirm(ctx context.Context, key string, content []byte) error {
	stored, _, err := s.Load(ctx, key)
	if errors.Is(err, objstore.ErrNotFound) || err == nil && !bytes.Equal(stored, content) {
		return objstore.ErrChanged
	}
	return err
}
