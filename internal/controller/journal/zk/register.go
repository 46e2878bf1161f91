package zk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/neterr"
	"gregor/internal/controller/journal/zk/transport"
	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"

	gozk "github.com/go-zookeeper/zk"
)

// BrokerInfo describes a broker in /brokers/ids.
type BrokerInfo struct {
	ID        int32
	Endpoints []metadata.Endpoint // advertised addresses
	Rack      string
	// Directory is the id of a log directory that this process has locked, or "". If an earlier
	// process registered with the same directory, it must be dead, because it would otherwise still
	// hold the lock.
	Directory string
	// Dial connects to the address of an earlier process with this broker id, to check whether that
	// process still runs. The default is plain TCP.
	Dial peer.Dialer
}

// ErrInUse is returned if a running process has registered the same broker id.
var ErrInUse = errors.New("the broker id is in use")

// registration is the content of this broker's znode. It is kept to create the znode again in each
// new ZooKeeper session.
type registration struct {
	info BrokerInfo
	data []byte
}

// process is the data of a broker's znode below processesPath. It names a log directory that the
// broker's most recently registered process had locked. If a new process holds that lock, the old
// one must be dead.
type process struct {
	Version   int    `json:"version"`
	Directory string `json:"directory"`
}

func brokerPath(id int32) string  { return path.Join(brokerIDsPath, strconv.Itoa(int(id))) }
func processPath(id int32) string { return path.Join(processesPath, strconv.Itoa(int(id))) }

// Register creates the znode of this broker in /brokers/ids, and creates it again in each later
// session.
//
// If the znode exists and its process is dead, Register replaces it. If that process is running,
// Register returns ErrInUse with its address. If neither can be proven, Register waits for the
// other session to expire, and returns ErrInUse if it does not.
func (c *Client) Register(ctx context.Context, info BrokerInfo) error {
	r := &registration{info: info, data: zkdata.BrokerJSON(info.Rack, info.Endpoints, c.o.Now().UnixMilli())}
	for {
		s, err := c.live(ctx)
		if err != nil {
			return err
		}
		err = c.register(ctx, s, r, c.o.SessionTimeout+2*time.Second)
		if errors.Is(err, errSessionOver) {
			continue
		}
		if err != nil {
			return fmt.Errorf("znode %s: %w", c.path(brokerPath(info.ID)), err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.closed {
			return ErrClosed
		}
		c.regs = append(c.regs, r)
		// An earlier process with this broker id may have been the active controller. The
		// registration above has succeeded, so the earlier process is dead. Try to become the
		// controller now.
		for _, e := range c.engines {
			e.Campaign()
		}
		c.wg.Go(func() { c.reregister(r, s) })
		return nil
	}
}

// IsRegistered asks ZooKeeper whether a broker has its znode. It returns false if there is no
// answer before ctx ends.
func (c *Client) IsRegistered(ctx context.Context, id int32) bool {
	s, err := c.live(ctx)
	if err == nil {
		_, err = s.get(ctx, brokerPath(id))
	}
	return err == nil
}

// reregister registers the broker again after a session has ended.
func (c *Client) reregister(r *registration, s *session) {
	for {
		select {
		case <-s.over:
		case <-c.ctx.Done():
			return
		}
		next, err := c.live(c.ctx)
		if err != nil {
			return
		}
		s = next
		for {
			// If another process has taken over the broker id, do not displace it. This broker
			// registers again when that process has ended.
			err := c.register(c.ctx, s, r, 0)
			c.noteResult(brokerPath(r.info.ID), err)
			if err == nil {
				c.log.Info("registered again in ZooKeeper", "broker", r.info.ID)
			}
			if err == nil || ended(err) {
				break
			}
			c.log.Error("cannot register this broker in ZooKeeper again, retrying; another process may use the same broker.id",
				"broker", r.info.ID, "error", err)
			select {
			case <-time.After(registerRetryPause):
			case <-s.over:
			case <-c.ctx.Done():
				return
			}
		}
	}
}

const registerRetryPause = 5 * time.Second

// register creates the broker's znode in the session s. If another session owns the znode and its
// process may be running, register waits up to timeout for that session to end.
func (c *Client) register(ctx context.Context, s *session, r *registration, timeout time.Duration) error {
	p := brokerPath(r.info.ID)
	if err := s.readOwners(ctx); err != nil {
		return err
	}
	if err := s.ensure(ctx, brokerIDsPath, nil); err != nil {
		return err
	}
	var deadline time.Time
	for {
		old, err := s.getW(ctx, p)
		if err != nil && !errors.Is(err, gozk.ErrNoNode) {
			return err
		}
		var write ops
		switch {
		case err != nil: // there is no znode
		case old.stat.EphemeralOwner == s.id():
			return nil // an earlier attempt created the znode, but its response was lost
		default:
			dead, where, err := c.isDead(ctx, s, r, old)
			if err != nil {
				return err
			}
			if where != "" {
				return fmt.Errorf("%w: broker.id=%d is registered by a process that answers at %s; stop it, or give this broker its own id",
					ErrInUse, r.info.ID, where)
			}
			if !dead {
				if deadline.IsZero() {
					deadline = time.Now().Add(timeout)
					c.log.Info("waiting for the end of an earlier session of this broker", "broker", r.info.ID, "timeout", timeout)
				}
				if wait := time.Until(deadline); wait <= 0 || !waitFor(ctx, old.watch, wait) {
					if err := ctx.Err(); err != nil {
						return err
					}
					return fmt.Errorf(
						"%w: broker.id=%d is registered by another session, 0x%x, which has not ended: %s; stop the other process, or wait until its session has expired",
						ErrInUse, r.info.ID, old.stat.EphemeralOwner, old.data)
				}
				continue
			}
			c.log.Info("replacing the registration of a dead process of this broker", "broker", r.info.ID)
			write = append(write, s.delete(p, old.stat.Version))
		}
		if err := c.recordProcess(ctx, s, r); err != nil {
			return err
		}
		_, err = s.try(ctx, append(write, s.create(p, r.data, gozk.FlagEphemeral)))
		switch {
		case err == nil:
			return nil
		case isConflict(err):
			continue // another process was faster: check again
		case answered(err) || ended(err):
			return err
		}
		if err := s.await(ctx); err != nil {
			return err
		}
	}
}

// waitFor reports whether a watch fired in time.
func waitFor(ctx context.Context, watch <-chan gozk.Event, limit time.Duration) bool {
	select {
	case <-watch:
		return true
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return false
}

// isDead finds out whether the process that registered a broker is dead. If the process is running,
// isDead also returns its address.
func (c *Client) isDead(ctx context.Context, s *session, r *registration, old znode) (dead bool, where string, err error) {
	if r.info.Directory != "" {
		n, err := s.get(ctx, processPath(r.info.ID))
		if err != nil && !errors.Is(err, gozk.ErrNoNode) {
			return false, "", err
		}
		var was process
		if err == nil && json.Unmarshal(n.data, &was) == nil && was.Directory == r.info.Directory {
			return true, "", nil
		}
	}
	var v struct {
		Endpoints []string `json:"endpoints"`
	}
	if json.Unmarshal(old.data, &v) != nil {
		return false, "", nil
	}
	dial, refused := r.info.Dial, 0
	if dial == nil {
		dial = peer.DialTCP
	}
	for _, url := range v.Endpoints {
		_, addr, _ := strings.Cut(url, "://")
		for _, own := range r.info.Endpoints {
			if zkdata.Address(own) == addr {
				return true, "", nil // this process listens at the old process's address
			}
		}
		limit, cancel := context.WithTimeout(ctx, transport.MinDialTimeout)
		conn, err := dial(limit, addr)
		cancel()
		if err == nil {
			_ = conn.Close()
			return false, addr, nil
		}
		if neterr.IsRefused(err) {
			refused++
		}
	}
	return refused > 0 && refused == len(v.Endpoints), "", nil
}

// recordProcess stores the id of this broker's log directory in ZooKeeper. A later process that
// holds the lock on the same directory can then conclude that this process is dead.
func (c *Client) recordProcess(ctx context.Context, s *session, r *registration) error {
	if r.info.Directory == "" {
		return nil
	}
	data, err := json.Marshal(process{layoutVersion, r.info.Directory})
	if err != nil {
		return err
	}
	p := processPath(r.info.ID)
	if err := s.ensure(ctx, p, data); err != nil {
		return err
	}
	_, err = ask(ctx, s, func() (*gozk.Stat, error) { return s.conn.Set(c.path(p), data, anyVersion) })
	return err
}
