package container

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// listener has its name and protocol in upper case. Package config checks them later.
type listener struct{ name, protocol string }

func (l listener) usesTLS() bool  { return strings.HasSuffix(l.protocol, "SSL") }
func (l listener) usesSASL() bool { return strings.HasPrefix(l.protocol, "SASL_") }
func (l listener) prefix() string { return "listener.name." + strings.ToLower(l.name) + "." }

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ';' || r <= ' ' })
}

// listeners returns those of this node, and those at which it reaches the controllers.
func (s *Settings) listeners() []listener {
	return s.listenersIn(cmp.Or(s.Properties["listeners"], "PLAINTEXT") + "," + s.Properties["controller.listener.names"])
}

// listenersIn returns the listeners of a list of names or addresses.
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

// deriveListeners opens the ports of the advertised listeners, if a variable names only those.
func (s *Settings) deriveListeners() {
	if variable := s.variables["advertised.listeners"]; variable != "" && s.Properties["listeners"] == "" {
		host := regexp.MustCompile(`://[^,]*:`)
		s.set("listeners", host.ReplaceAllString(s.Properties["advertised.listeners"], "://0.0.0.0:"), variable)
	}
}

// requireCertificates honours ssl.client.auth=required in a variable that has one underscore where the name of its listener needs two
// or three. Other such variables only get a warning: the images ignore them, and here they could replace a stricter setting.
func (s *Settings) requireCertificates() {
	const key = "ssl.client.auth"
	for _, l := range s.listeners() {
		misspelled := strings.NewReplacer("_", ".", "-", ".").Replace(l.prefix()) + key
		variable := s.variables[misspelled]
		if variable != "" && misspelled != l.prefix()+key && strings.EqualFold(strings.TrimSpace(s.Properties[misspelled]), "required") {
			s.setDefault(l.prefix()+key, "required", variable)
			delete(s.Properties, misspelled)
			s.warn(variable, "listener "+l.name+" requires certificates, although Apache Kafka's image ignores this spelling; write __ for _ and ___ for - in the name of a listener")
		}
	}
}

// refusePlaintext honours a variable of Bitnami's older images.
func (s *Settings) refusePlaintext(env map[string]string) error {
	const variable = "ALLOW_PLAINTEXT_LISTENER"
	if env[variable] == "" || isYes(env[variable]) {
		return nil
	}
	for _, l := range s.listeners() {
		if !l.usesTLS() && !l.usesSASL() && !s.isController(l) {
			return fmt.Errorf("%s is not yes, but listener %s has neither TLS nor a login; give it the protocol SSL, SASL_SSL or SASL_PLAINTEXT", variable, l.name)
		}
	}
	return nil
}

func isYes(value string) bool {
	return slices.Contains([]string{"yes", "true", "1"}, strings.ToLower(strings.TrimSpace(value)))
}

func sortedNames(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
