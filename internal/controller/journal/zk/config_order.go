package zk

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// In Apache Kafka, a client's request for a user or a broker writes the same znode as kafka-configs --zookeeper, so the later change wins.
// Here such a request gives the announcements for its entity a moment, and then overtakes them; see config_overtaken.go. It must not wait
// longer: the controller answers a broker in order, also its heartbeats, and no locked znode may keep an operator from deleting a credential.

// ClientRequest is a request on its way to the controller. None of its functions may block.
type ClientRequest struct {
	Body   kmsg.Request
	Handle func(answer func(kmsg.Response))
	Answer func(kmsg.Response)
	Refuse func(code *kerr.Error, text string) // answers without Handle

	entities entityKeys // that the request changes
}

const (
	// passWait is how long a request waits for earlier announcements, and its answer for the copy, on which the next tool builds.
	passWait = 100 * time.Millisecond
	// manyAnnouncements are too many to read before each request.
	manyAnnouncements = 64
	// readingWait limits how long the znodes of more than fewEntities are read before an overtaking.
	readingWait = 2 * time.Second
	fewEntities = 20
)

var errSlowReading = fmt.Errorf("changes of kafka-configs --zookeeper may be waiting, and ZooKeeper is too slow to compare so many users or brokers with them; "+
	"nothing was changed, so try again later, or change at most %d in all concurrent requests together", fewEntities)

// requestLine has the requests that wait for a look at the announcements. They keep their order, and share that look.
type requestLine struct {
	mu       sync.Mutex
	requests []ClientRequest
	served   bool // serveLine runs
}

// InOrderWithTools has a request handled, so that no earlier announcement undoes it. It does not block.
func (m *Mirror) InOrderWithTools(r ClientRequest) {
	r.entities = entityKeys{}
	r.entities.addRequested(r.Body, nil, nil)
	if len(r.entities) == 0 {
		r.Handle(r.Answer)
		return
	}
	m.line.mu.Lock()
	defer m.line.mu.Unlock()
	m.line.requests = append(m.line.requests, r)
	if !m.line.served {
		m.line.served = true
		go m.serveLine()
	}
}

func (l *requestLine) takeAll() []ClientRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	requests := l.requests
	l.requests = nil
	l.served = len(requests) > 0
	return requests
}

// serveLine runs until the line is empty. Each round takes all requests, and its reading is limited. So no request stays in the line
// after its client has given up, and then undoes what a tool has changed since.
func (m *Mirror) serveLine() {
	for requests := m.line.takeAll(); len(requests) > 0; requests = m.line.takeAll() {
		err := m.serveRequests(requests)
		if errors.Is(err, errSlowReading) {
			requests = refuseAllButFew(requests)
			err = m.serveRequests(requests)
		}
		if err == nil {
			continue
		}
		for _, r := range requests {
			r.Refuse(kerr.NotController, kerr.NotController.Description) // the forwarders of all releases repeat the request
		}
	}
}

// refuseAllButFew returns the first requests that have at most fewEntities together.
func refuseAllButFew(requests []ClientRequest) (kept []ClientRequest) {
	room := fewEntities
	for _, r := range requests {
		if len(r.entities) > room {
			r.Refuse(kerr.RequestTimedOut, errSlowReading.Error())
			continue
		}
		room -= len(r.entities)
		kept = append(kept, r)
	}
	return kept
}

// serveRequests answers no request if it fails, which it does with errSlowReading, or because this node does not lead.
func (m *Mirror) serveRequests(requests []ClientRequest) error {
	f := m.e.leading()
	if f == nil {
		return errLost
	}
	entities := subtrees{}
	for _, r := range requests {
		for p := range r.entities {
			entities[p] = true
		}
	}
	announced, certain := m.findAnnounced(f, entities)
	if certain && len(announced) > 0 {
		m.awaitPass(true)
		announced, _ = m.findAnnounced(f, announced)
	}
	if len(announced) > 0 {
		return m.overtake(f, requests, announced)
	}
	for _, r := range requests {
		r.Handle(func(resp kmsg.Response) { go m.answerAfterCopy(r, resp) })
	}
	return nil
}

// findAnnounced returns those of some entities for which a change waits. If that is not certain, it returns all of them.
func (m *Mirror) findAnnounced(f *fence, entities subtrees) (announced subtrees, certain bool) {
	if f.s.sync(m.ctx) != nil {
		return entities, false
	}
	names, err := f.s.list(m.ctx, changesPath)
	if err != nil || len(names) > manyAnnouncements {
		return entities, false
	}
	waiting, err := m.readRequests(f, announcementPaths(names))
	if err != nil {
		return entities, false
	}
	announced = subtrees{}
	for _, r := range waiting {
		if !r.isReadable() {
			return entities, false
		}
		var change configChange
		_ = json.Unmarshal([]byte(r.data), &change) // an invalid announcement names no entity
		if entities[change.path()] {
			announced[change.path()] = true
		}
	}
	return announced, true
}

// overtake has requests handled although changes may wait for the announced entities. The answers follow the record of the overtaking.
// So if this node fails in between, the sender repeats its request, or does not rely on it.
func (m *Mirror) overtake(f *fence, requests []ClientRequest, announced subtrees) error {
	m.ordering.Lock()
	defer m.ordering.Unlock()
	m.rereadMarkers = true
	o, err := m.beginOvertaking(f, announced)
	if isDeposed(err) || errors.Is(err, errSlowReading) {
		return err
	}
	responses := handleAll(requests)
	if err == nil {
		changed := entityKeys{}
		known := o.keysOfBrokers()
		for i, r := range requests {
			changed.addRequested(r.Body, responses[i], known)
		}
		err = o.record(m.ctx, changed)
	}
	if err := m.warnUnlessDeposed(err); err != nil {
		return err
	}
	for i, r := range requests {
		go m.answerAfterCopy(r, responses[i])
	}
	return nil
}

// handleAll waits for the controller's answers.
func handleAll(requests []ClientRequest) []kmsg.Response {
	responses := make([]kmsg.Response, len(requests))
	var open sync.WaitGroup
	open.Add(len(requests))
	for i, r := range requests {
		r.Handle(func(resp kmsg.Response) {
			responses[i] = resp
			open.Done()
		})
	}
	open.Wait()
	return responses
}

func (m *Mirror) answerAfterCopy(r ClientRequest, resp kmsg.Response) {
	m.awaitPass(false)
	r.Answer(resp)
}

func (m *Mirror) awaitPass(endPause bool) {
	select {
	case <-m.nextPass(endPause):
	case <-time.After(passWait):
	}
}
