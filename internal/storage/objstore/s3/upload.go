package s3

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"gregor/internal/storage/objstore"
)

const (
	maxParts = 10_000
	// partsAtOnce is how many parts of one upload are read or sent at the same time.
	partsAtOnce = 4
	// smallBytes is the size below which an upload bypasses the memory limit for parts, so that a
	// small manifest does not queue behind large segments.
	smallBytes   = 256 << 10
	abortTimeout = 10 * time.Second
)

// errNoETag is returned if an upload's response has no ETag, as from a server that is not S3 and
// answers 200 to any request.
var errNoETag = fmt.Errorf("%w: the answer has no ETag, so it is not an S3 response; check the endpoint", objstore.ErrRefused)

// Put uploads an object, and buffers each part in memory. The buffer allows retries and an MD5
// check by the store, and ensures that the object is not completed before the body has ended
// without an error.
func (s *store) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if err := objstore.CheckKey(key); err != nil {
		return err
	}
	return s.describe("writing", key, s.put(ctx, key, body, size))
}

func (s *store) storageClass(ctx context.Context) string {
	if objstore.IsShortLived(ctx) {
		return ""
	}
	return s.o.StorageClass
}

func (s *store) put(ctx context.Context, key string, body io.Reader, size int64) error {
	options := minio.PutObjectOptions{StorageClass: s.storageClass(ctx)}
	if loan, isInMemory := objstore.Lend(body, size); isInMemory && size <= s.o.PartBytes {
		defer loan.End()
		return s.putLoan(ctx, key, loan, size, options)
	}
	lookAhead := int64(smallBytes)
	if size >= 0 {
		lookAhead = min(lookAhead, size+1)
	}
	source := &partReader{body: bufio.NewReaderSize(objstore.Sized(body, size), int(lookAhead)), left: size, partBytes: s.o.PartBytes}
	content, err := source.body.Peek(int(lookAhead))
	if err == io.EOF {
		return s.call(ctx, s.putRequest(key, content, options))
	}
	if err != nil {
		return err
	}
	content, last, err := s.readPart(ctx, source)
	if err != nil {
		return err
	}
	if !last {
		return s.putInParts(ctx, key, content, source)
	}
	defer func() { <-s.parts }()
	return s.call(ctx, s.putRequest(key, content, options))
}

// putLoan stores a body that is in memory already, and fits into one part. It counts as a part like
// any other, so that the uploads at once have the same limit.
func (s *store) putLoan(ctx context.Context, key string, loan *objstore.Loan, size int64, options minio.PutObjectOptions) error {
	if size >= smallBytes {
		if err := acquire(ctx, s.parts); err != nil {
			return err
		}
		defer func() { <-s.parts }()
	}
	sum := md5.New()
	if _, err := io.Copy(sum, loan.Reader()); err != nil {
		return err
	}
	return s.call(ctx, s.putRequestFrom(key, loan, size, base64.StdEncoding.EncodeToString(sum.Sum(nil)), options))
}

// readPart acquires a slot in s.parts, and reads the next part. On success the caller must release
// the slot. If the read hangs, the slot is released when ctx ends, so that other uploads can
// continue.
func (s *store) readPart(ctx context.Context, source *partReader) (content []byte, last bool, err error) {
	if err := acquire(ctx, s.parts); err != nil {
		return nil, false, err
	}
	keepSlot := context.AfterFunc(ctx, func() { <-s.parts })
	content, last, err = source.next()
	if !keepSlot() {
		return nil, false, context.Cause(ctx)
	}
	if err != nil {
		<-s.parts
	}
	return content, last, err
}

// putRequest returns a request that stores an object with a single PUT.
func (s *store) putRequest(key string, content []byte, options minio.PutObjectOptions) request {
	return s.putRequestFrom(key, bytes.NewReader(content), int64(len(content)), md5Of(content), options)
}

func (s *store) putRequestFrom(key string, content io.ReaderAt, size int64, sum string, options minio.PutObjectOptions) request {
	// The signed Content-MD5 header already protects the content, so skip the SHA-256.
	options.DisableContentSha256 = true
	return func(ctx context.Context, c *client) error {
		stored, err := c.PutObject(ctx, s.o.Bucket, key, io.NewSectionReader(content, 0, size), size, sum, "", options)
		if err == nil && stored.ETag == "" {
			return errNoETag
		}
		return err
	}
}

func md5Of(content []byte) string {
	sum := md5.Sum(content)
	return base64.StdEncoding.EncodeToString(sum[:])
}

func acquire(ctx context.Context, slots chan<- struct{}) error {
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// partReader cuts a body into parts.
type partReader struct {
	body      *bufio.Reader
	left      int64 // left is the number of unread bytes, or negative if unknown.
	partBytes int64
}

// next reads a part, and reports whether it is the last part.
func (r *partReader) next() (content []byte, last bool, err error) {
	size := r.partBytes
	if r.left >= 0 {
		size = min(size, r.left)
	}
	content = make([]byte, size)
	n, err := io.ReadFull(r.body, content)
	r.left -= int64(n)
	if err == nil {
		_, err = r.body.Peek(1)
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return content[:n], true, nil
	}
	return content, false, err
}

// putInParts performs a multipart upload. The semaphore s.parts limits the parts in memory. The
// caller must have acquired it for the first part, and putInParts releases it.
func (s *store) putInParts(ctx context.Context, key string, first []byte, source *partReader) error {
	var id string
	err := s.call(ctx, func(ctx context.Context, c *client) (err error) {
		id, err = c.NewMultipartUpload(ctx, s.o.Bucket, key, minio.PutObjectOptions{StorageClass: s.storageClass(ctx)})
		if err == nil && id == "" {
			return fmt.Errorf("%w: the answer names no upload, so it is not an S3 response; check the endpoint", objstore.ErrRefused)
		}
		return err
	})
	if err != nil {
		<-s.parts
		return err
	}
	parts, err := s.sendParts(ctx, key, id, first, source)
	if err == nil {
		err = s.call(ctx, func(ctx context.Context, c *client) error {
			_, err := c.CompleteMultipartUpload(ctx, s.o.Bucket, key, id, parts, minio.PutObjectOptions{})
			return err
		})
	}
	if err != nil {
		s.abortLater(key, id)
	}
	return err
}

// sendParts uploads all parts, and reads each part while the earlier parts are being sent.
//
// Each part in memory holds a slot of the semaphore s.parts, which all uploads share. This cannot
// deadlock: while an upload waits for a slot, its other parts are already being sent, and will free
// their slots.
func (s *store) sendParts(ctx context.Context, key, id string, content []byte, source *partReader) ([]minio.CompletePart, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var (
		sending sync.WaitGroup
		mu      sync.Mutex
		parts   []minio.CompletePart
	)
	own := make(chan struct{}, partsAtOnce)
	send := func(number int, content []byte) {
		sending.Go(func() {
			etag, err := s.sendPart(ctx, key, id, number, content)
			if err != nil {
				fail(err)
			}
			<-s.parts
			<-own
			mu.Lock()
			defer mu.Unlock()
			parts = append(parts, minio.CompletePart{PartNumber: number, ETag: etag})
		})
	}
	own <- struct{}{}
	send(1, content)
	for number, last := 2, false; !last && ctx.Err() == nil; number++ {
		if number > maxParts {
			fail(fmt.Errorf("%w: the object needs more than %d parts; raise their size", objstore.ErrRefused, maxParts))
			break
		}
		if acquire(ctx, own) != nil {
			break
		}
		var err error
		content, last, err = s.readPart(ctx, source)
		if err != nil {
			fail(err)
			break
		}
		send(number, content)
	}
	sending.Wait()
	slices.SortFunc(parts, func(a, b minio.CompletePart) int { return cmp.Compare(a.PartNumber, b.PartNumber) })
	return parts, context.Cause(ctx)
}

func (s *store) sendPart(ctx context.Context, key, id string, number int, content []byte) (etag string, err error) {
	options := minio.PutObjectPartOptions{Md5Base64: md5Of(content), DisableContentSha256: true}
	err = s.call(ctx, func(ctx context.Context, c *client) error {
		part, err := c.PutObjectPart(ctx, s.o.Bucket, key, id, number, bytes.NewReader(content), int64(len(content)), options)
		etag = part.ETag
		return err
	})
	return etag, err
}

// abortLater aborts a failed multipart upload in the background, because the store may hang. If
// that fails too, AbortUploads removes the parts later.
func (s *store) abortLater(key, id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	s.background.Go(func() {
		ctx, cancel := context.WithTimeout(s.ctx, abortTimeout)
		defer cancel()
		_ = s.abort(ctx, key, id)
	})
}

func (s *store) abort(ctx context.Context, key, id string) error {
	return s.call(ctx, func(ctx context.Context, c *client) error {
		err := c.AbortMultipartUpload(ctx, s.o.Bucket, key, id)
		if answerOf(err).Code == "NoSuchUpload" {
			return nil
		}
		return err
	})
}

func (s *store) AbortUploads(ctx context.Context, prefix string, before time.Time) (int, error) {
	aborted, err := s.abortUploads(ctx, prefix, before)
	return aborted, s.describe("removing unfinished uploads below", prefix, err)
}

func (s *store) abortUploads(ctx context.Context, prefix string, before time.Time) (int, error) {
	aborted := 0
	var afterKey, afterID string
	for {
		var page minio.ListMultipartUploadsResult
		err := s.call(ctx, func(ctx context.Context, c *client) (err error) {
			page, err = c.ListMultipartUploads(ctx, s.o.Bucket, prefix, afterKey, afterID, "", keysPerRequest)
			return err
		})
		if err != nil {
			return aborted, err
		}
		for _, upload := range page.Uploads {
			old, err := s.beganBefore(ctx, upload, before)
			// Do not rely on the server to filter by prefix, because uploads outside the prefix
			// belong to other applications.
			if err == nil && old && strings.HasPrefix(upload.Key, prefix) {
				err = s.abort(ctx, upload.Key, upload.UploadID)
				aborted++
			}
			if err != nil {
				return aborted, err
			}
		}
		if !page.IsTruncated || page.NextKeyMarker == afterKey && page.NextUploadIDMarker == afterID {
			return aborted, nil
		}
		afterKey = page.NextKeyMarker
		afterID = page.NextUploadIDMarker
	}
}

// beganBefore reports whether an upload is known to have begun before the given time. SeaweedFS
// reports no start time, so the time of the first part is used instead.
func (s *store) beganBefore(ctx context.Context, upload minio.ObjectMultipartInfo, before time.Time) (bool, error) {
	if !upload.Initiated.IsZero() {
		return upload.Initiated.Before(before), nil
	}
	old := false
	err := s.call(ctx, func(ctx context.Context, c *client) error {
		listed, err := c.ListObjectParts(ctx, s.o.Bucket, upload.Key, upload.UploadID, 0, 1)
		if answerOf(err).Code == "NoSuchUpload" {
			return nil
		}
		for _, part := range listed.ObjectParts {
			old = !part.LastModified.IsZero() && part.LastModified.Before(before)
		}
		return err
	})
	return old, err
}
