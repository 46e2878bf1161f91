package server

import "gregor/internal/protocol/wire"

// A client's request may keep its memory while it waits for other nodes. A transactional Produce
// request does, until the previous transaction's markers are committed. If the requests of those
// nodes waited for that memory, nothing would move until a timeout. So they have a reserve.
//
// A request holds the reserve only until its handler returns, so no wait can use the reserve up.
// And nothing waits for the reserve: a request that does not fit is treated like a client's.
const (
	nodeReserveBytes = 16 << 20
	// headerBytes is enough for the header of a node's request, including its client id.
	headerBytes = 256
)

// reserveForNode charges the next frame to the reserve, if the frame comes from another node and
// could otherwise have to wait for memory. The caller must call releaseReserve.
func (c *connBudget) reserveForNode(l *limits) {
	conn, s := c.conn, c.conn.server
	if l.queuedMaxBytes <= 0 && l.heapBudgetBytes == 0 || s.isFromNode == nil || conn.mustLogIn() {
		return
	}
	size := conn.frames.PeekSize()
	if size <= 0 || size > min(hugeRequestBytes, l.requestMaxBytes) || l.heapBudgetBytes > 0 && size <= smallRequestBytes {
		return
	}
	h, _, err := wire.ReadNextHeader(conn.frames.Peek(min(size, headerBytes)), conn.clientID)
	if err != nil || !s.isFromNode(conn, h) || !s.nodeReserve.tryAcquire(int64(size)) {
		return
	}
	c.reserved = int64(size)
	if !conn.frames.Whole() {
		conn.limitFrameTime(size)
	}
}

func (c *connBudget) releaseReserve() {
	if c.reserved > 0 {
		c.conn.server.nodeReserve.release(c.reserved)
		c.reserved = 0
	}
}
