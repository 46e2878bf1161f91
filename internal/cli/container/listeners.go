package container

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/config"
)

// listener is a listener's name and security protocol, in upper case. Package config validates them
// later.
type listener struct{ name, protocol string }

func (l listener) usesTLS() bool  { return strings.HasSuffix(l.protocol, "SSL") }
func (l listener) usesSASL() bool { return strings.HasPrefix(l.protocol, "SASL_") }
func (l listener) prefix() string { return config.ListenerPrefix(l.name) }

// splitList is like properties.List, but also splits at semicolons and white space.
func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ';' || r <= ' ' })
}

// listeners returns the node's own listeners, and the listeners through which it reaches the
// controllers.
func (s *Settings) listeners() []listener {
	return s.listenersIn(cmp.Or(s.Properties["listeners"], "PLAINTEXT") + "," + s.Properties["controller.listener.names"])
}

// listenersIn parses a comma-separated list of listeners, each given as NAME or NAME://host:port.
func (s *Settings) listenersIn(list string) []listener {
	protocols := map[string]string{}
	for pair := range strings.SplitSeq(strings.ToUpper(s.Properties["listener.security.protocol.map"]), ",") {
		name, protocol, _ := strings.Cut(pair, ":")
		protocols[strings.TrimSpace(name)] = strings.TrimSpace(protocol)
	}
	var all []listener
	for _, entry := range splitList(strings.ToUpper(list)) {
		name, _, _ := strings.Cut(entry, ":")
		l := listener{name, cmp.Or(protocols[name], name)}
		if !slices.Contains(all, l) {
			all = append(all, l)
		}
	}
	return all
}

func (s *Settings) isController(l listener) bool {
	return slices.Contains(splitList(strings.ToUpper(s.Properties["controller.listener.names"])), l.name)
}

// deriveListeners supplies a default for the "listeners" setting if an environment variable sets
// advertised.listeners. The default binds the advertised ports on all interfaces.
func (s *Settings) deriveListeners() {
	if variable := s.variables["advertised.listeners"]; variable != "" && s.Properties["listeners"] == "" {
		host := regexp.MustCompile(`://[^,]*:`)
		s.set("listeners", host.ReplaceAllString(s.Properties["advertised.listeners"], "://0.0.0.0:"), variable)
	}
}

// requireCertificates applies a listener's ssl.client.auth=required even if the environment
// variable does not escape the listener's name. For example, it accepts MY_TLS where the correct
// spelling is MY__TLS (for MY_TLS) or MY___TLS (for MY-TLS).
//
// Any other variable with this mistake is ignored, as in Kafka's container images, and causes a
// warning. Applying it could weaken security.
func (s *Settings) requireCertificates() {
	const key = "ssl.client.auth"
	for _, l := range s.listeners() {
		misspelled := strings.NewReplacer("_", ".", "-", ".").Replace(l.prefix()) + key
		variable := s.variables[misspelled]
		if variable != "" && misspelled != l.prefix()+key && strings.EqualFold(strings.TrimSpace(s.Properties[misspelled]), "required") {
			s.setDefault(l.prefix()+key, "required", variable)
			delete(s.Properties, misspelled)
			s.warn(variable, "listener "+l.name+
				" requires certificates, although Apache Kafka's image ignores this spelling; write __ for _ and ___ for - in the name of a listener")
		}
	}
}

// refusePlaintext rejects plaintext broker listeners if ALLOW_PLAINTEXT_LISTENER, a variable of
// Bitnami's older images, forbids them.
func (s *Settings) refusePlaintext() error {
	const variable = "ALLOW_PLAINTEXT_LISTENER"
	if s.env[variable] == "" || isYes(s.env[variable]) {
		return nil
	}
	for _, l := range s.listeners() {
		if !l.usesTLS() && !l.usesSASL() && !s.isController(l) {
			return fmt.Errorf(
				"%s is not yes, but listener %s has neither TLS nor a login; give it the protocol SSL, SASL_SSL or SASL_PLAINTEXT",
				variable, l.name)
		}
	}
	return nil
}

func isYes(value string) bool {
	return slices.Contains([]string{"yes", "true", "1"}, strings.ToLower(strings.TrimSpace(value)))
}

func isNo(value string) bool {
	return slices.Contains([]string{"no", "false", "0"}, strings.ToLower(strings.TrimSpace(value)))
}

func sortedNames(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
