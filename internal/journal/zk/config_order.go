package zk

import (
	"encoding/json"
	"slices"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// InOrderWithTools has the controller handle a request, and does not block. In Apache Kafka, a request for a user or a broker writes
// the same znode as kafka-configs --zookeeper, so the later change wins. For the same result, such a request first waits for the earlier
// announcements of its entities. Its answer then waits briefly for the copy, on which the next tool builds.
func (m *Mirror) InOrderWithTools(req kmsg.Request, handle func(done func(kmsg.Response)), done func(kmsg.Response)) {
	entities := entitiesOf(req)
	if len(entities) == 0 {
		handle(done)
		return
	}
	earlier, leave := m.lineUp(entities)
	go func() {
		for _, handled := range earlier {
			<-handled
		}
		if m.isAnnounced(entities) {
			select {
			case <-m.nextPass():
			case <-m.ctx.Done():
			}
		}
		answer := make(chan kmsg.Response, 1)
		handle(func(resp kmsg.Response) { answer <- resp })
		leave()
		resp := <-answer
		awaitBriefly(m.ctx, m.nextPass())
		done(resp)
	}()
}

// lineUp keeps the requests for an entity in their order, so that one which has timed out cannot undo the next. The channels are
// closed when the earlier requests have left the line.
func (m *Mirror) lineUp(entities []string) (earlier []chan struct{}, leave func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	own := make(chan struct{})
	for _, p := range entities {
		if last := m.lastInLine[p]; last != nil && last != own {
			earlier = append(earlier, last)
		}
		m.lastInLine[p] = own
	}
	return earlier, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		close(own)
		for _, p := range entities {
			if m.lastInLine[p] == own {
				delete(m.lastInLine, p)
			}
		}
	}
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

// isAnnounced reports whether a change of one of some entities waits. It is false after an error: a locked znode must not keep an
// operator from deleting a credential.
func (m *Mirror) isAnnounced(entities []string) bool {
	f := m.e.leading()
	if f == nil || f.s.sync(m.ctx) != nil {
		return false
	}
	names, err := f.s.list(m.ctx, changesPath)
	if err != nil {
		return false
	}
	waiting, err := m.readRequests(f, announcementPaths(names))
	return err == nil && slices.ContainsFunc(waiting, func(r request) bool {
		var change configChange
		return json.Unmarshal([]byte(r.data), &change) == nil && slices.Contains(entities, change.path())
	})
}

// nextPass returns a channel that is closed when the mirror has once more tried to apply the announcements and to copy the settings.
func (m *Mirror) nextPass() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.signal()
	return m.pass
}

// beginPass returns the function that ends the pass.
func (m *Mirror) beginPass() (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	pass := m.pass
	m.pass = make(chan struct{})
	return func() { close(pass) }
}
