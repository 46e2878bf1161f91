package controlplane

import (
	"context"
	"time"

	"gregor/internal/controller"
	"gregor/internal/controller/journal/zk"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// zkController wraps this node's controller when the metadata is in ZooKeeper. It adds two things:
//   - It preserves the order between client requests and tools' direct writes to ZooKeeper.
//   - It ignores WantFence in heartbeats during and shortly after a ZooKeeper outage. Otherwise all
//     brokers would be fenced; see zookeeper_fencing.go.
type zkController struct {
	*controller.Controller
	// contact is how long this node has been connected to ZooKeeper. It is negative while the node
	// is disconnected.
	contact func() time.Duration
	session time.Duration
	// heardFrom is called with the sender of each heartbeat and registration.
	heardFrom func(broker int32)
	mirror    *zk.Mirror
}

func (c zkController) Do(ctx context.Context, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	switch r := req.(type) {
	case *kmsg.BrokerHeartbeatRequest:
		c.heardFrom(r.BrokerID)
	case *kmsg.BrokerRegistrationRequest:
		c.heardFrom(r.BrokerID)
	}
	if r, ok := req.(*kmsg.BrokerHeartbeatRequest); ok && r.WantFence && !r.WantShutdown && c.contact() < c.session {
		changed := *r
		changed.WantFence = false
		req = &changed
	}
	c.mirror.InOrderWithTools(zk.ClientRequest{
		Body:   req,
		Handle: func(answer func(kmsg.Response)) { c.Controller.Do(ctx, from, req, answer) },
		Answer: done,
		Refuse: func(code *kerr.Error, text string) { done(controller.RefusalText(req, code, text)) },
	})
}

func (z *zooKeeper) zkController() zkController {
	return zkController{z.controller, z.client.Contact, z.o.Live.Load().ZooKeeper().SessionTimeout, z.heardFrom, z.mirror}
}
