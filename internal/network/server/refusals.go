package server

import (
	"errors"
	"log/slog"
	"strings"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/network/refusal"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Refusals returns the table of what the server and its handlers have refused.
func (s *Server) Refusals() *refusal.Table { return &s.refusals }

// NoteRefusal adds the request's client to e, and puts e into the table of refusals. It logs each
// row of the table at most once a minute. The line is a warning if records are lost, because a
// healthy cluster has the other refusals too.
func (r *Request) NoteRefusal(e refusal.Event) {
	s := r.Conn.server
	e.ClientID = r.ClientID
	e.User = r.Conn.principal
	e.Host = strings.TrimPrefix(r.Conn.host, "/")
	e.Request = kmsg.NameForKey(r.Key)
	row := s.refusals.Note(e, time.Now())

	class := "refusals of " + row.Request + " as " + string(row.Reason)
	times, ok := s.MayLog(logging.SourceOf(e.User, e.Host), class, row.ClientID+"\n"+row.Resource.Name)
	if !ok {
		return
	}
	level := slog.LevelInfo
	if row.Silent || row.Reason.IsFinal() {
		level = slog.LevelWarn
	}
	args := []any{
		"request", row.Request, "reason", string(row.Reason), strings.ToLower(row.Resource.Type.String()), row.Resource.Name,
		"client_id", row.ClientID, "principal", row.User, "host", e.Host, "occurrences", times, "error", row.Message,
	}
	if row.Silent {
		args = append(args, "acks", 0)
	}
	s.log.Log(s.ctx, level, "request refused", args...)
}

// noteRefusal puts a refusal of the whole connection into the table. The caller logs the refusal.
// Only the reader may call noteRefusal, once the reader has started.
func (c *Conn) noteRefusal(reason refusal.Reason, user, message string) {
	key := refusal.Key{Reason: reason, ClientID: c.clientID, User: user}
	c.server.refusals.Note(refusal.Event{Key: key, Host: c.host, Message: message}, time.Now())
}

// noteFailedLogin puts a failed SASL login into the table of refusals. Clients can read the table,
// so it has the claimed name only if that is a user, and not a token id or perhaps a password.
func (c *Conn) noteFailedLogin(claimed, mechanism string, err error) {
	user := ""
	switch exchange := c.login.exchange; {
	case exchange == nil || claimed == "":
	case exchange.Terms().Token:
		mechanism += " with a delegation token"
	case exchange.Terms().UnknownUser:
		mechanism += " with an unknown user"
	default:
		user = "User:" + claimed
	}
	c.noteRefusal(refusal.LoginFailed, user, mechanism+": "+err.Error())
}

// noteInvalid puts the error that has ended the reader into the table of refusals.
func (c *Conn) noteInvalid(err error) {
	request, isUnsupported := errors.AsType[*unsupportedError](err)
	size, hasWrongSize := errors.AsType[*wire.FrameSizeError](err)
	message := describeInvalid(err) + " (" + err.Error() + ")"
	switch {
	case certificateSubject(err) != "":
		c.noteRefusal(refusal.LoginFailed, "User:"+certificateSubject(err), message)
	case c.mustLogIn():
		c.noteRefusal(refusal.Connection, "", message)
	case isUnsupported && request.old:
		c.server.refusals.Note(c.oldRequest(request.key, request.version, message), time.Now())
	case hasWrongSize && size.Size > 0 && c.clientID != "":
		// The client id of an earlier request shows that the client speaks Kafka's protocol.
		c.noteRefusal(refusal.TooLarge, c.principal, err.Error())
	default:
		c.noteRefusal(refusal.Connection, c.principal, message)
	}
}
