package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
	"gregor/internal/web"
)

// listenWeb opens web.listener before the other parts start, so that /health answers during a long recovery.
func (n *Node) listenWeb(ctx context.Context, v *config.Values) error {
	text := v.String("web.listener")
	if text == "" {
		if v.String("web.console") != "off" {
			return errors.New("web.console needs web.listener, such as http://localhost:8092")
		}
		return nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || strings.TrimSuffix(text, "/") != u.Scheme+"://"+u.Host {
		return fmt.Errorf("web.listener=%s: write it as http://HOST:PORT or https://HOST:PORT; without a host it listens on all addresses", text)
	}
	l := config.Listener{Name: "WEB", Protocol: "PLAINTEXT", Host: u.Hostname()}
	if l.Port, _ = strconv.Atoi(u.Port()); u.Scheme == "https" {
		l.Protocol = "SASL_SSL" // so only listener.name.web.ssl.client.auth asks clients for certificates
		if slices.ContainsFunc(slices.Concat(n.ls.Broker, n.ls.Controller), func(other config.Listener) bool { return other.Name == l.Name }) {
			return errors.New("web.listener with https uses the settings listener.name.web.*, so no other listener may be named WEB; rename it")
		}
	}
	if err := n.secure.prepare(l); err != nil {
		return fmt.Errorf("web.listener: %w", err)
	}
	port, err := new(net.ListenConfig).Listen(ctx, "tcp", u.Host)
	if err != nil {
		return fmt.Errorf("cannot open web.listener=%s: %w; choose another port", text, err)
	}
	n.webURL = u.Scheme + "://" + net.JoinHostPort(cmp.Or(l.Host, "localhost"), strconv.Itoa(port.Addr().(*net.TCPAddr).Port))
	o := web.Options{Metrics: n.scrape, Health: n.Err, Ready: n.readiness, Logger: n.log}
	if v.Bool("web.debug.enable") {
		o.Logs = n.logs.Keep()
	}
	if usesTLS(l) {
		o.TLS = n.secure.server(l).HTTPS()
	}
	n.web = web.Serve(port, o)
	return nil
}

// startWeb adds what needs a running node.
func (n *Node) startWeb(ctx context.Context, v *config.Values) error {
	if n.web == nil {
		return nil
	}
	if err := n.openMetrics(ctx); err != nil {
		return err
	}
	if n.roles.Broker && v.String("web.console") != "off" {
		console, err := n.newConsole(v)
		if err != nil {
			return err
		}
		if console != nil {
			n.web.SetConsole(console)
		}
	}
	n.running.Store(true)
	n.log.Info("serving HTTP", "url", n.webURL, "console", v.String("web.console"))
	return nil
}

// WebURL returns the address of web.listener, or "".
func (n *Node) WebURL() string { return n.webURL }
