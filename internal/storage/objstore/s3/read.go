package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"gregor/internal/storage/objstore"
)

// keysPerRequest is the maximum number of keys that S3 lists or deletes in one request.
const keysPerRequest = 1000

func (s *store) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if err := objstore.CheckKey(key); err != nil {
		return nil, err
	}
	if err := objstore.CheckRange(offset, length); err != nil {
		return nil, err
	}
	var options minio.GetObjectOptions
	switch {
	case length >= 0: // HTTP has no empty range, so ask for at least one byte.
		options.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+max(length-1, 0)))
	case offset > 0:
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	body := &download{store: s, key: key, body: http.NoBody}
	release, err := s.open(ctx, func(ctx context.Context, c *client) error {
		content, object, header, err := c.GetObject(ctx, s.o.Bucket, key, options)
		if answerOf(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return nil // the object ends before the offset
		}
		if err != nil {
			return err
		}
		left, err := bodyLength(header.Get("Content-Range"), object.Size, offset, length)
		if err != nil {
			_ = content.Close()
			return err
		}
		body.body = content
		body.left = left
		return nil
	})
	if err != nil {
		release()
		return nil, s.readError(ctx, key, err)
	}
	body.release = release
	return body, nil
}

// readError describes a failure to open an object. S3 answers 403 for a missing object unless the
// user may list the whole bucket, and many policies allow listing only below a prefix. So after a
// 403, readError lists the key to find out whether the object is missing.
func (s *store) readError(ctx context.Context, key string, err error) error {
	if answer := answerOf(err); answer.Code == "AccessDenied" && isFromS3(answer) {
		_, listErr := objstore.Find(ctx, s, key)
		if listErr != nil && !errors.Is(listErr, objstore.ErrRefused) {
			err = listErr
		}
	}
	return s.describe("reading", key, err)
}

// bodyLength checks that a response covers the requested byte range. It returns the number of bytes
// to read from the body, or -1 to read a body of unknown size to its end.
func bodyLength(contentRange string, contentLength, offset, length int64) (int64, error) {
	size := contentLength
	if contentRange == "" && (offset > 0 || size < 0 && length >= 0) {
		return 0, errors.New("the answer does not say which range of the object it has")
	}
	var first, last int64
	if contentRange != "" {
		_, err := fmt.Sscanf(contentRange, "bytes %d-%d/%d", &first, &last, &size)
		if err != nil || first != offset || size < 0 {
			return 0, fmt.Errorf("the answer has the range %.80q, which does not begin at byte %d", contentRange, offset)
		}
		size = max(size-offset, 0)
	}
	if length >= 0 {
		size = min(size, length)
	}
	if contentRange != "" && last-first+1 < size {
		return 0, fmt.Errorf("the answer has the range %.80q, which is shorter than the %d bytes that were asked for", contentRange, size)
	}
	return size, nil
}

// download is the reader that Get returns for an object's content.
type download struct {
	store   *store
	key     string
	body    io.ReadCloser
	left    int64 // left is the number of bytes still to read, or -1 if unknown.
	release func()
}

func (d *download) Read(p []byte) (int, error) {
	if d.left == 0 {
		return 0, io.EOF
	}
	if d.left > 0 && int64(len(p)) > d.left {
		p = p[:d.left]
	}
	n, err := d.body.Read(p)
	if d.left > 0 {
		d.left -= int64(n)
	}
	// The response was cut short. Do not return io.ErrUnexpectedEOF, because a caller that uses
	// io.ReadFull would mistake it for the normal end of the object.
	if err == io.EOF && d.left > 0 || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the connection was closed before the end of the answer")
	}
	if err != io.EOF {
		err = d.store.describe("reading", d.key, err)
	}
	return n, err
}

func (d *download) Close() error {
	defer d.release()
	return d.body.Close()
}

func (s *store) Load(ctx context.Context, key string) ([]byte, string, error) {
	if err := objstore.CheckKey(key); err != nil {
		return nil, "", err
	}
	var content []byte
	var version string
	err := s.call(ctx, func(ctx context.Context, c *client) error {
		body, object, _, err := c.GetObject(ctx, s.o.Bucket, key, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		if object.ETag == "" {
			return errNoETag
		}
		version = object.ETag
		content, err = objstore.ReadSmall(body)
		return err
	})
	if err != nil {
		return nil, "", s.readError(ctx, key, err)
	}
	return content, version, nil
}

func (s *store) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[objstore.Object, error] {
	return func(yield func(objstore.Object, error) bool) {
		last := after
		for {
			page, err := s.listPage(ctx, prefix, last)
			if err != nil {
				yield(objstore.Object{}, s.describe("listing", prefix, err))
				return
			}
			for _, object := range page {
				// Some servers and consoles show directories as empty objects.
				isDirectory := object.Size == 0 && strings.HasSuffix(object.Key, "/")
				if !isDirectory && !yield(object, nil) {
					return
				}
			}
			if len(page) < keysPerRequest {
				return
			}
			last = page[len(page)-1].Key
		}
	}
}

// listPage returns the next keysPerRequest objects after a key, or fewer at the end of the listing.
// If the server sends shorter pages, listPage makes several requests.
func (s *store) listPage(ctx context.Context, prefix, after string) ([]objstore.Object, error) {
	var page []objstore.Object
	options := minio.ListObjectsOptions{Prefix: prefix, StartAfter: after, Recursive: true, MaxKeys: keysPerRequest, FetchOwner: new(false)}
	err := s.call(ctx, func(ctx context.Context, c *client) error {
		page = page[:0]
		seen := map[string]bool{after: true}
		for object := range c.ListObjectsIter(ctx, s.o.Bucket, options) {
			if object.Err != nil {
				return object.Err
			}
			if seen[object.Key] || !strings.HasPrefix(object.Key, prefix) {
				return fmt.Errorf("the listing has the key %.200q twice or outside of its prefix", object.Key)
			}
			seen[object.Key] = true
			archived := object.StorageClass == "GLACIER" || strings.Contains(strings.ToUpper(object.StorageClass), "ARCHIVE")
			page = append(page, objstore.Object{Key: object.Key, Size: object.Size, Modified: object.LastModified, Archived: archived})
			if len(page) == keysPerRequest {
				return nil
			}
		}
		// minio-go ends a listing without an error when its context ends.
		return ctx.Err()
	})
	return page, err
}
