package wire

import (
	"net"
	"time"
)

// DeadlineListener exposes the SetDeadline method that the net.Listener interface hides. Types that
// wrap a listener embed it, so that a caller can still interrupt Accept without closing the port.
type DeadlineListener struct{ net.Listener }

// SetDeadline sets the deadline for Accept. It does nothing if the listener supports no deadlines.
func (l DeadlineListener) SetDeadline(t time.Time) error {
	if inner, ok := l.Listener.(interface{ SetDeadline(time.Time) error }); ok {
		return inner.SetDeadline(t)
	}
	return nil
}
