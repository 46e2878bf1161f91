package harness

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gregor/bench/load"
	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls/issue"

	"github.com/twmb/franz-go/pkg/kadm"
)

// guardedCases names the cases that can run with TLS or a login.
var guardedCases = []string{"large", "medium", "small", "fetch"}

// guarded is a broker with a second listener, which the load uses.
type guarded struct {
	Instance
	clients string // the address of the second listener
	dial    load.Dialer
}

// startGuarded starts a broker with a separate listener for the load. Topics are created over the
// plain listener.
func startGuarded(ctx context.Context, s Server, c Config, protocol string, dial load.Dialer, lines ...string) (*guarded, error) {
	clients := fmt.Sprintf("localhost:%d", c.Port+2)
	c.Extra = slices.Concat(c.Extra, []string{
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d,CLIENTS://%s", c.Port, c.Port+1, clients),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:" + protocol,
		"inter.broker.listener.name=PLAINTEXT",
	}, lines)
	i, err := s.Start(ctx, c)
	if err != nil {
		return nil, err
	}
	return &guarded{i, clients, dial}, nil
}

// TLS is a server whose clients use TLS, with the protocols and cipher suites that it has by
// default.
type TLS struct{ Server }

func (s TLS) Name() string     { return s.Server.Name() + "-tls" }
func (s TLS) Has(c *Case) bool { return slices.Contains(guardedCases, c.Name) }

func (s TLS) Start(ctx context.Context, c Config) (Instance, error) {
	store, err := WriteCertificate(c.Dir)
	if err != nil {
		return nil, err
	}
	dial := load.DialTLS(&tls.Config{InsecureSkipVerify: true}) //nolint:gosec // the handshake is not what is measured
	return startGuarded(ctx, s.Server, c, "SSL", dial, "ssl.keystore.type=PEM", "ssl.keystore.location="+store)
}

// WriteCertificate writes a key and its certificate as a key store.
func WriteCertificate(dir string) (file string, err error) {
	pair, err := issue.Host(nil, pkix.Name{CommonName: "localhost"},
		[]string{"localhost"}, time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour))
	if err != nil {
		return "", err
	}
	text, err := pair.KeyStore()
	if err != nil {
		return "", err
	}
	file = filepath.Join(dir, "server.pem")
	return file, errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(file, text, 0o600))
}

// LoginUser is the user name of the clients of a Login.
const LoginUser = "bench"

// Login is a server whose clients log in with SCRAM, may do what ACLs allow, and have quotas that
// they do not reach.
type Login struct{ Server }

func (s Login) Name() string { return s.Server.Name() + "-login" }
func (s Login) Has(c *Case) bool {
	return c.Paired || slices.Contains(guardedCases, c.Name) || slices.Contains([]string{"rolling", "compacting", "consumers"}, c.Name)
}

func (s Login) Start(ctx context.Context, c Config) (Instance, error) {
	user := sasl.Credentials{User: LoginUser, Password: rand.Text()}
	g, err := startGuarded(ctx, s.Server, c, "SASL_PLAINTEXT", load.DialLogin(sasl.ScramSHA512, user),
		"sasl.enabled.mechanisms="+sasl.ScramSHA512,
		"listener.name.clients.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS")
	if err != nil {
		return nil, err
	}
	if err := allow(ctx, g.Addrs(), user); err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

// allow makes a user who may write and read the topics and groups of the cases.
func allow(ctx context.Context, addrs []string, user sasl.Credentials) error {
	a, err := newAdmin(addrs)
	if err != nil {
		return err
	}
	defer a.close()
	users, err := a.adm.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: user.User, Mechanism: kadm.ScramSha512, Iterations: sasl.MinIterations, Password: user.Password},
	})
	if err == nil {
		err = users.Error()
	}
	if err != nil {
		return fmt.Errorf("create user %s: %w", user.User, err)
	}
	acls := kadm.NewACLs().Allow("User:"+user.User).AllowHosts().Topics("bench").Groups("bench").
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpWrite, kadm.OpRead)
	made, err := a.adm.CreateACLs(ctx, acls)
	for _, one := range made {
		err = errors.Join(err, one.Err)
	}
	if err != nil {
		return fmt.Errorf("allow user %s to use the topics: %w", user.User, err)
	}
	set, err := a.adm.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user.User}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e12}, {Key: "consumer_byte_rate", Value: 1e12}},
	}})
	for _, one := range set {
		err = errors.Join(err, one.Err)
	}
	if err != nil {
		return fmt.Errorf("give user %s quotas: %w", user.User, err)
	}
	return nil
}
