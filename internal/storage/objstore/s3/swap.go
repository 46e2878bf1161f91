package s3

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"gregor/internal/base/clock"
	"gregor/internal/storage/objstore"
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

// LacksConditions is for [objstore.LacksConditions].
func (s *store) LacksConditions() bool { return s.conditions.Load() == conditionsMissing }

// swap is atomic if the server enforces conditions. The first call finds that out: it compares the version itself, and then writes
// under a condition that cannot hold. A server that stores the object anyway has done what was wanted, and is not trusted again.
//
// Without conditions, swap compares, writes, waits, and reads the object back. Of two rivals that have both passed the comparison, only
// the later one then finds its content, unless its write took longer than settleTime. In that case both succeed, and the earlier one
// learns of it with its next Load.
func (s *store) swap(ctx context.Context, key string, content []byte, version string) error {
	if s.conditions.Load() == conditionsEnforced {
		return s.swapAtomically(ctx, key, content, version)
	}
	if err := s.compare(ctx, key, version); err != nil {
		return err
	}
	if s.conditions.Load() == conditionsUnknown {
		err := s.putIf(ctx, key, content, impossibleVersion, false)
		switch {
		case errors.Is(err, objstore.ErrChanged):
			s.conditions.Store(conditionsEnforced)
			return s.swapAtomically(ctx, key, content, version)
		case err == nil:
			s.conditions.Store(conditionsMissing)
			return s.confirmLater(ctx, key, content)
		case version == "" && answerOf(err).Code == "AccessDenied":
			// The server may say that of any missing object. It has not ignored the condition, at least.
			return s.swapAtomically(ctx, key, content, version)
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

// compare returns ErrChanged unless an object has a version.
func (s *store) compare(ctx context.Context, key, version string) error {
	_, current, err := s.Load(ctx, key)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	if current != version {
		return objstore.ErrChanged
	}
	return nil
}

// swapAtomically is for a server that refuses a wrong condition. It may turn out to refuse a right one too, and then has no conditions.
func (s *store) swapAtomically(ctx context.Context, key string, content []byte, version string) (err error) {
	if version == "" {
		err = s.putIf(ctx, key, content, version, false)
	} else {
		err = s.replace(ctx, key, content, version)
	}
	if isUnsupported(answerOf(err)) || errors.Is(err, errNoMatch) && !s.hasMatched.Load() {
		s.conditions.Store(conditionsMissing)
		return s.swap(ctx, key, content, version)
	}
	return err
}

var errNoMatch = errors.New("the store refuses If-Match with the ETag that it reports, with and without quotes")

// replace tries both forms of If-Match. HTTP wants the ETag in quotes, but some releases of Ceph compare those too.
func (s *store) replace(ctx context.Context, key string, content []byte, version string) error {
	known := s.bareETags.Load()
	for _, bare := range []bool{known, !known} {
		err := s.putIf(ctx, key, content, version, bare)
		if err == nil {
			s.bareETags.Store(bare)
			s.hasMatched.Store(true)
		}
		if !errors.Is(err, objstore.ErrChanged) {
			return err
		}
		if err := s.compare(ctx, key, version); err != nil {
			return err
		}
	}
	return errNoMatch
}

// putIf writes an object under the condition that it has a version.
func (s *store) putIf(ctx context.Context, key string, content []byte, version string, bare bool) error {
	var options minio.PutObjectOptions
	if version == "" {
		options.SetMatchETagExcept("*")
	} else {
		options.SetMatchETag(version)
	}
	if bare {
		// minio-go has no option for this, and signs the header. Header shares its values with the options.
		options.Header()["If-Match"][0] = version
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
