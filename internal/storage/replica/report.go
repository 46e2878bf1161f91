package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
)

// reports informs the active controller how complete the logs of leaderless partitions are, so that
// it can elect the most complete replica. One request is in flight at a time. There is no
// goroutine: responses and Manager.Tick trigger the sending.
//
// The controller keeps reports only in memory, and only for one broker epoch. So while any report
// exists, a request is sent every reportInterval to learn whether another controller has taken
// over. In that case all reports are sent again.
type reports struct {
	mu   sync.Mutex
	logs map[*Partition]logreport.Log
	// unsent contains the replicas whose reports the controller has not acknowledged.
	unsent map[*Partition]struct{}
	// nextProducerID is the value to which the controller must raise its next producer id, or 0 if
	// nothing needs to be sent.
	nextProducerID int64

	brokerEpoch int64 // brokerEpoch is the broker epoch of the last request.
	tenure      int64 // tenure identifies the controller term of the last response.
	asked       bool
	askAt       time.Time // askAt is the time of the next periodic request or retry.
	err         error     // err is the result of the last request.
	known       []chan<- error
}

const (
	// reportInterval is the pause between periodic requests to the controller. Manager.Tick sends
	// them, so the pause is shorter than tickInterval to avoid skipping a tick.
	reportInterval = 400 * time.Millisecond
	// maxReports limits the number of logs in one request.
	maxReports = 10000
)

// set stores the state of a replica's log, to be reported to the controller. It returns true if
// nothing was waiting to be sent before.
func (r *reports) set(p *Partition, l logreport.Log) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old, ok := r.logs[p]; ok && old == l {
		return false
	}
	if r.logs == nil {
		r.logs = make(map[*Partition]logreport.Log)
		r.unsent = make(map[*Partition]struct{})
	}
	first = len(r.unsent) == 0
	r.logs[p] = l
	r.unsent[p] = struct{}{}
	return first
}

func (r *reports) forget(p *Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.logs, p)
	delete(r.unsent, p)
}

// sendAgain marks all reports as unsent. mu is held.
func (r *reports) sendAgain() {
	for p := range r.logs {
		r.unsent[p] = struct{}{}
	}
}

// hasUnsent reports whether anything remains to be sent to the controller. mu is held.
func (r *reports) hasUnsent() bool { return len(r.unsent) > 0 || r.nextProducerID > 0 }

// sendReports sends the controller the next batch of reports on this broker's logs, if a request is
// due.
func (m *Manager) sendReports() {
	if m.o.ReportLogs == nil {
		return
	}
	req, sent := m.reports.request(m.o.NodeID, m.brokerEpoch(), m.now())
	if req == nil {
		return
	}
	m.o.ReportLogs(m.ticker.ctx, req, func(resp *logreport.Response, err error) {
		m.reports.answered(req, sent, resp, err, m.now())
		m.sendReports()
	})
}

// request builds the next request that reports the state of logs to the controller. It also returns
// the replicas in that request. Both results are nil if no request is due.
func (r *reports) request(broker int32, brokerEpoch int64, now time.Time) (*logreport.Request, []*Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.asked {
		return nil, nil
	}
	for p := range r.logs {
		if p.role.Load().gone {
			delete(r.logs, p)
			delete(r.unsent, p)
		}
	}
	if brokerEpoch != r.brokerEpoch {
		r.brokerEpoch = brokerEpoch
		r.sendAgain()
	}
	if !r.hasUnsent() {
		r.notifyWaiters(nil)
	}
	urgent := r.hasUnsent() && r.err == nil
	due := (r.hasUnsent() || len(r.logs) > 0) && !now.Before(r.askAt)
	if !urgent && !due {
		return nil, nil
	}
	sent := slices.SortedFunc(maps.Keys(r.unsent), (*Partition).compare)
	sent = sent[:min(len(sent), maxReports)]
	req := &logreport.Request{BrokerID: broker, BrokerEpoch: brokerEpoch, NextProducerID: r.nextProducerID}
	for _, p := range sent {
		req.Logs = append(req.Logs, r.logs[p])
	}
	r.asked = true
	return req, sent
}

// answered handles the controller's response to a request with log reports, or the request's
// failure.
func (r *reports) answered(req *logreport.Request, sent []*Partition, resp *logreport.Response, err error, now time.Time) {
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = false
	r.askAt = now.Add(reportInterval)
	r.err = err
	switch {
	case errors.Is(err, kerr.UnsupportedVersion):
		// The controller runs Apache Kafka. Keep the reports, because the next controller may
		// accept them.
		r.notifyWaiters(nil)
	case errors.Is(err, kerr.StaleBrokerEpoch):
		r.notifyWaiters(fmt.Errorf("reporting the logs to the controller: %w", err))
	case err == nil:
		if resp.Tenure != r.tenure {
			r.tenure = resp.Tenure
			r.sendAgain()
		}
		for i, p := range sent {
			if r.logs[p] == req.Logs[i] {
				delete(r.unsent, p)
			}
		}
		if r.nextProducerID == req.NextProducerID {
			r.nextProducerID = 0
		}
	}
}

// notifyWaiters delivers a result to all waiting callers of AwaitKnown. mu is held.
func (r *reports) notifyWaiters(err error) {
	for _, c := range r.known {
		c <- err
	}
	r.known = nil
}

// AwaitKnown waits until the active controller has the facts that it needs before this broker may
// lead: which logs are lost, which logs are newer than the metadata, and which producer ids are in
// use. Call it after the first Publish, and before the broker asks to be unfenced or requests
// producer ids. seenNextProducerID is the highest next producer id that the broker has seen in any
// metadata, or 0.
//
// AwaitKnown returns nil if there is nothing to report, or if the controller does not support
// reports. An error wraps either ctx.Err() or kerr.StaleBrokerEpoch, after which the broker must
// register again.
func (m *Manager) AwaitKnown(ctx context.Context, seenNextProducerID int64) error {
	select {
	case err := <-m.Known(seenNextProducerID):
		return err
	case <-ctx.Done():
		return fmt.Errorf("reporting the logs to the controller: %w", ctx.Err())
	}
}

// Known is the non-blocking form of [Manager.AwaitKnown], which waits until the controller knows
// the state of this broker's logs. The channel receives the result.
func (m *Manager) Known(seenNextProducerID int64) <-chan error {
	result := make(chan error, 1)
	if m.o.ReportLogs == nil {
		result <- nil
		return result
	}
	next := m.unknownProducerIDs(seenNextProducerID)
	r := &m.reports
	r.mu.Lock()
	r.nextProducerID = max(r.nextProducerID, next)
	r.known = append(r.known, result)
	if !r.hasUnsent() {
		r.notifyWaiters(nil)
	}
	r.mu.Unlock()
	m.sendReports()
	return result
}
