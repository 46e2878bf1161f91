package controlplane

import (
	"context"
	"time"

	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// zkController is this node's controller when the metadata is in ZooKeeper. zookeeper_fencing.go says when it ignores WantFence.
type zkController struct {
	*controller.Controller
	// contact is how long this node has been connected to ZooKeeper. It is negative while the node is disconnected.
	contact func() time.Duration
	session time.Duration
	// heardFrom is told the sender of each heartbeat and registration.
	heardFrom func(broker int32)
	// afterCopied is Mirror.AfterCopied of package zk.
	afterCopied func(then func())
}

func (c zkController) Do(ctx context.Context, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	switch r := req.(type) {
	case *kmsg.BrokerHeartbeatRequest:
		c.heardFrom(r.BrokerID)
	case *kmsg.BrokerRegistrationRequest:
		c.heardFrom(r.BrokerID)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		answer := done
		done = func(resp kmsg.Response) {
			c.afterCopied(func() { answer(resp) })
		}
	}
	if r, ok := req.(*kmsg.BrokerHeartbeatRequest); ok && r.WantFence && !r.WantShutdown && c.contact() < c.session {
		changed := *r
		changed.WantFence = false
		req = &changed
	}
	c.Controller.Do(ctx, from, req, done)
}

func (z *zooKeeper) zkController() zkController {
	afterCopied := func(then func()) { z.mirror.AfterCopied(then) } // the mirror is created later, but before clients are served
	return zkController{z.controller, z.client.Contact, z.o.Live.Load().ZooKeeper().SessionTimeout, z.heardFrom, afterCopied}
}
