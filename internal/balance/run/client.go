package run

import "github.com/twmb/franz-go/pkg/kmsg"

// Client returns the way to a broker. The requestor chooses the version of a request, and ends it when its context ends.
// Several goroutines use a Client and its requestors at once.
type Client func(broker int32) kmsg.Requestor

// AnyBroker asks a Client for any broker that answers. That broker forwards to the controller what belongs there.
const AnyBroker int32 = -1
