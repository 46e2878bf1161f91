package broker

import (
	"context"

	"gregor/internal/controller"
	"gregor/internal/controller/forward"
	"gregor/internal/network/server"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Envelope: version 0, on controller listeners (KIP-590). A broker forwards a client's request to
// the controller. If this controller is not active, the Envelope gets NOT_CONTROLLER, so that the
// broker retries at the active one.
func (p *controlPlane) envelope(ctx context.Context, r *server.Request) {
	e := r.Body.(*kmsg.EnvelopeRequest)
	resp := kmsg.NewPtrEnvelopeResponse()
	from, h, req, err := p.open(r, e)
	if err != nil {
		resp.ErrorCode = errorCode(err)
		r.Reply(resp)
		return
	}
	client := p.callerAt(from.Principal, from.ClientHost, h.Key)
	client.Conn, client.ClientID, client.Forwarded = r.Conn, from.ClientID, true
	record, active := p.beginChange(client, req, false), p.watch.active()
	answer := func(inner kmsg.Response) {
		if record != nil {
			record(inner)
		}
		inner.SetVersion(h.Version)
		// The forwarding broker waits until it has applied this offset before it answers its
		// client.
		wire.SetMetadataOffset(&resp.UnknownTags, p.image().Offset())
		resp.ResponseData = wire.AppendResponseMessage(nil, h.CorrelationID, inner)
		if resp.ResponseData == nil {
			p.log.Warn("cannot send the response in an Envelope", "address", from.ClientHost, "error", wire.TooLong(inner).Error())
			resp.ErrorCode = kerr.UnknownServerError.Code
		}
		r.Reply(resp)
	}
	var amend func(kmsg.Response)
	// So far only the forwarding broker has been authorized, with ClusterAction. Now authorize the
	// inner request for the original client, which must not gain the broker's permissions.
	if p.authorizer != nil {
		var refusal kmsg.Response
		refusal, amend = p.rules[h.Key](&client, req)
		if refusal != nil {
			answer(refusal)
			return
		}
		if tokenFor, ok := req.(*kmsg.CreateDelegationTokenRequest); ok {
			refusal = checkTokenOwner(client, tokenFor)
			if refusal != nil {
				answer(refusal)
				return
			}
		}
	}
	p.local.Do(context.WithoutCancel(ctx), from, req, func(inner kmsg.Response) {
		if controller.IsNotController(inner) {
			// The controller may have written the change before it became inactive. So record the
			// request in the audit log, with an unknown result.
			if record != nil && active {
				record(nil)
			}
			resp.ErrorCode = kerr.NotController.Code
			r.Reply(resp)
			return
		}
		if amend != nil {
			amend(inner)
		}
		answer(inner)
	})
}

// open decodes the request in an Envelope, within the same limits as any other request. It returns
// only errors of type *kerr.Error.
func (p *controlPlane) open(r *server.Request, e *kmsg.EnvelopeRequest) (from Caller, h wire.RequestHeader, req kmsg.Request, err error) {
	from.Listener = r.Conn.Listener()
	if from.Principal, from.ClientHost, err = forward.Sender(e); err != nil {
		return from, h, nil, err
	}
	var body []byte
	if h, body, err = wire.ReadRequestHeader(e.RequestData); err != nil {
		return from, h, nil, kerr.InvalidRequest
	}
	from.ClientID = h.ClientID
	api := p.enveloped.Find(h.Key)
	if api == nil || !api.Enveloped {
		return from, h, nil, kerr.InvalidRequest
	}
	// A broker of Kafka 3 forwards a request in the version of its client.
	if !api.Serves(h.Version) && !api.IsOld(h.Version) {
		return from, h, nil, kerr.UnsupportedVersion
	}
	if req, err = r.ReadInner(api, h, body); err != nil {
		p.log.Warn("cannot read the request in an Envelope", "address", r.Conn.ClientHost(), "error", err.Error())
		return from, h, nil, kerr.InvalidRequest
	}
	return from, h, req, nil
}
