package console

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/pages"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
)

// loginCooldown is the minimum pause after each login attempt, which slows down password guessing.
const loginCooldown = 500 * time.Millisecond

// PasswordMechanisms returns those of a listener's SASL mechanisms that the console can use, the
// strongest first.
func PasswordMechanisms(enabled []string) []string {
	return slices.DeleteFunc([]string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}, func(m string) bool {
		return !slices.Contains(enabled, m)
	})
}

func mechanism(name, user, password string) sasl.Mechanism {
	switch name {
	case "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	}
	return plain.Auth{User: user, Pass: password}.AsMechanism()
}

// wantedPage returns the page to open after a login. Anybody can put an address into a link to the
// login form, so the result is built anew from the path of a route, and never leads to another
// site.
func (c *Console) wantedPage(address string) string {
	wanted, err := url.Parse(address)
	if err != nil || !slices.ContainsFunc(c.routes, func(r pages.Route) bool { return r.Path == wanted.Path }) {
		return "/"
	}
	// A download would leave the login form on the screen.
	query := view.Without(wanted.Query(), "download", "export")
	return strings.TrimSuffix(wanted.Path+view.With(query), "?")
}

// loginURL returns the address of a login form that leads back to the page of r.
func (c *Console) loginURL(r *http.Request) string {
	wanted := c.wantedPage(r.URL.RequestURI())
	address := view.URL("/login", "next", wanted)
	if wanted == "/" || len(address) > maxQueryBytes {
		return "/login"
	}
	return address
}

func loginPage(r *http.Request, problem string) *view.Page {
	form := view.Act("login", "Log in", "Use the name and password of a Kafka user.",
		view.Input("user", "User", r.PostForm.Get("user"), ""), view.Password(), view.Hidden("next", r.FormValue("next")))
	form.Title = ""
	return &view.Page{Title: "Log in", Problem: problem, Sections: []view.Section{form}}
}

// connect logs in to the broker with each mechanism in turn, and returns the authenticated client.
func (c *Console) connect(ctx context.Context, user, password string) (*cluster.Client, error) {
	if user == "" || password == "" {
		return nil, kerr.SaslAuthenticationFailed
	}
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	// The user's own mechanisms come first, or the broker would count a failed login for a right
	// password. A wrong one still takes all, so that its time does not tell which users exist.
	own := lists.Filter(c.o.Mechanisms, c.o.PasswordVersion(user).Has)
	for _, name := range lists.Distinct(append(own, c.o.Mechanisms...)) {
		kafka, err := cluster.New(c.o.Addr, c.o.Dial, mechanism(name, user, password))
		if err != nil {
			return nil, err
		}
		if _, err = kafka.Request(ctx, kmsg.NewPtrDescribeClusterRequest()); err == nil {
			return kafka, nil
		}
		kafka.Close()
		if !errors.Is(err, kerr.SaslAuthenticationFailed) && !errors.Is(err, kerr.UnsupportedSaslMechanism) {
			return nil, err
		}
	}
	return nil, kerr.SaslAuthenticationFailed
}

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	user := r.PostForm.Get("user")
	// Read the version before the login, so that a change during the login ends the session.
	version := c.o.PasswordVersion(user)
	var kafka *cluster.Client
	var err error
	if !c.logins.run(r.Context(), loginCooldown, func() { kafka, err = c.connect(r.Context(), user, r.PostForm.Get("password")) }) {
		busy(w)
		return
	}
	c.auditLogin(r, user, err)
	if err != nil {
		c.o.Logger.Warn("console login failed", "user", view.Line(user, 100), "from", r.RemoteAddr, "error", view.Line(err.Error(), 500))
		if errors.Is(err, kerr.SaslAuthenticationFailed) {
			c.write(w, http.StatusForbidden, loginPage(r, "The name or the password is wrong."))
		} else {
			c.write(w, http.StatusBadGateway, loginPage(r, "The console cannot reach its broker. The broker's log says why."))
		}
		return
	}
	c.sessions.end(c.token(r))
	// This cannot fail, because the options were validated when the console was created.
	schemas, _ := c.o.Registry.forUser(user, r.PostForm.Get("password"), c.schemaCache)
	token, ok := c.sessions.add(user, version, kafka, schemas)
	if !ok {
		kafka.Close()
		c.write(w, http.StatusTooManyRequests, loginPage(r, "Too many users are logged in. Try later, or at another broker."))
		return
	}
	http.SetCookie(w, c.cookie(token))
	http.Redirect(w, r, c.wantedPage(r.FormValue("next")), http.StatusSeeOther)
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	c.sessions.end(c.token(r))
	expired := c.cookie("")
	expired.MaxAge = -1
	http.SetCookie(w, expired)
	http.Redirect(w, r, "/login", http.StatusSeeOther)
}

// cookie returns the session cookie. Its name differs per broker, because browsers share cookies
// among all ports of a host.
func (c *Console) cookie(token string) *http.Cookie {
	name := fmt.Sprintf("gregor-%08x", crc32.ChecksumIEEE([]byte(c.o.Addr)))
	if c.o.HTTPS {
		name = "__Host-" + name
	}
	return &http.Cookie{Name: name, Value: token, Path: "/", HttpOnly: true, Secure: c.o.HTTPS, SameSite: http.SameSiteStrictMode}
}

func (c *Console) token(r *http.Request) string {
	if cookie, err := r.Cookie(c.cookie("").Name); err == nil {
		return cookie.Value
	}
	return ""
}

// sessionOf returns the request's session, or nil if the user must log in. A session ends when its
// user is deleted or gets another password, even if its connections to the brokers are still open.
func (c *Console) sessionOf(r *http.Request) *session {
	if c.open != nil {
		return c.open
	}
	s := c.sessions.use(c.token(r))
	if s != nil && s.password != c.o.PasswordVersion(s.user) {
		c.sessions.end(c.token(r))
		return nil
	}
	return s
}
