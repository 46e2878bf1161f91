package controlplane

import (
	"errors"

	"gregor/internal/config"
	"gregor/internal/journal/zk"
	"gregor/internal/peer"
	zksecure "gregor/internal/zookeeper/secure"
)

// ZooKeeperOptions returns how a broker with these settings connects to ZooKeeper. dial is nil for TCP.
func ZooKeeperOptions(v *config.Values, dial peer.Dialer) (zk.Options, error) {
	dialer, err := zooKeeperDialer(v)
	if err != nil {
		return zk.Options{}, err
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
		Dial:              dialer.Dial,
	}, nil
}

// zooKeeperDialer reads how this node connects to ZooKeeper: TLS and a login.
func zooKeeperDialer(v *config.Values) (*zksecure.Dialer, error) {
	settings := zksecure.Settings{Section: v.String("zookeeper.sasl.clientconfig"), Value: func(key string) (string, bool) {
		if v.Source(key) == config.SourceDefault {
			return "", false
		}
		return v.Text(key)
	}}
	if v.Bool("zookeeper.sasl.client") {
		settings.LoginConfig = v.String("java.security.auth.login.config")
	}
	dialer, err := zksecure.NewDialer(settings)
	if err == nil && v.Bool("zookeeper.set.acl") && !dialer.Authenticates() {
		err = errors.New("zookeeper.set.acl=true needs a user or a certificate that owns the znodes: add a section Client to the login configuration, or set zookeeper.ssl.keystore.location")
	}
	return dialer, err
}
