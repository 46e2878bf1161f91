package controlplane

import (
	"errors"
	"log/slog"

	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/network/peer"
	zksecure "gregor/internal/zookeeper/secure"
)

// ZooKeeperOptions returns the options with which a broker connects to ZooKeeper. A nil dial means
// plain TCP.
func ZooKeeperOptions(v *config.Values, dial peer.Dialer) (zk.Options, error) {
	o, _, err := zooKeeperOptions(v, dial, slog.New(slog.DiscardHandler))
	return o, err
}

func zooKeeperOptions(v *config.Values, dial peer.Dialer, log *slog.Logger) (zk.Options, *zksecure.Dialer, error) {
	dialer, err := zooKeeperDialer(v, log)
	if err != nil {
		return zk.Options{}, nil, err
	}
	dialer.TCP = dial
	if dial == nil {
		dialer.TCP = peer.DialTCP
	}
	z := v.ZooKeeper()
	return zk.Options{
		Connect:           z.Connect,
		SessionTimeout:    z.SessionTimeout,
		ConnectionTimeout: z.ConnectionTimeout,
		MaxInFlight:       z.MaxInFlight,
		OwnZnodes:         v.Bool("zookeeper.set.acl"),
		Logger:            log,
		Identified:        dialer.Authenticates(),
		Dial:              dialer.Dial,
		DialWithoutLogin:  dialer.Connect,
	}, dialer, nil
}

// zooKeeperDialer returns a dialer with the node's TLS and SASL settings for ZooKeeper.
func zooKeeperDialer(v *config.Values, log *slog.Logger) (*zksecure.Dialer, error) {
	dialer, err := zksecure.NewLoggingDialer(v.Static(), log)
	if err == nil && v.Bool("zookeeper.set.acl") && !dialer.Authenticates() {
		err = errors.New(
			"zookeeper.set.acl=true needs a user or a certificate that owns the znodes: add a section Client to the login configuration, or set zookeeper.ssl.keystore.location")
	}
	return dialer, err
}
