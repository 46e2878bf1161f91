package objstore

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

const (
	// MaxKeyBytes is the length of the longest key, as in S3.
	MaxKeyBytes = 1024
	// MaxSmallBytes is the size of the largest object that Load returns.
	MaxSmallBytes = 64 << 20
)

// CheckKey returns an error that wraps ErrRefused if key is not a valid object key.
func CheckKey(key string) error {
	if key == "" || len(key) > MaxKeyBytes {
		return fmt.Errorf("%w: a key must have 1 to %d bytes, and this one has %d", ErrRefused, MaxKeyBytes, len(key))
	}
	if !utf8.ValidString(key) || strings.ContainsRune(key, 0) {
		return fmt.Errorf("%w: the key %q is not text", ErrRefused, key)
	}
	// File systems and some proxies resolve "." and "..", so such a key could name an object
	// outside its prefix.
	for part := range strings.SplitSeq(key, "/") {
		if part == "." || part == ".." {
			return fmt.Errorf("%w: the key %q has the part %q", ErrRefused, key, part)
		}
	}
	return nil
}

// CheckRange checks the arguments of Get.
func CheckRange(offset, length int64) error {
	if offset < 0 || length < -1 || length > 0 && offset+length < 0 {
		return fmt.Errorf("%w: %d bytes from byte %d on are not a valid range", ErrRefused, length, offset)
	}
	return nil
}

// ReadSmall reads an object into memory, and fails if it exceeds [MaxSmallBytes]. Stores use it to
// implement Load.
func ReadSmall(body io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(body, MaxSmallBytes+1))
	if err != nil {
		return nil, err
	}
	if len(content) > MaxSmallBytes {
		return nil, fmt.Errorf("%w: the object has more than %d bytes", ErrRefused, MaxSmallBytes)
	}
	return content, nil
}

// Sized wraps the body of a Put, and fails unless the body has exactly size bytes. A size of -1
// allows any length. Errors of the body other than io.EOF are wrapped, so that a caller of
// io.ReadFull cannot mistake the body's io.ErrUnexpectedEOF for a normal end.
func Sized(body io.Reader, size int64) io.Reader {
	return &sizedReader{body: body, size: size}
}

type sizedReader struct {
	body io.Reader
	size int64
	read int64
	// err is kept so that all further reads return it too. Returning it once is not enough, because
	// io.ReadFull ignores an error from the Read that fills its buffer.
	err error
}

func (r *sizedReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.body.Read(p)
	r.read += int64(n)
	switch {
	case err != nil && err != io.EOF:
		r.err = fmt.Errorf("reading what is to be stored: %w", err)
	case r.size >= 0 && r.read > r.size:
		// The body is longer than announced. Do not pass on the excess bytes. A caller that has
		// read exactly r.size bytes then gets the error from its next Read, and not more data.
		n -= int(r.read - r.size)
		r.err = fmt.Errorf("the object has more than the %d bytes that were announced", r.size)
	case err == io.EOF && r.read < r.size:
		r.err = fmt.Errorf("the object ends after %d of the %d bytes that were announced", r.read, r.size)
	default:
		r.err = err
	}
	return n, r.err
}

// VersionOf returns the version of an object. Like an ETag of S3, it depends only on the content.
func VersionOf(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:16])
}
