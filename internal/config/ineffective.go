package config

import (
	"slices"
	"strings"
)

// Like Apache Kafka, gregor ignores a setting that is unknown or whose prefix matches no listener.
// If the setting concerns security, the broker is then less protected than its operator believes.
// The warnings in this file point that out.

// Ignored returns one warning for each known setting that does not have the effect which it asks
// for. The warnings contain no secrets, so a node can show them as its problems.
func (v *Values) Ignored() []Warning {
	list := slices.Concat(v.leftovers, v.authorizerDoubts(), v.openDoubts(), prefixWarnings(v))
	static := v.staticProps()
	for _, name := range sortedKeys(static) {
		if k := Lookup(ScopeBroker, name); k != nil && k.hasLostEffect(v.OnZooKeeper()) {
			list = append(list, Warning{name, "this setting of Apache Kafka 3.x and older has no effect"})
		} else if keyOf(name).refuses(static[name]) && v.whyDormant(name) != "" {
			list = append(list, ignoredBecause(name, v.whyDormant(name)))
		}
	}
	slices.SortStableFunc(list, func(a, b Warning) int { return strings.Compare(a.Key, b.Key) })
	return slices.CompactFunc(list, func(a, b Warning) bool { return a.Key == b.Key })
}

// hasLostEffect reports whether k is a setting of Kafka 3 that this kind of node does not read.
func (k *Key) hasLostEffect(onZooKeeper bool) bool {
	isRead := k.Status == Used && (onZooKeeper || k.Name == "log.message.downconversion.enable")
	return k.Removed && !isRead
}

// mechanisms lists the SASL mechanisms of listeners.
var mechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI"}

// IsAboutSecurity reports whether the name of a setting is about encryption, logins or permissions.
func IsAboutSecurity(name string) bool {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return r < 'a' || r > 'z' })
	return slices.ContainsFunc(words, func(word string) bool {
		return strings.HasPrefix(word, "auth") || slices.Contains(securityWords, word)
	})
}

var securityWords = []string{
	"ssl", "tls", "sasl", "jaas", "oauth", "kerberos", "ldap", "acl", "acls", "security", "super", "principal", "keystore", "truststore",
}

// unknownWarning returns the warning for an unknown setting, and suggests a similar known name if
// there is one.
func unknownWarning(name string) string {
	near := Nearest(ScopeBroker, strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(name)))
	if m := listenerPrefix.FindStringSubmatch(name); m != nil && Nearest(ScopeBroker, m[2]) != "" {
		near = "listener.name." + m[1] + "." + Nearest(ScopeBroker, m[2])
	}
	message := "unknown setting, ignored"
	if IsAboutSecurity(name) || IsAboutSecurity(near) {
		message += ", so it protects nothing"
	}
	if near != "" {
		message += " (is " + near + " meant?)"
	}
	return message
}

// listenerWarning explains why a security setting with the prefix listener.name. is ignored. It
// returns "" if the setting may take effect.
func (v *Values) listenerWarning(name string) string {
	const prefix = "listener.name."
	ls, err := v.Listeners()
	if err != nil || !strings.HasPrefix(strings.ToLower(name), prefix) || !IsAboutSecurity(name) {
		return ""
	}
	known := slices.Concat(ls.Broker, ls.Controller, []Listener{v.ControllerListener()}, v.httpsListeners())
	slices.SortStableFunc(known, func(a, b Listener) int { return len(b.Name) - len(a.Name) })
	simple := strings.NewReplacer("_", ".", "-", ".")
	for _, l := range known {
		rest, ok := strings.CutPrefix(name, prefix+strings.ToLower(l.Name)+".")
		if ok && listenerOverride(prefix+"x."+rest) != nil && (Lookup(ScopeBroker, rest) != nil || !hasOtherListener(known, name, l)) {
			return keyWarning(l, rest)
		}
	}
	for _, l := range known {
		own := prefix + strings.ToLower(l.Name) + "."
		if !strings.HasPrefix(simple.Replace(strings.ToLower(name)), simple.Replace(own)) {
			continue
		}
		rest := strings.ToLower(name[min(len(own), len(name)):])
		meant := own + strings.NewReplacer("scram.sha.", "scram-sha-", "scram_sha_", "scram-sha-").Replace(rest)
		if meant == name {
			return ""
		}
		return "this setting is ignored, so it protects nothing: write " + meant
	}
	if !v.Roles().Broker {
		// A controller often shares its properties file with the brokers, so the setting may be for
		// one of their listeners.
		return ""
	}
	return "this setting is ignored, so it protects nothing: this node has no such listener; the prefix has the name of a listener, not its protocol"
}

// hasOtherListener reports whether a setting with l's prefix is meant for a listener with a longer
// name. For example, a setting that begins with listener.name.sasl.ssl. may be meant for SASL_SSL
// rather than SASL.
func hasOtherListener(known []Listener, name string, l Listener) bool {
	return slices.ContainsFunc(known, func(other Listener) bool {
		dotted := strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(other.Name))
		return len(other.Name) > len(l.Name) && strings.HasPrefix(name, "listener.name."+dotted+".")
	})
}

// keyWarning explains why a setting for listener l is ignored, or returns "". rest is the name
// after the listener's prefix: a key, or a SASL mechanism and a key.
func keyWarning(l Listener, rest string) string {
	const ignored = "this setting is ignored, so it protects nothing: "
	mechanism, key := "", rest
	if Lookup(ScopeBroker, rest) == nil {
		mechanism, key, _ = strings.Cut(rest, ".")
	}
	switch {
	case key == authorizerKey || key == superUsersKey || key == allowEveryoneKey:
		return ignored + "it counts only for all listeners; write " + key
	case mechanism != "" && strings.HasPrefix(key, "ssl."):
		return ignored + "only settings of SASL have a mechanism after the listener"
	case mechanism != "" && !slices.ContainsFunc(mechanisms, func(known string) bool { return strings.ToLower(known) == mechanism }):
		return ignored + "the mechanism must be plain, scram-sha-256, scram-sha-512, oauthbearer or gssapi, in lower case"
	case strings.HasPrefix(key, "ssl.") && !strings.HasSuffix(l.Protocol, "SSL"),
		strings.HasPrefix(key, "sasl.") && !strings.HasPrefix(l.Protocol, "SASL_"):
		return ignored + "listener " + l.Name + " has the protocol " + l.Protocol + "; change it in listener.security.protocol.map"
	}
	return ""
}

// openDoubts warns about global security settings that have no effect, because no listener uses the
// protocol.
func (v *Values) openDoubts() (list []Warning) {
	ls, err := v.Listeners()
	if err != nil || !v.Roles().Broker {
		return nil
	}
	all := slices.Concat(ls.Broker, ls.Controller)
	isSet := func(key string) bool { return v.Source(key) != SourceDefault }
	asksForCertificates := func(l Listener) bool {
		_, own := v.Text(l.prefix() + "ssl.client.auth")
		return l.Protocol == "SSL" || own
	}
	if strings.EqualFold(v.String("ssl.client.auth"), "required") && !slices.ContainsFunc(all, asksForCertificates) {
		list = append(list, Warning{
			"ssl.client.auth",
			"no client needs a certificate: the setting counts only for listeners with the protocol SSL; for SASL_SSL write listener.name.NAME.ssl.client.auth",
		})
	}
	if isSet("sasl.enabled.mechanisms") && !v.usesSASL() && !strings.HasPrefix(v.ControllerListener().Protocol, "SASL_") {
		list = append(list, Warning{
			"sasl.enabled.mechanisms", "no client has to log in: give a listener the protocol SASL_SSL or SASL_PLAINTEXT",
		})
	}
	if v.String("ssl.keystore.location") != "" && v.javaUses()&UsesTLS == 0 {
		list = append(list, Warning{"ssl.keystore.location", "no connection is encrypted: give a listener the protocol SSL or SASL_SSL"})
	}
	return list
}

// authorizerDoubts warns about settings of the authorizer that restrict nobody, because there is no
// authorizer, and about an authorizer of ZooKeeper on controllers.
func (v *Values) authorizerDoubts() (list []Warning) {
	if isZooKeeperAuthorizer(v.String(authorizerKey)) && !v.OnZooKeeper() {
		return []Warning{{authorizerKey, "only the ACLs on the controllers count, and none in ZooKeeper; write " + standardAuthorizer}}
	}
	if v.HasAuthorizer() {
		return nil
	}
	const message = "every client may do everything: without " + authorizerKey + " no permission is checked; set it to " +
		standardAuthorizer + ", or remove this setting"
	if len(v.SuperUsers()) > 0 {
		list = append(list, Warning{superUsersKey, message})
	}
	if v.Source(allowEveryoneKey) != SourceDefault {
		list = append(list, Warning{allowEveryoneKey, message})
	}
	return list
}

// confluentProtections lists the settings that enable security features of Confluent Server. The
// off field is the value that disables the feature, and the instead field is the advice for the
// operator.
var confluentProtections = []struct{ key, off, instead string }{
	{"confluent.authorizer.access.rule.providers", "", "there are no roles; grant ACLs with " + authorizerKey + "=" + standardAuthorizer},
	{"confluent.metadata.server.authentication.method", "NONE", "there is no metadata service; log in with SASL and grant ACLs"},
	{"confluent.metadata.bootstrap.servers", "", "there are no roles; grant ACLs with " + authorizerKey + "=" + standardAuthorizer},
	{"ldap.java.naming.provider.url", "", "no LDAP server is asked; use SCRAM, OAuth or Kerberos"},
	{"confluent.security.event.logger.enable", "false", "use the audit log of this program"},
	{"confluent.security.event.router.config", "", "use the audit log of this program"},
	{"enable.fips", "false", "this program is not validated for FIPS 140"},
}

// checkConfluent refuses settings that enable a security feature of Confluent Server, such as
// role-based access. gregor lacks these features. If it ignored the setting, the operator would
// rely on a protection that does not exist.
func checkConfluent(v *Values) error {
	for _, p := range confluentProtections {
		text := trim(v.staticProps()[p.key])
		onlyACLs := text == "ZK_ACL" || text == "KRAFT_ACL"
		if text != "" && !strings.EqualFold(text, p.off) && !(onlyACLs && v.HasAuthorizer()) {
			return verbatimError(p.key, "%s of Confluent Server is not supported: %s. Then remove the setting", p.key, p.instead)
		}
	}
	return nil
}
