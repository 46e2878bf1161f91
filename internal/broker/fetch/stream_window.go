package fetch

import "slices"

// window counts the bytes of records that a stream has sent, and that the follower has not handled
// yet. They are limited to the size that the follower allows for one response.
type window struct {
	bytes     int
	responses []sentResponse // the oldest first
}

type sentResponse struct{ requestNo, bytes int }

// responsesInWindow is how many full responses fit into the window of a follower that keeps several
// requests waiting. With a single one, the link would be idle while the follower appends it.
const responsesInWindow = 4

func (w *window) add(requestNo, bytes int) {
	if bytes > 0 {
		w.bytes += bytes
		w.responses = append(w.responses, sentResponse{requestNo, bytes})
	}
}

// handledBefore removes the responses to the requests before the given one.
func (w *window) handledBefore(requestNo int) {
	handled := 0
	for handled < len(w.responses) && w.responses[handled].requestNo < requestNo {
		w.bytes -= w.responses[handled].bytes
		handled++
	}
	w.responses = slices.Delete(w.responses, 0, handled)
}

func (w *window) isFull(size int) bool { return w.bytes >= max(size, 1) }

// room returns how many bytes of records the next response may have, in a window of the given size.
func (w *window) room(size, depth int) int {
	return max(min(size-w.bytes, size/min(depth, responsesInWindow)), 1)
}
