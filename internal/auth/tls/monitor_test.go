package tls

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/test/kit"
)

func lasting(days int) change {
	return func(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(0, 0, days) }
}

// withoutSerials reports the monitor's problems without the certificates' serial numbers, which are
// random.
func withoutSerials(m *Monitor) func(health.Report) {
	return func(report health.Report) {
		m.ReportProblems(func(p health.Problem) {
			p.Subject, _, _ = strings.Cut(p.Subject, " (serial")
			report(p)
		})
	}
}

func monitorOf(e Endpoint) *Monitor {
	m := NewMonitor(slog.New(slog.DiscardHandler))
	m.Add("it", e)
	return m
}

func TestWhichCertificatesAreAProblem(t *testing.T) {
	root := newAuthority(nil, "root", lasting(1000))
	own := newIdentity(root, "own", lasting(365))
	old := newAuthority(nil, "old", expired)
	ending := newAuthority(nil, "ending", lasting(2))
	renewed := certify(nil, "ending", ending.key, asAuthority, lasting(1000))
	var public []*identity
	for i := range 150 {
		public = append(public, newAuthority(nil, fmt.Sprint("public ", i), lasting(10*i-20), func(c *x509.Certificate) {
			c.NotBefore = time.Unix(0, 0)
		}))
	}
	for name, c := range map[string]struct {
		own     *identity
		trusted []*identity
		want    []string
	}{
		"31 days": {newIdentity(root, "own", lasting(31)), []*identity{root}, nil},
		"29 days": {
			newIdentity(root, "own", lasting(29)), []*identity{root}, []string{"certificate_expiring certificate CN=own"},
		},
		"2 days": {
			newIdentity(root, "own", lasting(2)), []*identity{root}, []string{"certificate_expiry_imminent certificate CN=own"},
		},
		"expired": {
			newIdentity(root, "own", expired), []*identity{root}, []string{"certificate_expiry_imminent certificate CN=own"},
		},
		"an intermediate authority": {
			newIdentity(newAuthority(root, "middle", lasting(20)), "own", lasting(365)),
			[]*identity{root}, []string{"certificate_expiring authority CN=middle"},
		},
		"the own authority": {
			newIdentity(ending, "own", lasting(365)), []*identity{root, ending},
			[]string{"certificate_expiry_imminent authority CN=ending"},
		},
		"the same in a public store": {
			newIdentity(ending, "own", lasting(365)), append(public, ending), []string{"certificate_expiry_imminent authority CN=ending"},
		},
		"the only authority":    {own, []*identity{ending}, []string{"certificate_expiry_imminent authority CN=ending"}},
		"a renewed authority":   {newIdentity(ending, "own", lasting(365)), []*identity{ending, renewed}, nil},
		"a forgotten authority": {own, []*identity{root, old}, []string{"certificate_expiring authority CN=old"}},
		"a public store":        {own, append([]*identity{root}, public...), nil},
	} {
		t.Run(name, func(t *testing.T) {
			settings := settingsOf(c.own, root, "ssl.truststore.certificates", certificatesPEM(c.trusted...))
			kit.ExpectProblems(t, withoutSerials(monitorOf(quietServer(t, settings))), c.want...)
			kit.ExpectProblems(t, withoutSerials(monitorOf(mustClient(t, settings))), c.want...)
		})
	}
	t.Run("a public authority that a client depends on", func(t *testing.T) {
		server := quietServer(t, settingsOf(own, root, "ssl.truststore.certificates", certificatesPEM(public...)))
		if _, err := visit(t, server, showing(newIdentity(public[4], "client"))); err != nil {
			t.Fatal(err)
		}
		kit.ExpectProblems(t, withoutSerials(monitorOf(server)), "certificate_expiring authority CN=public 4")
	})
}

// A certificate is about to expire, and no client connects. The monitor must still log a warning
// once a day, and update the problems that it reports when the key store file changes.
func TestMonitorFollowsTheStores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := newAuthority(nil, "root", lasting(1000))
		path := filepath.Join(t.TempDir(), "own.pem")
		replace := func(text string) {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			<-time.After(2 * monitorEvery)
		}
		replace(newIdentity(root, "own", lasting(10)).storePEM())
		settings := props("ssl.keystore.type", "PEM", "ssl.keystore.location", path)
		var out kit.Buffer
		m := NewMonitor(slog.New(slog.NewTextHandler(&out, nil)))
		m.Add("listener A", quietServer(t, settings))
		m.Add("client", mustClient(t, settings))
		m.Start()
		defer m.Stop()
		<-time.After(time.Minute)
		// Pause the monitor, because polling the files for a simulated day would take real seconds.
		m.Stop()
		<-time.After(remindEvery)
		m.Start()
		<-time.After(time.Minute)
		if n := strings.Count(out.String(), "used by client, listener A"); n != 2 {
			t.Errorf("got %d warnings in a day and two minutes, want 2:\n%s", n, &out)
		}
		const expiring = "certificate_expiring certificate CN=own"
		replace("half a file")
		kit.ExpectProblems(t, withoutSerials(m), expiring, "tls_not_reloaded client", "tls_not_reloaded listener A")
		replace(newIdentity(root, "own", lasting(365)).storePEM())
		kit.ExpectProblems(t, withoutSerials(m))
	})
}
