package broker

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/auth/audit/change"
	"gregor/internal/broker/authorize"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// node contains the state that Broker and ControllerListener have in common: the node's identity,
// configuration and metadata, and the controller to which requests are forwarded.
type node struct {
	nodeID     int32
	clusterID  string
	config     *config.Live
	image      func() *metadata.Image
	controller Controller
	loggers    Loggers
	// isBroker is true in a Broker, and false in a ControllerListener.
	isBroker     bool
	kraftVersion func() int16
	// checkSecurity returns an error if the open listeners cannot work with a changed
	// configuration. It may be nil.
	checkSecurity func(*config.Values) error
	authorizer    *acl.Authorizer          // nil: clients may do everything
	denials       *slog.Logger             // logs denied requests
	audit         *audit.Log               // nil if the audit log is disabled
	changes       map[int16]*change.Kind   // the kind of audited change for each API key
	rules         map[int16]authorize.Rule // the authorization rule for each API key
	quotas        quotas
	log           *slog.Logger
	now           func() time.Time

	showLongestRetention func([]config.Entry, map[string]string) // the option of that name; may be nil

	table   *server.Table
	apiKeys []kmsg.ApiVersionsResponseApiKey // the public APIs of table, shared by all ApiVersions responses
	// apiKeysWithOld replaces apiKeys while old.clients.enable is true.
	apiKeysWithOld []kmsg.ApiVersionsResponseApiKey
	// keysFor returns the subset of keys that is offered to a client. If it is nil, all APIs are
	// offered.
	keysFor func(keys []kmsg.ApiVersionsResponseApiKey, software, clientID string) []kmsg.ApiVersionsResponseApiKey
	server  *server.Server
	// credentials has the image of the last change of users or tokens, or nil. Copies of the node
	// share it.
	credentials *atomic.Pointer[metadata.Image]

	askNodes         AskNodes
	activeController func() int32                  // nil on controller listeners
	otherBroker      func(id int32) kmsg.Requestor // nil on controller listeners
}

// Caller is the client on whose behalf a request goes to the controller.
type Caller = controller.Caller

// Controller passes requests to the active controller. Do calls done exactly once, from any
// goroutine.
type Controller interface {
	Do(ctx context.Context, from Caller, req kmsg.Request, done func(kmsg.Response))
}

// LocalController is the controller of this node. If it is not active, it answers NOT_CONTROLLER.
type LocalController interface {
	Controller
	Active() bool
	// Lost tells the controller that a broker's process has ended.
	Lost(broker int32, epoch int64)
}

func (n *node) setDefaults() {
	n.credentials = new(atomic.Pointer[metadata.Image])
	if n.log == nil {
		n.log = slog.New(slog.DiscardHandler)
	}
	if n.denials == nil {
		n.denials = n.log
	}
	if n.now == nil {
		n.now = time.Now
	}
	if n.kraftVersion == nil {
		n.kraftVersion = func() int16 { return 0 }
	}
}

// Serve accepts connections until the listener or the server is closed. name is the listener's name
// in `listeners`.
func (n *node) Serve(name string, l net.Listener) error { return n.server.Serve(name, l) }

// StopListener closes the listeners with this name and their connections. Until ctx ends, it still
// answers the requests that were already read.
func (n *node) StopListener(ctx context.Context, name string) { n.server.StopListener(ctx, name) }

// callerOf returns the client on whose behalf a request is forwarded to the controller.
func callerOf(r *server.Request) Caller {
	return Caller{
		Principal: r.Conn.Principal(), ClientID: r.ClientID, ClientHost: r.Conn.ClientHost(), Listener: r.Conn.Listener(),
		Gregor: strings.HasPrefix(r.Conn.Software(), peer.SoftwareName+" "),
	}
}

// brokerCaller is like callerOf, but for an action that the broker takes with its own permissions
// instead of the client's.
func (n *node) brokerCaller(r *server.Request) Caller {
	c := callerOf(r)
	c.Broker = n.authorizer != nil
	return c
}

// forward passes the request to the active controller. As in Kafka, the request is still processed
// if the client disconnects.
func (n *node) forward(ctx context.Context, r *server.Request) {
	n.controller.Do(context.WithoutCancel(ctx), callerOf(r), r.Body, r.Reply)
}
