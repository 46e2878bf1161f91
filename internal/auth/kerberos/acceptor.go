package kerberos

import (
	"encoding/asn1"
	"fmt"
	"time"

	"gregor/internal/auth/sasl"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Acceptor checks the tickets of clients. It never asks the key distribution center (KDC).
type Acceptor struct {
	id      identity
	rules   []rule
	replays *Replays
}

// NewAcceptor reads the settings and the login modules of a listener.
func NewAcceptor(s Settings, modules []sasl.LoginModule) (*Acceptor, error) {
	id, err := readIdentity(s, modules)
	if err != nil {
		return nil, err
	}
	if _, err := id.keys(); err != nil {
		return nil, err
	}
	rules, err := parseRules(s(rulesKey))
	if err != nil {
		return nil, err
	}
	return &Acceptor{id, rules, &Replays{}}, nil
}

// Keep makes this acceptor reuse the replay cache of the acceptor that it replaces, which may be
// nil.
func (a *Acceptor) Keep(old *Acceptor) {
	if old != nil {
		a.replays = old.replays
	}
}

// Share makes a new acceptor use a shared replay cache, so that a login at one acceptor cannot be
// replayed at another.
func (a *Acceptor) Share(replays *Replays) { a.replays = replays }

// OnKeytab registers a callback that receives the result of each keytab read during a login. Call
// it before the acceptor is used.
func (a *Acceptor) OnKeytab(read func(error)) { a.id.keytabRead = read }

// Begin starts the server side of a login.
func (a *Acceptor) Begin() sasl.Server {
	s := &serverLogin{Acceptor: a}
	s.step = s.checkTicket
	return s
}

type serverLogin struct {
	*Acceptor
	session
	step      func(message []byte) (answer []byte, err error) // handles the next message; nil once the login has ended
	principal string
	user      string
}

func (s *serverLogin) Claimed() string   { return s.principal }
func (s *serverLogin) Terms() sasl.Terms { return sasl.Terms{} }

func (s *serverLogin) Next(message []byte) (answer []byte, user string, err error) {
	if s.step == nil {
		return nil, "", fmt.Errorf("%w: the login is over", sasl.ErrRefused)
	}
	err = catchPanic(func() (err error) {
		answer, err = s.step(message)
		return err
	})
	if err != nil {
		s.step = nil
		return nil, "", fmt.Errorf("%w: %w", sasl.ErrRefused, err)
	}
	if s.step == nil {
		user = s.user
	}
	return answer, user, nil
}

func (s *serverLogin) checkTicket(message []byte) ([]byte, error) {
	var req messages.APReq
	if body, err := unframe(requestKind, message); err != nil || req.Unmarshal(body) != nil {
		return nil, errMalformed
	}
	if err := s.verifyRequest(&req); err != nil {
		return nil, err
	}
	defaults := s.id.config.LibDefaults
	// Take the client's name from the ticket, which the KDC has sealed. The client writes the
	// authenticator itself, and could put any name there.
	ticket := &req.Ticket.DecryptedEncPart
	s.principal = ticket.CName.PrincipalNameString() + "@" + ticket.CRealm
	// Check for a replay only after verification, so that a client without a valid ticket cannot
	// fill the cache.
	if err := s.replays.add(req.EncryptedAuthenticator.Cipher, time.Now(), defaults.Clockskew); err != nil {
		return nil, err
	}
	user, err := userName(s.rules, ticket.CName.NameString, ticket.CRealm, defaults.DefaultRealm)
	if err != nil {
		return nil, err
	}
	s.user = user
	s.session = session{ticket.Key, uint32(req.Authenticator.SeqNumber)}
	if own := req.Authenticator.SubKey; len(own.KeyValue) > 0 {
		s.key = own
	}
	if !types.IsFlagSet(&req.APOptions, flags.APOptionMutualRequired) {
		return s.offer(nil)
	}
	s.step = s.offer
	return mutualReply(&req)
}

// verifyRequest decrypts the ticket and the authenticator. It checks that they are currently valid,
// and that all keys use permitted encryption types.
func (a *Acceptor) verifyRequest(req *messages.APReq) error {
	config := a.id.config
	if err := config.checkEnctype("the ticket", req.Ticket.EncPart.EType); err != nil {
		return err
	}
	key, err := a.id.keyFor(&req.Ticket)
	if err != nil {
		return err
	}
	if ok, err := req.Verify(key, config.LibDefaults.Clockskew, ownAddress(req.Ticket, key), nil); !ok {
		return fmt.Errorf("the ticket is not valid for %s: %w", a.id, err)
	}
	if err := config.checkEnctype("the session key", req.Ticket.DecryptedEncPart.Key.KeyType); err != nil {
		return err
	}
	if own := req.Authenticator.SubKey; len(own.KeyValue) > 0 {
		return config.checkEnctype("the client's subkey", own.KeyType)
	}
	return nil
}

// ownAddress returns the first client address in a ticket, if there is one. Passing it to gokrb5
// disables that library's address check. Kafka does not check the address either, and behind NAT or
// a load balancer the check could not work.
func ownAddress(t messages.Ticket, key *keytab.Keytab) types.HostAddress {
	if t.DecryptEncPart(key, nil) != nil || len(t.DecryptedEncPart.CAddr) == 0 {
		return types.HostAddress{}
	}
	return t.DecryptedEncPart.CAddr[0]
}

// mutualReply builds the AP-REP message, which proves to the client that this server could decrypt
// the ticket.
func mutualReply(req *messages.APReq) ([]byte, error) {
	a := &req.Authenticator
	proof, err := asn1.Marshal(messages.EncAPRepPart{CTime: a.CTime, Cusec: a.Cusec, SequenceNumber: a.SeqNumber})
	if err != nil {
		return nil, err
	}
	sealed, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(proof, asnAppTag.EncAPRepPart),
		req.Ticket.DecryptedEncPart.Key, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	reply, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: sealed})
	if err != nil {
		return nil, err
	}
	return frame(replyKind, asn1tools.AddASNAppTag(reply, asnAppTag.APREP))
}

func (s *serverLogin) offer([]byte) ([]byte, error) {
	s.step = s.finish
	return s.sign(serverSide)
}

// finish verifies the client's last message. As in Kafka, the authorization id in the message is
// ignored.
func (s *serverLogin) finish(message []byte) ([]byte, error) {
	s.step = nil
	return []byte{}, s.verify(clientSide, message)
}
