package forward

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"

	"gregor/internal/controller"
	"gregor/internal/protocol/logreport"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// clientID is the client id of the broker's requests to a controller.
const clientID = "gregor-forwarder"

// isNodeRequest reports whether req is of a type that brokers and controllers send on their own
// behalf. These requests must be sent directly, because controllers refuse them inside an Envelope.
func isNodeRequest(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.BrokerRegistrationRequest, *kmsg.BrokerHeartbeatRequest, *kmsg.AlterPartitionRequest, *kmsg.AllocateProducerIDsRequest,
		*kmsg.AssignReplicasToDirsRequest, *kmsg.ControllerRegistrationRequest, *kmsg.UpdateRaftVoterRequest, *logreport.Request:
		return true
	}
	return false
}

// wrap puts the request of a client into an Envelope (KIP-590): the request with its header but
// without its length, and the principal and the address of the client. It returns nil if a field is
// too long; [wire.TooLong] says which.
func wrap(from controller.Caller, req kmsg.Request) *kmsg.EnvelopeRequest {
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(from.ClientID)).AppendRequest(nil, req, 0)
	if frame == nil {
		return nil
	}
	e := kmsg.NewPtrEnvelopeRequest()
	e.RequestData = frame[4:]
	e.RequestPrincipal = appendPrincipal(nil, from.Principal)
	e.ClientHostAddress = hostAddress(from.ClientHost)
	return e
}

// unwrap decodes the response to req. An error code of the Envelope itself is returned as a
// *kerr.Error. Any other error means that the response cannot be decoded.
func unwrap(req kmsg.Request, e *kmsg.EnvelopeResponse) (kmsg.Response, error) {
	if err := kerr.ErrorForCode(e.ErrorCode); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	b := e.ResponseData
	if len(b) < 4 {
		return nil, fmt.Errorf("invalid response of %d bytes in an Envelope", len(b))
	}
	// Skip the correlation id.
	b = b[4:]
	if resp.IsFlexible() {
		rest, err := wire.SkipTags(b)
		if err != nil {
			return nil, fmt.Errorf("cannot decode the response in an Envelope: %w", err)
		}
		b = rest
	}
	_, err := wire.ResponseShapes().Check(req.Key(), req.GetVersion(), b)
	if err == nil {
		err = resp.ReadFrom(b)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot decode the response to %s in an Envelope: %w", kmsg.NameForKey(req.Key()), err)
	}
	return resp, nil
}

// appendPrincipal encodes "Type:name" like Kafka's DefaultKafkaPrincipalBuilder: the version 0,
// followed by DefaultPrincipalData of that version.
func appendPrincipal(b []byte, principal string) []byte {
	kind, name, ok := strings.Cut(principal, ":")
	if !ok {
		kind, name = "User", principal
	}
	b = append(b, 0, 0)
	b = appendCompact(b, kind)
	b = appendCompact(b, name)
	return append(b, 0, 0) // not authenticated by token; no tags
}

func appendCompact(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s)+1)), s...)
}

// hostAddress converts a client address such as "/127.0.0.1" to its 4 or 16 bytes. It returns the
// loopback address for a request without a client.
func hostAddress(host string) []byte {
	a, err := netip.ParseAddr(strings.TrimPrefix(host, "/"))
	if err != nil {
		return []byte{127, 0, 0, 1}
	}
	return a.Unmap().WithZone("").AsSlice()
}

// Sender returns the principal and the address of the client in an Envelope. If they cannot be
// decoded, the error is the *kerr.Error that Kafka's controllers return.
func Sender(e *kmsg.EnvelopeRequest) (principal, clientHost string, err error) {
	addr, ok := netip.AddrFromSlice(e.ClientHostAddress)
	if !ok {
		return "", "", kerr.InvalidRequest
	}
	if principal, ok = readPrincipal(e.RequestPrincipal); !ok {
		return "", "", kerr.PrincipalDeserializationFailure
	}
	return principal, "/" + addr.String(), nil
}

func readPrincipal(b []byte) (string, bool) {
	if len(b) < 2 || b[0] != 0 || b[1] != 0 {
		return "", false
	}
	kind, b, ok := readCompact(b[2:])
	if !ok {
		return "", false
	}
	name, b, ok := readCompact(b)
	// Two more fields must follow the name: the flag tokenAuthenticated, and the tags.
	if !ok || len(b) < 2 {
		return "", false
	}
	return kind + ":" + name, true
}

// readCompact decodes a compact string of at most 32767 bytes, the limit for all of Kafka's
// strings.
func readCompact(b []byte) (s string, rest []byte, ok bool) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n == 0 || n > 1<<15 || n-1 > uint64(len(b)-size) {
		return "", nil, false
	}
	b = b[size:]
	return string(b[:n-1]), b[n-1:], true
}
