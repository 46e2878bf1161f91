package wire

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
)

// ErrHeader means that a request header is invalid.
var ErrHeader = errors.New("invalid request header")

// ApiVersionsKey is the only API whose response header never has tags. So a client can read the
// answer to a version that the broker does not support (KIP-511).
const ApiVersionsKey = 18

// RequestHeader is a request header of version 1 or 2 (KIP-482). Version 0, which only
// ControlledShutdown v0 used, is not supported.
type RequestHeader struct {
	Key, Version  int16
	CorrelationID int32
	ClientID      string // "" for null
	HasClientID   bool
}

// ReadRequestHeader decodes the fields that all requests have. body is everything after the client
// id. In a flexible request it starts with the tags of the header, see SkipTags.
func ReadRequestHeader(frame []byte) (h RequestHeader, body []byte, err error) {
	return ReadNextHeader(frame, "")
}

// ReadNextHeader is like ReadRequestHeader, but avoids allocating a string if the client id is the
// same as in the previous request of the connection, as it usually is.
func ReadNextHeader(frame []byte, clientID string) (h RequestHeader, body []byte, err error) {
	if len(frame) < 10 {
		return h, nil, fmt.Errorf("%w: only %d bytes, at least 10 are needed", ErrHeader, len(frame))
	}
	h.Key = int16(binary.BigEndian.Uint16(frame))
	h.Version = int16(binary.BigEndian.Uint16(frame[2:]))
	h.CorrelationID = int32(binary.BigEndian.Uint32(frame[4:]))
	n := int(int16(binary.BigEndian.Uint16(frame[8:])))
	body = frame[10:]
	if n < -1 || n > len(body) {
		return h, nil, fmt.Errorf("%w: client id of %d bytes, but only %d are left", ErrHeader, n, len(body))
	}
	if n >= 0 {
		if string(body[:n]) != clientID { // this comparison does not allocate a string
			clientID = ident.Text(string(body[:n]))
		}
		h.ClientID, h.HasClientID = clientID, true
		body = body[n:]
	}
	return h, body, nil
}

// SkipTags returns the bytes after the tagged fields at the start of b.
func SkipTags(b []byte) ([]byte, error) {
	c := cursor{b: b}
	c.tags(nil)
	if c.err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHeader, c.err)
	}
	return c.b, nil
}

// AppendResponseHeader appends a response header, which starts with the correlation id. For a
// flexible response, an empty tag section follows (header version 1). The exception is ApiVersions,
// whose header never has tags.
func AppendResponseHeader(dst []byte, correlationID int32, resp kmsg.Response) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlationID))
	if resp.IsFlexible() && resp.Key() != ApiVersionsKey {
		dst = append(dst, 0)
	}
	return dst
}

// AppendResponse appends a complete response frame: length, header and body. Like
// [AppendResponseMessage] it truncates error messages that are too long, and returns nil if any
// other field is too long.
func AppendResponse(dst []byte, correlationID int32, resp kmsg.Response) []byte {
	at := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	dst = AppendResponseMessage(dst, correlationID, resp)
	if dst == nil {
		return nil
	}
	binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}
