package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// unsupportedError reports a request whose API key or version this server does not support.
type unsupportedError struct {
	key, version int16
	size         int // length of the request in bytes
	clientID     string
	old          bool // the version would be served with old.clients.enable=true
}

func (e *unsupportedError) Error() string {
	return fmt.Sprintf("unsupported request: key %d (%s) version %d", e.key, kmsg.NameForKey(e.key), e.version)
}

// isZooKeeper reports whether the request is ZooKeeper's connect request. Its protocol version, 0,
// lies where Kafka has the API key and version. With the usual 16-byte password it is 44 or 45
// bytes long, which is too short for a Produce request with a message.
func (e *unsupportedError) isZooKeeper() bool {
	return e.key == 0 && e.version == 0 && e.clientID == "" && (e.size == 44 || e.size == 45)
}

// httpMethods are the first four bytes of HTTP requests, including HTTP/2.
var httpMethods = []string{"GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "PRI "}

// describeInvalid describes what is wrong with bytes that are not a valid request. Most often the
// client speaks another protocol.
func describeInvalid(err error) string {
	if handshake, ok := errors.AsType[*handshakeError](err); ok {
		return handshake.explain()
	}
	if size, ok := errors.AsType[*wire.FrameSizeError](err); ok {
		first := binary.BigEndian.AppendUint32(nil, uint32(size.Size))
		switch {
		case first[0] == 0x16 && first[1] == 3: // record header of a TLS handshake
			return "the client speaks TLS, but this listener does not; set security.protocol=PLAINTEXT in the client"
		case slices.Contains(httpMethods, string(first)):
			return "the client speaks HTTP, but this port serves Kafka's protocol"
		}
	}
	if errors.Is(err, errNotLoggedIn) {
		return "the client does not log in, but this listener requires it; set security.protocol=SASL_PLAINTEXT or SASL_SSL in the client"
	}
	request, ok := errors.AsType[*unsupportedError](err)
	switch {
	case ok && request.old:
		return "the client uses an old request version; upgrade its library, or set old.clients.enable=true"
	case ok && request.isZooKeeper():
		return "the client speaks ZooKeeper's protocol, but this port serves Kafka's"
	}
	return "invalid request"
}
