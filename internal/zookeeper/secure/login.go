package secure

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/neterr"
	"gregor/internal/zookeeper/proto"
)

// conn is a connection that performs the SASL login inside its first Read, after it has received
// the connect response. The ZooKeeper client is still waiting for that response, so it sends
// nothing during the login and needs no SASL support.
type conn struct {
	net.Conn
	login *sasl.Credentials // nil: no login

	begun bool
	ready []byte // bytes received during the login that the caller has yet to read
	err   error
}

func (c *conn) Read(b []byte) (int, error) {
	if !c.begun {
		c.begun = true
		c.err = c.begin()
	}
	if len(c.ready) > 0 {
		n := copy(b, c.ready)
		c.ready = c.ready[n:]
		return n, nil
	}
	if c.err != nil {
		return 0, c.err
	}
	return c.Conn.Read(b)
}

// maxAnswerBytes limits how many bytes are accepted from a server before the login is complete.
const maxAnswerBytes = 64 << 10

var errNoZooKeeper = errors.New(
	"the server does not speak ZooKeeper's protocol; if this is its port for TLS, set zookeeper.ssl.client.enable=true")

// frame reads one message, and returns it including its length prefix.
func (c *conn) frame() ([]byte, error) {
	head := make([]byte, 4)
	if _, err := io.ReadFull(c.Conn, head); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head)
	if n > maxAnswerBytes {
		return nil, errNoZooKeeper
	}
	b := append(head, make([]byte, n)...)
	_, err := io.ReadFull(c.Conn, b[4:])
	return b, err
}

// begin reads the connect response, and logs in if the server has granted a session.
func (c *conn) begin() error {
	first, err := c.frame()
	// with TLS 1.3, a refused certificate shows only after the handshake
	if alert := neterr.TLSAlert(err); alert != nil {
		return fmt.Errorf(
			"the ZooKeeper server refuses the client's certificate: %w; it wants one in zookeeper.ssl.keystore that it trusts", alert)
	}
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("the server closed the connection; if this is its port for TLS, set zookeeper.ssl.client.enable=true: %w", err)
	}
	if err != nil {
		return err
	}
	welcome, err := proto.DecodeConnectResponse(first[4:])
	if err != nil {
		return errNoZooKeeper
	}
	if c.login != nil && welcome.SessionID != 0 && welcome.TimeoutMs > 0 {
		if err := c.logIn(); err != nil {
			return fmt.Errorf("user %s cannot log in at ZooKeeper: %w", c.login.User, err)
		}
	}
	c.ready = append(first, c.ready...)
	return nil
}

// loginXid is the xid of SASL requests. It cannot collide with the client's xids, which start at 1.
const loginXid = 0

func (c *conn) logIn() error {
	client := sasl.NewDigestClient(*c.login, rand.Text())
	message, done, err := client.Next(nil)
	for err == nil && !done {
		var answer []byte
		if answer, err = c.ask(message); err == nil {
			message, done, err = client.Next(answer)
		}
	}
	return err
}

// ask sends one message of the login and returns the server's answer.
func (c *conn) ask(message []byte) ([]byte, error) {
	b := proto.RequestHeader{Xid: loginXid, Op: proto.OpSASL}.Append(make([]byte, 4))
	b = (&proto.SASLRequest{Token: message}).Append(b)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	if _, err := c.Conn.Write(b); err != nil {
		return nil, err
	}
	for {
		frame, err := c.frame()
		if err != nil {
			return nil, err
		}
		d := proto.NewDecoder(frame[4:])
		switch h := d.ReplyHeader(); {
		case d.Err() != nil:
			return nil, errNoZooKeeper
		case h.Xid != loginXid: // a watch event of a resumed session: keep it for the caller
			c.ready = append(c.ready, frame...)
			if len(c.ready) > maxAnswerBytes {
				return nil, errNoZooKeeper
			}
			continue
		case h.Err == proto.AuthFailed || h.Err == proto.SessionClosedNeedsSASL:
			return nil, errors.New("wrong user or password; correct the section of the login configuration")
		case h.Err != proto.OK:
			return nil, h.Err
		}
		token := d.Buffer()
		if token == nil {
			return nil, errors.New("the server has no logins; give it a section Server in its login configuration, or remove the client's")
		}
		return token, d.Err()
	}
}
