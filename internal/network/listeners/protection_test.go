package listeners

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/test/kit"
)

func jaasSection(prefix, users string) string {
	return prefix + "KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required " + users + "; };\n"
}

// protectedPair is a broker whose listeners IN and OUT have their users in one JAAS file.
type protectedPair struct {
	t    *testing.T
	jaas string
	live *config.Live
	set  *Set
}

func newProtectedPair(t *testing.T, jaas string) *protectedPair {
	p := &protectedPair{t: t, jaas: filepath.Join(t.TempDir(), "jaas.conf")}
	p.write(jaas)
	static, _, err := config.ParseBroker(map[string]string{
		"listeners":                            "NODES://localhost:1,IN://localhost:2,OUT://localhost:3",
		"inter.broker.listener.name":           "NODES",
		"listener.security.protocol.map":       "NODES:PLAINTEXT,IN:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms":              "PLAIN",
		"sasl.mechanism.inter.broker.protocol": "PLAIN",
		"java.security.auth.login.config":      p.jaas,
		protectionKey:                          "OUT:IN",
	})
	kit.Must(t, err)
	p.live = config.NewLive(static)
	p.set = kit.MustGet(New(Options{Live: p.live, Logger: slog.New(slog.DiscardHandler)}))
	p.set.BrokerLogins.Of("IN") // the first client
	return p
}

func (p *protectedPair) write(jaas string) { kit.Must(p.t, os.WriteFile(p.jaas, []byte(jaas), 0o600)) }

func (p *protectedPair) changeRetention() {
	kit.Must(p.t, p.live.Update(nil, map[string]string{"log.retention.ms": "5000"}))
}

func (p *protectedPair) wantBlocked(when string, want bool) {
	p.t.Helper()
	blocked, reported := p.live.Blocked("OUT"), false
	p.set.ReportProblems(func(problem health.Problem) { reported = reported || problem.Subject == subjectOf("OUT") })
	if blocked != want || reported != want {
		p.t.Errorf("%s: blocked is %v and reported is %v, want %v", when, blocked, reported, want)
	}
	if got := p.set.BlocksBrokerListener(); got != want {
		p.t.Errorf("%s: the heartbeats report a block: %v", when, got)
	}
}

var jaasFiles = struct{ equal, stricterInside string }{
	jaasSection("", `user_a="new"`),
	jaasSection("", `user_a="old"`) + jaasSection("in.", `user_a="new"`),
}

func TestMissingJAASFileNeitherClosesNorOpensTheOuterListener(t *testing.T) {
	for _, c := range []struct{ before, after string }{
		{jaasFiles.equal, jaasFiles.stricterInside},
		{jaasFiles.stricterInside, jaasFiles.equal},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProtectedPair(t, c.before)
			kit.Must(t, os.Remove(p.jaas))
			p.changeRetention()
			p.wantBlocked("without the file", c.before != jaasFiles.equal)
			p.write(c.after)
			time.Sleep(time.Second)
			p.wantBlocked("with the next file", c.after != jaasFiles.equal)
		})
	}
}

func TestOuterListenerOpensOnlyWhenItsCorrectionIsInForce(t *testing.T) {
	p := newProtectedPair(t, jaasFiles.stricterInside)
	p.write(jaasFiles.equal)
	p.wantBlocked("with the logins of the old file", true)
	p.changeRetention()
	p.wantBlocked("with the logins of the new file", false)
}

// A controller stores these settings without asking the broker.
func TestOuterListenerWithInvalidLoginsClosesWhenTheInnerOnesChange(t *testing.T) {
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule "
	p := newProtectedPair(t, jaasFiles.equal)
	for _, step := range []struct {
		inner, outer string
		blocked      bool
	}{
		{"required user_a=old;", "required user_a=old;", false},
		{"required user_a=old;", "mistyped user_a=old;", false},
		{"required user_a=new;", "mistyped user_a=new;", true},
		{"required user_a=new;", "mistyped again;", true},
		{"required user_a=new;", "required user_a=new;", false},
	} {
		kit.Must(t, p.live.Update(nil, map[string]string{
			"listener.name.in.plain.sasl.jaas.config":  module + step.inner,
			"listener.name.out.plain.sasl.jaas.config": module + step.outer,
		}))
		p.wantBlocked(step.outer, step.blocked)
	}
}
