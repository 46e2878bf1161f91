package kerberos

import (
	"bytes"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

var errMalformed = errors.New("invalid Kerberos data")

// The first message of each side begins with the Kerberos 5 object identifier, followed by a token
// id (RFC 4121, 4.1).
const (
	mechanismID = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"
	requestKind = mechanismID + "\x01\x00"
	replyKind   = mechanismID + "\x02\x00"
)

func frame(kind string, body []byte) ([]byte, error) {
	return asn1.Marshal(asn1.RawValue{Class: asn1.ClassApplication, IsCompound: true, Bytes: append([]byte(kind), body...)})
}

func unframe(kind string, message []byte) ([]byte, error) {
	var outer asn1.RawValue
	_, err := asn1.Unmarshal(message, &outer)
	body, ok := bytes.CutPrefix(outer.Bytes, []byte(kind))
	if err != nil || !ok {
		return nil, errMalformed
	}
	return body, nil
}

// session is the state that client and server share after the first message. To end the login, each
// side signs a "no security layer" message with the session key, which proves that it has that key.
type session struct {
	key      types.EncryptionKey
	sequence uint32
}

// side contains the flags and key usage that mark a signed message as the client's or the server's.
type side struct {
	flags byte
	usage uint32
}

var (
	clientSide = side{0, keyusage.GSSAPI_INITIATOR_SEAL}
	serverSide = side{1, keyusage.GSSAPI_ACCEPTOR_SEAL}
)

// noLayer is the bit that selects "no security layer" in the last GSSAPI messages (RFC 4752).
const noLayer = 1

func (s session) sign(by side) ([]byte, error) {
	// The older encryption types use a different token format.
	if !isAES(s.key.KeyType) {
		return nil, fmt.Errorf("the session key has the encryption type %s; only AES is supported", enctypeName(s.key.KeyType))
	}
	token := gssapi.WrapToken{Flags: by.flags, SndSeqNum: uint64(s.sequence), Payload: []byte{noLayer, 0, 0, 0}}
	if err := token.SetCheckSum(s.key, by.usage); err != nil {
		return nil, err
	}
	token.EC = uint16(len(token.CheckSum))
	return token.Marshal()
}

func (s session) verify(by side, message []byte) error {
	if len(message) <= gssapi.HdrLen {
		return errMalformed
	}
	// Undo the rotation that Windows applies to the bytes after the header (RFC 4121, 4.2.5).
	head, body := message[:gssapi.HdrLen], message[gssapi.HdrLen:]
	rotated := int(binary.BigEndian.Uint16(head[6:])) % len(body)
	var token gssapi.WrapToken
	if err := token.Unmarshal(slices.Concat(head, body[rotated:], body[:rotated]), by == serverSide); err != nil {
		return errMalformed
	}
	// Discard the error of Verify, because its text contains the correct signature.
	if ok, _ := token.Verify(s.key, by.usage); !ok {
		return errors.New("the other side does not have the session key")
	}
	if len(token.Payload) < 4 || token.Payload[0]&noLayer == 0 {
		return errors.New("the other side wants a security layer of SASL; use TLS instead")
	}
	return nil
}
