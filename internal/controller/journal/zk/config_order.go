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

// The settings of a user or a broker can be changed in two ways: by a client's request, or by
// kafka-configs --zookeeper. In Apache Kafka both write the same znode, so the later change wins.
//
// gregor's controller applies the tool's changes with a delay. To keep the order, it holds a
// request back until the tool's earlier changes to the same user or broker are applied. If that
// takes too long, it handles the request anyway, and records in ZooKeeper that the request is the
// newer change (see the type overtaking).
//
// The wait must be short, for two reasons:
//   - The controller answers each broker in order, so heartbeats queue behind the request.
//   - An unreadable znode must never keep an operator from deleting a credential.

// ClientRequest is a request on its way to the controller. None of its functions may block.
type ClientRequest struct {
	Body   kmsg.Request
	Handle func(answer func(kmsg.Response))
	Answer func(kmsg.Response)
	// Refuse answers the request with an error, without passing it to the controller.
	Refuse func(code *kerr.Error, text string)

	// entities are the users and brokers that the request changes.
	entities entityKeys
}

const (
	// passWait is the timeout for two waits that occur when a client changes the settings of a user
	// or a broker:
	//   - The request waits until earlier changes by kafka-configs --zookeeper are applied.
	//   - The response waits until the client's change is in the znodes, where that tool reads it.
	passWait = 100 * time.Millisecond
	// manyAnnouncements limits how many pending change notifications are read to check a client
	// request for conflicts. With more notifications, a conflict is assumed.
	manyAnnouncements = 64
	// readingWait limits the time spent reading znodes for a batch of client requests, before the
	// batch is passed to the controller. The limit applies only if the batch changes the settings
	// of more than fewEntities users and brokers.
	readingWait = 2 * time.Second
	fewEntities = 20
)

var errSlowReading = fmt.Errorf(
	"changes of kafka-configs --zookeeper may be waiting, and ZooKeeper is too slow to compare so many users or brokers with them; "+
		"nothing was changed, so try again later, or change at most %d in all concurrent requests together", fewEntities)

// requestQueue holds client requests that change users or brokers, in arrival order. They wait here
// for a check: has kafka-configs --zookeeper made a change to the same user or broker that is not
// applied yet? One check serves all queued requests.
type requestQueue struct {
	mu       sync.Mutex
	requests []ClientRequest
	// served is true while a goroutine runs serveQueue.
	served bool
}

// InOrderWithTools passes a client's request to the controller, and ensures that no earlier change
// by kafka-configs --zookeeper can undo it. It does not block.
func (m *Mirror) InOrderWithTools(r ClientRequest) {
	r.entities = entityKeys{}
	r.entities.addRequested(r.Body, nil, nil)
	if len(r.entities) == 0 {
		r.Handle(r.Answer)
		return
	}
	m.queue.mu.Lock()
	defer m.queue.mu.Unlock()
	m.queue.requests = append(m.queue.requests, r)
	if !m.queue.served {
		m.queue.served = true
		go m.serveQueue()
	}
}

func (l *requestQueue) takeAll() []ClientRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	requests := l.requests
	l.requests = nil
	l.served = len(requests) > 0
	return requests
}

// serveQueue handles the queued client requests that change users or brokers, until none is left.
//
// No request may stay queued for long. Its client could time out, and the operator could then
// change the same setting with kafka-configs --zookeeper. The old request would undo that change.
// So each iteration takes all queued requests, and limits the time for reading znodes.
func (m *Mirror) serveQueue() {
	for requests := m.queue.takeAll(); len(requests) > 0; requests = m.queue.takeAll() {
		err := m.serveRequests(requests)
		if errors.Is(err, errSlowReading) {
			requests = refuseAllButFew(requests)
			err = m.serveRequests(requests)
		}
		if err == nil {
			continue
		}
		for _, r := range requests {
			// Brokers of all releases retry a forwarded request after this error.
			r.Refuse(kerr.NotController, kerr.NotController.Description)
		}
	}
}

// refuseAllButFew limits a batch of requests, so that it changes at most fewEntities users and
// brokers in total. It returns the requests that fit, and answers the others with
// REQUEST_TIMED_OUT.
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

// serveRequests handles a batch of queued client requests. It fails if ZooKeeper is too slow
// (errSlowReading), or if this node is not the active controller. If it fails, it has answered none
// of the requests.
func (m *Mirror) serveRequests(requests []ClientRequest) error {
	f := m.e.leading()
	if f == nil {
		return errLeadershipLost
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

// findAnnounced returns those of the given users and brokers that kafka-configs --zookeeper has
// changed, according to the pending notifications in /config/changes. If it cannot read every
// notification, it returns all the given users and brokers, and false.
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
		_ = json.Unmarshal([]byte(r.data), &change) // a malformed notification matches no user or broker
		if entities[change.path()] {
			announced[change.path()] = true
		}
	}
	return announced, true
}

// overtake passes client requests to the controller without waiting for earlier changes that
// kafka-configs --zookeeper has made to the same users or brokers. It records in ZooKeeper that the
// requests are newer, so that the tool's changes will not undo them. The clients are answered only
// after that write, so the order survives a controller failover.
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

// handleAll passes the requests to the controller, and waits for all responses.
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
