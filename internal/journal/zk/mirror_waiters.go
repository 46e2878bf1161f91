package zk

import (
	"sync"
	"time"
)

// copyWait limits how long an answer waits for the copy. The change is committed, so the client must not get a timeout.
const copyWait = 2 * time.Second

// AfterCopied calls then once, when the znodes of users have what was published so far or are distrusted, and at the latest after copyWait.
// If the deletion of a credential were confirmed earlier, a crash could leave the credential where Apache Kafka's tool takes it over.
// then must not block.
func (m *Mirror) AfterCopied(then func()) {
	if m.e.leading() == nil {
		then()
		return
	}
	w := &copyWaiter{}
	w.release = sync.OnceFunc(func() {
		m.waiters.Delete(w)
		then()
	})
	m.waiters.Store(w, nil)
	time.AfterFunc(copyWait, w.release)
	m.signal()
}

type copyWaiter struct{ release func() }

// currentWaiters comes before the mirror takes an image, so that the image has the changes of them all.
func (m *Mirror) currentWaiters() (waiters []*copyWaiter) {
	for w := range m.waiters.Range {
		waiters = append(waiters, w.(*copyWaiter))
	}
	return waiters
}
