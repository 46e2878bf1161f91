package membership

import (
	"context"

	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
	"gregor/internal/controller"
	"gregor/internal/controller/forward"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/network/listeners"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/log/logdirs"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RegistrationOptions holds the dependencies of a broker's [Registration].
type RegistrationOptions struct {
	To    forward.Controller // sends requests to the active controller
	Image func() *metadata.Image
	Dirs  *logdirs.Dirs
	// BrokerAddr returns the address where a registered broker listens for other brokers.
	BrokerAddr func(id int32) (string, error)
	// LostZooKeeper reports whether the broker no longer receives metadata, and so must be fenced.
	LostZooKeeper func() bool
	// WriteBarrier finds the end of the metadata log by committing a harmless write. It is used if
	// the controller's heartbeat responses do not report the end.
	WriteBarrier WriteBarrier
	// Obstacle returns why there is no connection to the active controller, or "".
	Obstacle func() string
	// UnreachedLeaders returns the leaders that this broker should fetch from, but cannot connect
	// to.
	UnreachedLeaders func() []int32
	// HasBlockedListener reports whether one of this broker's listeners refuses new connections.
	HasBlockedListener func() bool
	// Announced lists extra names to add to the supported features in the broker's registration.
	// They are not real features, and the controller never finalizes a level for them. They only
	// tell other nodes about this broker.
	Announced []string
	// Standing holds the callbacks with which the broker detects that it no longer gets metadata
	// updates. If it is nil, the broker always trusts its metadata.
	Standing *Standing
}

// NewRegistration prepares the registration of this broker, without sending anything yet.
func (m *Member) NewRegistration(o RegistrationOptions) *Registration {
	g := &Registration{
		to: o.To, id: m.id.NodeID, live: m.o.Live, log: m.o.Logger, image: o.Image, cordoned: o.Dirs.Cordoned,
		dirs:          func() [][16]byte { return offlineDirs(o.Dirs) },
		onAttempt:     m.stateWriter.registering,
		inUse:         func(ctx context.Context) error { return m.idInUse(ctx, o.BrokerAddr) },
		fail:          m.o.Fail,
		lostZooKeeper: o.LostZooKeeper,
		barriers:      &barriers{write: o.WriteBarrier},
		soon:          m.heartbeatSoon,
		obstacle:      o.Obstacle,
		unreached:     o.UnreachedLeaders,
		isBlocked:     o.HasBlockedListener,
		standing:      o.Standing,
		waits:         m.waits,
		problems:      m.o.Problems,
	}
	g.onEpoch = func(r KnownRegistration) {
		o.Dirs.SetBrokerEpoch(r.BrokerEpoch)
		m.stateWriter.registered(r)
	}
	g.request = func() *kmsg.BrokerRegistrationRequest { return m.registrationRequest(o.Dirs, o.Announced) }
	g.hung.dirs = o.Dirs
	g.epoch.Store(-1)
	m.o.Problems.Watch(g.reportContact)
	return g
}

// HeartbeatNow sends the next heartbeat of this broker without waiting for the interval. Does
// nothing if this node is not a broker.
func (m *Member) HeartbeatNow() { wake.Up(m.heartbeatSoon) }

func (m *Member) registrationRequest(dirs *logdirs.Dirs, announced []string) *kmsg.BrokerRegistrationRequest {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.SetVersion(4)
	req.BrokerID, req.ClusterID = m.id.NodeID, m.id.ClusterID
	req.IncarnationID = ident.NewUUID()
	if !m.imported.IsZero() {
		// The migration from Apache Kafka has already registered this broker. Reuse that
		// incarnation id, so that the broker stays in its ISRs.
		req.IncarnationID = m.imported
	}
	for _, a := range m.o.Listeners.Advertised() {
		l := kmsg.NewBrokerRegistrationRequestListener()
		l.Name, l.Host, l.Port, l.SecurityProtocol = a.Name, a.Host, uint16(a.Port), int16(listeners.SecurityProtocol(a))
		req.Listeners = append(req.Listeners, l)
	}
	for name, r := range controller.SupportedFeatures() {
		f := kmsg.NewBrokerRegistrationRequestFeature()
		f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = name, r.Min, r.Max
		req.Features = append(req.Features, f)
	}
	for _, name := range announced {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: name, MaxSupportedVersion: 1})
	}
	if rack := m.o.Live.Load().String("broker.rack"); rack != "" {
		req.Rack = &rack
	}
	for _, d := range dirs.Dirs() {
		if d.Err == nil {
			req.LogDirs = append(req.LogDirs, d.ID)
		}
	}
	req.PreviousBrokerEpoch = dirs.PreviousBrokerEpoch()
	logreport.Announce(req, dirs.IntactSince())
	schemausage.Announce(req, m.o.Live.Load())
	controller.AnnounceCase(req, dirs.IgnoresCase())
	return req
}

// idInUse sends a Hello to the address that is registered for this broker's id. It returns an error
// only if another process responds with that id, because a missing response proves nothing.
func (m *Member) idInUse(ctx context.Context, brokerAddr func(id int32) (string, error)) error {
	addr, err := brokerAddr(m.id.NodeID)
	if err != nil || addr == m.o.Listeners.Addr(m.o.Listeners.Configured.InterBroker) {
		return nil
	}
	who, err := asker{dial: m.o.Listeners.DialBrokers, self: m.Hello}.hello(ctx, addr)
	if err != nil || who.NodeID != m.id.NodeID || who.ClusterID != m.id.ClusterID || who.Process == m.Hello().Process {
		return nil
	}
	return inUseAt(m.id.NodeID, addr).err()
}

func offlineDirs(dirs *logdirs.Dirs) (ids [][16]byte) {
	for _, id := range dirs.Offline() {
		if id != [16]byte{} {
			ids = append(ids, id)
		}
	}
	return ids
}

// RegisterController registers this controller's listeners and features with the active controller
// (KIP-919). It returns at once, and retries in the background.
func (m *Member) RegisterController(to forward.Controller) {
	ctx := m.ctx
	if !m.o.Live.Load().Roles().Controller || len(m.o.Listeners.AdvertisedController()) == 0 {
		return
	}
	m.background.Go(func() {
		for {
			req := kmsg.NewPtrControllerRegistrationRequest()
			req.ControllerID, req.IncarnationID = m.id.NodeID, m.who.Load().Process
			for _, a := range m.o.Listeners.AdvertisedController() {
				l := kmsg.NewControllerRegistrationRequestListener()
				l.Name, l.Host, l.Port, l.SecurityProtocol = a.Name, a.Host, uint16(a.Port), int16(listeners.SecurityProtocol(a))
				req.Listeners = append(req.Listeners, l)
			}
			for name, r := range controller.SupportedFeatures() {
				f := kmsg.NewControllerRegistrationRequestFeature()
				f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = name, r.Min, r.Max
				req.Features = append(req.Features, f)
			}
			logreport.AnnounceController(req)
			announced := map[string]string{metadata.TrashRetentionKey: m.o.Live.Load().Static()[metadata.TrashRetentionKey]}
			for _, name := range metadata.NodeFeatures(announced) {
				req.Features = append(req.Features, kmsg.ControllerRegistrationRequestFeature{Name: name, MaxSupportedVersion: 1})
			}
			resp, err := forward.Ask[*kmsg.ControllerRegistrationResponse](ctx, to, req)
			if err == nil {
				err = kerr.ErrorForCode(resp.ErrorCode)
			}
			if err == nil || ctx.Err() != nil {
				return
			}
			m.o.Logger.Debug("controller registration failed, retrying", "error", err.Error())
			if !clock.Sleep(ctx, registerRetry) {
				return
			}
		}
	})
}
