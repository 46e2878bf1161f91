package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"gregor/internal/auth/sasl"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Initiator logs in to servers, using a keytab or the ticket cache of kinit.
type Initiator struct {
	id         identity
	renewAfter float64 // fraction of a ticket's lifetime after which a new ticket is requested
	tickets    *tickets
}

// NewInitiator reads the settings and the login modules of a client.
func NewInitiator(s Settings, modules []sasl.LoginModule) (*Initiator, error) {
	id, err := readIdentity(s, modules)
	if err != nil {
		return nil, err
	}
	i := &Initiator{id: id, tickets: &tickets{byHost: map[string]ticket{}}}
	if id.principal == anyPrincipal {
		return nil, errors.New(`principal="*" can only accept logins; to log in at others, name one principal of the keytab`)
	}
	if id.service == "" {
		return nil, errors.New("sasl.kerberos.service.name is not set; set it to the first part of the brokers' principal, usually kafka")
	}
	const factor = "sasl.kerberos.ticket.renew.window.factor"
	if i.renewAfter, err = strconv.ParseFloat(cmp.Or(s(factor), "0.8"), 64); err != nil {
		return nil, fmt.Errorf("%s must be a number such as 0.8", factor)
	}
	if _, err := id.keys(); err != nil && !id.has("useTicketCache") {
		return nil, err
	}
	return i, nil
}

// Keep takes over the tickets of an older initiator with the same login module. old may be nil.
func (i *Initiator) Keep(old *Initiator) {
	if old != nil && maps.Equal(old.id.options, i.id.options) && old.id.service == i.id.service {
		i.tickets = old.tickets
	}
}

// Begin starts a login to a host. It contacts the KDC unless a recent ticket for the host is
// cached.
func (i *Initiator) Begin(host string) (sasl.Client, error) {
	t, err := i.ticketFor(strings.ToLower(strings.TrimSuffix(host, ".")))
	if err != nil {
		return nil, err
	}
	return &clientLogin{ticket: t}, nil
}

type clientLogin struct {
	ticket ticket
	session
}

func (c *clientLogin) Next(challenge []byte) (message []byte, done bool, err error) {
	if c.key.KeyValue == nil {
		message, err = c.showTicket()
		return message, false, err
	}
	if err := c.verify(serverSide, challenge); err != nil {
		return nil, false, err
	}
	message, err = c.sign(clientSide)
	return message, true, err
}

func (c *clientLogin) showTicket() ([]byte, error) {
	a, err := types.NewAuthenticator(c.ticket.realm, c.ticket.client)
	if err != nil {
		return nil, err
	}
	// The GSSAPI checksum consists of the length of the channel binding, an all-zero binding, and
	// the flags (RFC 4121, 4.1.1).
	a.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: []byte{0: 16, 20: gssapi.ContextFlagInteg, 23: 0}}
	c.session = session{c.ticket.key, uint32(a.SeqNumber)}
	req, err := messages.NewAPReq(c.ticket.Ticket, c.key, a)
	if err != nil {
		return nil, err
	}
	body, err := req.Marshal()
	if err != nil {
		return nil, err
	}
	return frame(requestKind, body)
}
