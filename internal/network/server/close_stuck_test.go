package server

import (
	"testing"

	"gregor/test/kit"
)

func TestStuckRequestGivesItsMemoryBack(t *testing.T) {
	ts := start(t, map[string]string{"queued.max.request.bytes": "200000", "socket.request.max.bytes": "200000"})
	ts.dial()
	var conn *Conn
	kit.Until(t, "the connection is accepted", func() bool {
		ts.Server.mu.Lock()
		defer ts.Server.mu.Unlock()
		for c := range ts.conns {
			conn = c
		}
		return conn != nil
	})
	conn.budget.Charge(200_000)
	ts.CloseConnections("a disk does not answer")
	isFree := func() bool {
		used, _ := ts.memory()
		return used == 0
	}
	kit.Until(t, "the memory is back", isFree)
	conn.budget.Release(200_000)
	if !isFree() {
		t.Error("the end of the request has returned its memory a second time")
	}
}
