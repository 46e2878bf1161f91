package broker

import (
	"context"
	"log/slog"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/auth/login"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/controller/forward"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"
	"gregor/internal/storage/log/logdirs"
)

// ControllerOptions configures a ControllerListener. All fields are required, except
// AfterPublished, Private, Loggers, Dial, Logins, Logger, Now, and those whose comments give a
// default or a meaning for nil.
type ControllerOptions struct {
	NodeID    int32
	ClusterID string
	Config    *config.Live
	// Image returns the newest metadata image.
	Image      func() *metadata.Image
	Controller interface {
		LocalController
		KRaftVersion() int16
	}
	// AfterPublished delays the response to a request that changes the metadata, until this node
	// has applied the change. See [forward.Direct].
	AfterPublished func(limit time.Duration, then func())

	Quorum   Quorum
	Private  []PrivateAPI
	AskNodes AskNodes
	Loggers  Loggers
	Dial     peer.Dialer // connects to brokers to check whether they are alive; nil: TCP
	// Logins is the SASL state that all servers of the node share, such as the keys for verifying
	// OAuth tokens. If it is nil, each listener loads its own keys when a login needs them.
	Logins *login.Shared
	// Authorizer decides what clients may do. If it is nil, everything is allowed.
	Authorizer *acl.Authorizer
	// Denials receives the log lines about denied requests. The default is Logger.
	Denials *slog.Logger
	Audit   *audit.Log // nil disables the audit log
	Logger  *slog.Logger
	Now     func() time.Time
}

// Quorum contains the operations on the metadata log that a controller listener offers to other
// nodes.
type Quorum interface {
	ApacheVoters
	journal.Quorum
	Status() journal.Status
}

// ControllerListener serves a node's controller listeners. Its clients are brokers, other
// controllers, and tools that are run with --bootstrap-controller.
type ControllerListener struct {
	controlPlane
	quorum   Quorum
	failures health.Recent // recent failures, for ReportProblems
}

// NewController returns a ControllerListener. It accepts no connections until Serve is called.
func NewController(o ControllerOptions) *ControllerListener {
	n := node{
		nodeID: o.NodeID, clusterID: o.ClusterID, config: o.Config, image: o.Image, loggers: o.Loggers,
		kraftVersion: o.Controller.KRaftVersion, authorizer: o.Authorizer, denials: o.Denials, audit: o.Audit, log: o.Logger, now: o.Now,
	}
	n.askNodes = o.AskNodes
	n.setDefaults()
	n.quotas = newQuotas(o.Config.Load())
	l := &ControllerListener{controlPlane: newControlPlane(n, o.Controller, o.Dial), quorum: o.Quorum}
	l.controller = forward.Direct{Local: o.Controller, AfterPublished: o.AfterPublished}
	l.table = l.tableOf(append(l.apis(), privateAPIs(o.Private)...))
	l.apiKeys = apiKeysOf(l.table, false)
	l.apiKeysWithOld = apiKeysOf(l.table, true)
	l.enveloped = l.table
	logins := login.NewTable(o.Config, o.Logins, l.log)
	l.server = server.New(server.Options{
		Config: o.Config, APIs: l.table, MaxConnections: logdirs.MaxConnections,
		Login: l.loginsFrom(logins), IsDeleted: deletedIn(logins), Authorize: l.beforeHandler(),
		OnLogin: l.onLogin(), IsFromNode: l.recognizeNodes(),
		Quota: workQuota{l.quotas.worked, l.now}, Logger: l.log,
	})
	l.watch.server = l.server
	return l
}

// Close stops accepting connections. Until ctx ends, it still answers the requests that were
// already read. It then closes every connection and waits for all goroutines.
func (l *ControllerListener) Close(ctx context.Context) error { return l.server.Close(ctx) }
