package membership

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/controller/forward"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// heartbeat sends a heartbeat, and updates the broker's state from the response. It accesses no
// disk, so a hung disk cannot block it.
func (g *Registration) heartbeat(ctx context.Context, shutdown bool) (*kmsg.BrokerHeartbeatResponse, error) {
	if g.sharesEpoch() {
		return nil, fmt.Errorf("the metadata has another process with this broker's epoch: %w", kerr.StaleBrokerEpoch)
	}
	wantFence := !shutdown && (g.whyFence() != nil || g.disksNeedFence() != nil)
	if wantFence {
		// This heartbeat asks the controller to fence the broker. Give it a short timeout, so that
		// it cannot take effect after the broker has recovered.
		short, cancel := context.WithTimeout(ctx, g.live.Load().Millis("broker.heartbeat.interval.ms"))
		defer cancel()
		ctx = short
	}
	began := time.Now()
	// Callers of AwaitCurrent wait for the response to a heartbeat that began after their call.
	// Count the calls before sending, so that this heartbeat's response releases only the callers
	// that are already waiting.
	asked := g.questions.asked.Load()
	g.contact.beginHeartbeat()
	resp, err := g.repeatUntilAnswered(ctx, shutdown, wantFence)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	g.contact.endHeartbeat(err)
	if err != nil {
		return resp, err
	}
	g.heartbeatTook = time.Since(began)
	g.unknownSince = time.Time{}
	g.noteLag(began)
	g.noteFencing(resp.IsFenced && !shutdown)
	if !resp.IsFenced {
		g.contact.confirm(began)
		g.questions.answer(asked, logreport.MetadataEndOf(&resp.UnknownTags))
	}
	if wantFence || !resp.IsFenced {
		g.setFenced(resp.IsFenced, time.Time{})
	}
	return resp, nil
}

// repeatUntilAnswered sends a heartbeat, repeats it up to three times per session timeout, and
// returns the first response.
//
// Heartbeats share the connection to the controller with forwarded requests. Apache Kafka answers
// in order, so a slow request such as AddRaftVoter can hold up a heartbeat's response. The repeated
// heartbeats keep the broker's session alive during that wait.
func (g *Registration) repeatUntilAnswered(ctx context.Context, shutdown, wantFence bool) (*kmsg.BrokerHeartbeatResponse, error) {
	type answer struct {
		req  *kmsg.BrokerHeartbeatRequest
		resp *kmsg.BrokerHeartbeatResponse
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first, v := make(chan answer, 1), g.live.Load()
	pause := max(v.Millis("broker.session.timeout.ms")/3, v.Millis("broker.heartbeat.interval.ms"), fencedRetry)
	for {
		req := g.heartbeatRequest(shutdown, wantFence)
		forward.Send(ctx, g.to, req, func(resp *kmsg.BrokerHeartbeatResponse, err error) {
			select {
			case first <- answer{req, resp, err}:
			default:
			}
		})
		select {
		case a := <-first:
			if a.err == nil && a.resp.ErrorCode == 0 {
				g.hung.answered(a.req, a.resp)
			}
			return a.resp, a.err
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}

func (g *Registration) heartbeatRequest(shutdown, wantFence bool) *kmsg.BrokerHeartbeatRequest {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.SetVersion(1)
	req.BrokerID, req.BrokerEpoch, req.WantShutdown, req.WantFence = g.id, g.epoch.Load(), shutdown, wantFence
	req.CurrentMetadataOffset = g.image().Offset()
	req.OfflineLogDirs = g.dirs()
	if g.questions.areOpen() {
		logreport.AskForMetadataEnd(&req.UnknownTags)
	}
	if g.isBlocked != nil && g.isBlocked() {
		logreport.SetListenerBlocked(&req.UnknownTags)
	}
	if g.unreached != nil {
		logreport.SetUnreachedLeaders(&req.UnknownTags, g.unreached())
	}
	if b := g.image().Broker(g.id); b != nil {
		// Use version 2 of BrokerHeartbeat only to report cordoned directories, or to clear them.
		// Controllers before Kafka 4.3 do not know that version.
		if cordoned := g.cordoned(); len(cordoned) > 0 || len(b.CordonedDirs) > 0 {
			req.SetVersion(2)
			req.CordonedLogDirs = append([][16]byte{}, cordoned...)
		}
	}
	g.hung.tell(req)
	return req
}
