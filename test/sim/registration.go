package sim

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	heartbeatEvery = 400 * time.Millisecond
	sessionTimeout = 3 * time.Second
	requestTimeout = 2 * time.Second
)

// registration models how a real broker joins the cluster: it registers, waits until its local
// metadata contains the registration, follows the metadata, and sends heartbeats.
type registration struct {
	p           *process
	incarnation metadata.UUID
	epoch       int64
	following   bool
	fenced      bool
	registering bool
	beating     bool
	reporting   <-chan error // receives the result of the broker's first log reports to the controller
	reported    bool
}

func newRegistration(p *process) *registration {
	r := &registration{p: p, incarnation: ident.NewUUID(), epoch: -1, fenced: true}
	p.after(0, "register", r.register)
	return r
}

func (r *registration) register() {
	p := r.p
	r.registering = true
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.SetVersion(4)
	req.BrokerID, req.ClusterID, req.IncarnationID = p.n.id, clusterID, r.incarnation
	l := kmsg.NewBrokerRegistrationRequestListener()
	l.Name, l.Host, l.Port = "PLAINTEXT", "localhost", uint16(19000+p.n.id)
	req.Listeners = append(req.Listeners, l)
	supported := controller.SupportedFeatures()
	for _, name := range slices.Sorted(maps.Keys(supported)) {
		levels := supported[name]
		f := kmsg.NewBrokerRegistrationRequestFeature()
		f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = name, levels.Min, levels.Max
		req.Features = append(req.Features, f)
	}
	for _, d := range p.dirs.Dirs() {
		req.LogDirs = append(req.LogDirs, d.ID)
	}
	req.PreviousBrokerEpoch = p.dirs.PreviousBrokerEpoch()
	logreport.Announce(req, p.dirs.IntactSince())
	p.ask(req, func(resp kmsg.Response, err error) {
		if err == nil {
			answer := resp.(*kmsg.BrokerRegistrationResponse)
			if err = kerr.ErrorForCode(answer.ErrorCode); err == nil {
				r.epoch = answer.BrokerEpoch
				p.dirs.SetBrokerEpoch(r.epoch)
				p.n.c.w.note(p.n.id, "registered", r.epoch)
				r.registering = false
				if !r.beating {
					r.beating = true
					r.beat()
				}
				return
			}
		}
		p.after(200*time.Millisecond, "register", r.register)
	})
}

// known reports whether image contains the registration of this process.
func (r *registration) known(image *metadata.Image) bool {
	b := image.Broker(r.p.n.id)
	return b != nil && b.Epoch == r.epoch
}

// logsKnown reports whether the broker has told the controller the state of its logs since this
// process started. Until then, the broker must not ask to be unfenced.
func (r *registration) logsKnown() bool {
	if r.reported {
		return true
	}
	if r.reporting == nil {
		r.reporting = r.p.repl.Known(0)
	}
	select {
	case err := <-r.reporting:
		r.reporting = nil
		r.reported = err == nil
		if err != nil && !r.registering {
			r.register()
		}
	default:
	}
	return r.reported
}

func (r *registration) beat() {
	p := r.p
	if !r.following && p.ctrl.Image().Offset() >= r.epoch {
		r.following = true
		p.follow()
	}
	if r.following && r.logsKnown() {
		req := kmsg.NewPtrBrokerHeartbeatRequest()
		req.SetVersion(1)
		req.BrokerID, req.BrokerEpoch = p.n.id, r.epoch
		req.CurrentMetadataOffset = p.ctrl.Image().Offset()
		p.ask(req, func(resp kmsg.Response, err error) {
			if err != nil {
				return
			}
			answer := resp.(*kmsg.BrokerHeartbeatResponse)
			switch kerr.ErrorForCode(answer.ErrorCode) {
			case nil:
				r.fenced = answer.IsFenced
			case kerr.StaleBrokerEpoch, kerr.BrokerIDNotRegistered:
				// A delayed registration of the node's previous process has arrived.
				if !r.registering {
					r.register()
				}
			}
		})
	}
	wait := heartbeatEvery
	if r.fenced {
		wait = 100 * time.Millisecond
	}
	p.after(wait, "heartbeat", r.beat)
}

// ask sends a request to the node that this process believes to be the active controller.
func (p *process) ask(req kmsg.Request, done func(kmsg.Response, error)) {
	leader := p.ctrl.Leader()
	if leader < 0 {
		p.after(50*time.Millisecond, "no controller", func() { done(nil, kerr.NotController) })
		return
	}
	p.n.c.askNode(p.n.id, leader, req, done)
}

// askNode sends a request to the controller of one node. What arrives was encoded and decoded on
// the way.
func (c *cluster) askNode(from, to int32, req kmsg.Request, done func(kmsg.Response, error)) {
	req = transcode(req)
	call(c.net, from, to, kmsg.NameForKey(req.Key()), requestTimeout, func(p *process, reply func(kmsg.Response)) {
		p.ctrl.Do(context.Background(), controller.Caller{Principal: "User:ANONYMOUS", ClientID: "sim"}, req, func(resp kmsg.Response) {
			b := resp.AppendTo(nil)
			fresh := req.ResponseKind()
			if err := fresh.ReadFrom(b); err != nil {
				panic(err)
			}
			reply(fresh)
		})
	}, done)
}

func transcode(req kmsg.Request) kmsg.Request {
	fresh := kmsg.RequestForKey(req.Key())
	if req.Key() == logreport.Key {
		fresh = new(logreport.Request)
	}
	fresh.SetVersion(req.GetVersion())
	if err := fresh.ReadFrom(req.AppendTo(nil)); err != nil {
		panic(err)
	}
	return fresh
}
