package s3

import (
	"context"
	"net/http"
	"slices"

	"github.com/minio/minio-go/v7"

	"gregor/internal/storage/objstore"
)

func (s *store) Delete(ctx context.Context, keys ...string) error {
	for _, key := range keys {
		if err := objstore.CheckKey(key); err != nil {
			return err
		}
	}
	for batch := range slices.Chunk(keys, keysPerRequest) {
		left, err := s.deleteBulk(ctx, batch)
		if err != nil {
			return s.describe("deleting", left[0], err)
		}
		for _, key := range left {
			if err := s.deleteOne(ctx, key); err != nil {
				return s.describe("deleting", key, err)
			}
		}
	}
	return nil
}

// deleteBulk deletes objects with one bulk request, if the server supports that. It returns the
// keys whose deletion the server has not confirmed. After an error that list is never empty.
func (s *store) deleteBulk(ctx context.Context, keys []string) ([]string, error) {
	if len(keys) == 1 || s.noBulkDelete.Load() {
		return keys, nil
	}
	left := slices.Clone(keys)
	err := s.call(ctx, func(ctx context.Context, c *client) error {
		objects := make([]minio.ObjectInfo, len(left))
		for i, key := range left {
			objects[i].Key = key
		}
		results, err := c.RemoveObjectsWithIter(ctx, s.o.Bucket, slices.Values(objects), minio.RemoveObjectsOptions{})
		if err != nil {
			return err
		}
		deleted := map[string]bool{}
		for result := range results {
			if result.Err == nil || answerOf(result.Err).Code == "NoSuchKey" {
				deleted[result.ObjectName] = true
			} else if err == nil {
				err = result.Err
			}
		}
		left = slices.DeleteFunc(left, func(key string) bool { return deleted[key] })
		return err
	})
	if answer := answerOf(err); isUnsupported(answer) || answer.StatusCode == http.StatusMethodNotAllowed {
		s.noBulkDelete.Store(true)
		return left, nil
	}
	if len(left) == 0 {
		return nil, nil
	}
	return left, err
}

func (s *store) deleteOne(ctx context.Context, key string) error {
	return s.call(ctx, func(ctx context.Context, c *client) error {
		err := c.RemoveObject(ctx, s.o.Bucket, key, minio.RemoveObjectOptions{})
		if isNoSuchKey(answerOf(err)) {
			return nil
		}
		return err
	})
}
