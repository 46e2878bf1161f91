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

// The values of store.conditions, which records whether the server enforces If-Match and
// If-None-Match on writes.
const (
	conditionsUnknown int32 = iota
	conditionsEnforced
	conditionsMissing // The server refuses or ignores conditional writes.
)

const (
	// settleTime is how long Swap waits for a competing write to arrive, on a server without
	// conditional writes.
	settleTime = 2 * time.Second
	// impossibleVersion is an ETag that matches no object.
	impossibleVersion = "00000000000000000000000000000000"
)

func (s *store) Swap(ctx context.Context, key string, content []byte, version string) error {
	if err := objstore.CheckKey(key); err != nil {
		return err
	}
	return s.describe("writing", key, s.swap(ctx, key, bytes.Clone(content), version))
}

// LacksConditions reports whether the server has turned out not to enforce conditional writes.
func (s *store) LacksConditions() bool { return s.conditions.Load() == conditionsMissing }

// swap replaces an object if it still has the given version. The replacement is atomic only if the
// server enforces conditional writes.
//
// The first call tests the server. It checks the version with a read, and then writes with a
// condition that cannot hold. If the write succeeds, the server ignores conditions. The test is
// harmless, because the object was to be written anyway.
//
// Without conditional writes, swap checks the version, writes, waits for settleTime, and reads the
// object back. If two writers both pass the check, only the later writer reads its own content
// back. But if the later write takes longer than settleTime, both succeed, and the earlier writer
// notices only at its next Load.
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
			// Some servers return AccessDenied for If-Match on an object that does not exist. A
			// server that ignored the condition would have accepted the write, so assume that this
			// one enforces conditions.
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

// compare returns ErrChanged unless the object has the given version.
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

// swapAtomically replaces an object if it still has the given version, using a conditional write.
// If the server turns out not to support conditional writes, it falls back to a swap that is not
// atomic.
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

// replace overwrites an object with If-Match, trying the ETag both with and without quotes. HTTP
// requires the quotes, but some releases of Ceph treat them as part of the ETag.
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

// putIf writes an object on the condition that it has the given version. If bare is set, the ETag
// is sent without quotes.
func (s *store) putIf(ctx context.Context, key string, content []byte, version string, bare bool) error {
	var options minio.PutObjectOptions
	if version == "" {
		options.SetMatchETagExcept("*")
	} else {
		options.SetMatchETag(version)
	}
	if bare {
		// minio-go always quotes the ETag, and the header cannot be changed once the request is
		// signed. But the result of options.Header() shares memory with options, so this assignment
		// removes the quotes.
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
	// The write was retried. An earlier attempt may have changed the version, and only its response
	// was lost. So check whether the object has the new content.
	return s.confirm(ctx, key, content)
}

func (s *store) confirmLater(ctx context.Context, key string, content []byte) error {
	if !clock.Sleep(ctx, settleTime) {
		return context.Cause(ctx)
	}
	return s.confirm(ctx, key, content)
}

// confirm returns ErrChanged unless the object has the given content.
func (s *store) confirm(ctx context.Context, key string, content []byte) error {
	stored, _, err := s.Load(ctx, key)
	if errors.Is(err, objstore.ErrNotFound) || err == nil && !bytes.Equal(stored, content) {
		return objstore.ErrChanged
	}
	return err
}
