package zk

import (
	"encoding/json"
	"slices"
	"sync"
	"time"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// In Apache Kafka, a client's request for a user or a broker writes the same znode as kafka-configs --zookeeper, so the later change wins.
// For the same result, such a request is put off while an announcement for its entity waits. The request itself must not wait long: the
// controller answers a broker in order, also its heartbeats.

// ClientRequest is a request on its way to the controller. None of its functions may block.
type ClientRequest struct {
	Body   kmsg.Request
	Handle func(answer func(kmsg.Response))
	Answer func(kmsg.Response)
	PutOff func() // answers so that the sender tries again
}

// copyWait is how long an answer waits for the copy, on which the next tool builds.
const copyWait = 100 * time.Millisecond

// requestLine has the requests that wait for a look at the announcements. They keep their order, and share that look.
type requestLine struct {
	mu       sync.Mutex
	requests []ClientRequest
	served   bool // serveLine runs

	known map[string]*knownAnnouncement // by path; only serveLine uses it
}

type knownAnnouncement struct {
	entity  string
	triedAs request
	tried   <-chan struct{} // closed when the mirror has tried to apply triedAs
}

// InOrderWithTools has a request handled or put off. It does not block.
func (m *Mirror) InOrderWithTools(r ClientRequest) {
	if len(entitiesOf(r.Body)) == 0 {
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

// serveLine runs until the line is empty.
func (m *Mirror) serveLine() {
	for requests := m.line.takeAll(); len(requests) > 0; requests = m.line.takeAll() {
		wanted := subtrees{}
		for _, r := range requests {
			for _, p := range entitiesOf(r.Body) {
				wanted[p] = true
			}
		}
		announced := m.findAnnounced(wanted)
		for _, r := range requests {
			if slices.ContainsFunc(entitiesOf(r.Body), func(p string) bool { return announced[p] }) {
				r.PutOff()
			} else {
				r.Handle(func(resp kmsg.Response) { go m.answerAfterCopy(r, resp) })
			}
		}
	}
}

func (m *Mirror) answerAfterCopy(r ClientRequest, resp kmsg.Response) {
	select {
	case <-m.nextPass(false):
	case <-time.After(copyWait):
	}
	r.Answer(resp)
}

// entitiesOf returns the znodes of the users and brokers that a request changes.
func entitiesOf(req kmsg.Request) (paths []string) {
	addBroker := func(kind kmsg.ConfigResourceType, name string) {
		if kind == kmsg.ConfigResourceTypeBroker {
			p, _ := configPath(metadata.ConfigResource{Kind: metadata.BrokerConfig, Name: name}) // each broker has a znode
			paths = append(paths, p)
		}
	}
	switch req := req.(type) {
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		for _, d := range req.Deletions {
			paths = append(paths, userPath(d.Name))
		}
		for _, u := range req.Upsertions {
			paths = append(paths, userPath(u.Name))
		}
	case *kmsg.AlterConfigsRequest:
		for _, r := range req.Resources {
			addBroker(r.ResourceType, r.ResourceName)
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, r := range req.Resources {
			addBroker(r.ResourceType, r.ResourceName)
		}
	}
	return paths
}

// findAnnounced returns those of the wanted entities for which a change waits. It ignores what cannot be read or applied, because a
// locked znode must not keep an operator from deleting a credential.
func (m *Mirror) findAnnounced(wanted subtrees) subtrees {
	f := m.e.leading()
	if f == nil || f.s.sync(m.ctx) != nil {
		return nil
	}
	names, err := f.s.list(m.ctx, changesPath)
	if err != nil {
		return nil
	}
	waiting, err := m.readRequests(f, m.line.mayConcern(wanted, announcementPaths(names)))
	if err != nil {
		return nil
	}
	announced := subtrees{}
	for _, r := range waiting {
		var change configChange
		_ = json.Unmarshal([]byte(r.data), &change) // an invalid announcement names no entity
		a := m.line.known[r.path]
		a.entity = change.path()
		if !wanted[a.entity] {
			continue
		}
		if a.triedAs != r { // another leader tries again
			a.triedAs = r
			a.tried = m.nextPass(true)
		}
		select {
		case <-a.tried:
		default:
			announced[a.entity] = true
		}
	}
	return announced
}

// mayConcern returns the listed announcements without those that are known to name other entities. It forgets those that are gone.
func (l *requestLine) mayConcern(wanted subtrees, listed []string) (paths []string) {
	earlier := l.known
	l.known = map[string]*knownAnnouncement{}
	for _, p := range listed {
		a := earlier[p]
		if a == nil {
			a = &knownAnnouncement{}
		}
		l.known[p] = a
		if a.entity == "" || wanted[a.entity] {
			paths = append(paths, p)
		}
	}
	return paths
}
