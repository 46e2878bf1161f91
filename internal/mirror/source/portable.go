package source

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	registry "gregor/internal/registry/client"
)

// Portable returns the properties that the brokers store for the file at path. notes are sentences
// for the user, also after an error, whose cause they may name.
//
// The brokers do not have the files of this machine, so stores become PEM text, and a JAAS file
// becomes sasl.jaas.config. References to config providers stay, for the brokers to resolve, unless
// they are needed to open a store.
func Portable(path string, java jvm.Options) (props map[string]string, notes []string, err error) {
	file, err := config.ReadProperties(path)
	if err != nil {
		return nil, nil, err
	}
	for name, value := range file {
		file[name] = strings.TrimSpace(value)
	}
	c := &conversion{file: file, java: java, local: maps.Clone(file), stored: map[string]string{}}
	config.AddJava(c.local, java)
	for _, step := range []func() error{c.choose, c.checkJava, c.inlineStores, c.inlineLogin, c.noteBrokerNeeds, c.try} {
		if err := step(); err != nil {
			return nil, c.notes, fmt.Errorf("%s: %w", path, err)
		}
	}
	return c.stored, c.notes, nil
}

// conversion is the state of [Portable].
type conversion struct {
	file   map[string]string
	java   jvm.Options
	local  map[string]string // file, with Java's options
	stored map[string]string
	notes  []string

	useTLS, useSASL bool // at the source's brokers
	registryTLS     bool
	needsBroker     bool // the settings refer to files or providers that only the brokers have
}

func (c *conversion) note(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf(format, args...))
}

// reference matches ${provider:...}, but not a shell's ${NAME:-default}.
var reference = regexp.MustCompile(`\$\{[^}:]+:[^}-][^}]*\}`)

// choose checks the settings, and keeps those that matter for reaching the source.
func (c *conversion) choose() (err error) {
	c.useTLS, c.useSASL, err = clientconfig.Protocol(c.file)
	if err != nil {
		return err
	}
	filled := maps.Clone(c.local)
	for name, value := range c.file {
		filled[name] = reference.ReplaceAllString(value, "value")
	}
	if err := checkSecurity(filled); err != nil {
		return err
	}
	url := c.file[registry.URLKey]
	c.registryTLS = strings.Contains(strings.ToLower(url), "https://") || reference.MatchString(url)
	unknown, withoutTLS, withoutSASL := clientconfig.Unused(c.file)
	for name, value := range c.file {
		switch {
		case config.IsJava(name), slices.Contains(unknown, name):
		case name == "security.protocol", name == "client.id", name == "config.literal.keys",
			strings.HasPrefix(name, "ssl.") && c.useTLS,
			strings.HasPrefix(name, "sasl.") && c.logsIn(),
			registry.IsSetting(name) && url != "":
			c.stored[name] = value
		}
	}
	if len(unknown) > 0 {
		c.note("Kafka's clients do not know these settings, so they have no effect: %s.", strings.Join(unknown, ", "))
	}
	if len(withoutTLS) > 0 {
		c.note("The connections to the source are not encrypted in spite of %s. Set security.protocol to SSL or SASL_SSL.",
			strings.Join(withoutTLS, ", "))
	}
	if len(withoutSASL) > 0 && !c.logsIn() {
		c.note("The brokers do not log in at the source in spite of %s. Set security.protocol to SASL_SSL or SASL_PLAINTEXT.",
			strings.Join(withoutSASL, ", "))
	}
	return nil
}

// logsIn reports whether the sasl.* settings are used, at the source's brokers or its registry.
func (c *conversion) logsIn() bool {
	inherits := func(key string) bool {
		return strings.HasSuffix(c.file[key], "_INHERIT") || strings.HasSuffix(c.file[registry.Prefix+key], "_INHERIT")
	}
	return c.useSASL || c.file[registry.URLKey] != "" && (inherits(registry.BasicSourceKey) || inherits(registry.BearerSourceKey))
}

// inlinedJava has the prefixes of the Java properties that the conversion itself honours.
var inlinedJava = []string{"javax.net.ssl.", sasl.LoginConfigKey, "login.config.url.", "policy."}

// checkJava reports the other Java properties that the tool would honour. They count for a whole
// process, so the brokers use their own.
func (c *conversion) checkJava() error {
	uses := config.ClientUses(c.local)
	if c.registryTLS {
		uses |= config.UsesTLS
	}
	if _, err := config.CheckJava(c.local, uses); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(c.local)) {
		k := config.LookupJava(name)
		isInlined := slices.ContainsFunc(inlinedJava, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		if k == nil || !config.IsJava(name) || k.Status != config.Used || k.Subject&uses == 0 || isInlined {
			continue
		}
		if _, inFile := c.file[name]; inFile {
			return fmt.Errorf("%s counts for a whole process, not for one mirror; remove it here, and set it where the brokers start", name)
		}
		c.note("The Java option %s is not stored. If the mirror needs it, set it where the brokers start.", name)
	}
	return nil
}

func (c *conversion) inlineStores() error {
	if c.useTLS {
		if err := c.inlineStoresBelow(""); err != nil {
			return err
		}
	}
	if c.registryTLS {
		if err := c.inlineStoresBelow(registry.Prefix); err != nil {
			return fmt.Errorf("%sssl.*: %w", registry.Prefix, err)
		}
	}
	return nil
}

// inlineStoresBelow converts the stores of the settings whose names begin with prefix + "ssl.".
func (c *conversion) inlineStoresBelow(prefix string) error {
	own := clientconfig.Below(c.stored, prefix)
	for name, value := range clientconfig.Below(c.local, "javax.net.ssl.") {
		own["javax.net.ssl."+name] = value
	}
	needed := slices.Collect(maps.Keys(own))
	needed = slices.DeleteFunc(needed, func(name string) bool { return !strings.HasPrefix(name, "javax.") || c.file[name] == "" })
	for location, names := range tls.StoreKeys {
		if own[location] != "" {
			needed = append(needed, names...)
		}
	}
	if err := c.resolve(own, needed); err != nil {
		return err
	}
	keyBefore := own["ssl.keystore.key"]
	warnings, err := tls.InlineStores(own, prefix != "")
	if err != nil {
		return err
	}
	for _, text := range warnings {
		c.note("%s.", text)
	}
	if own["ssl.keystore.key"] != keyBefore {
		c.note("The private key of the key store is stored without a password in the cluster's metadata. "+
			"To avoid that, set %sssl.keystore.key to a ${provider:...} reference instead.", prefix)
	}
	maps.DeleteFunc(c.stored, func(name, _ string) bool { return strings.HasPrefix(name, prefix+"ssl.") })
	for name, value := range clientconfig.Below(own, "ssl.") {
		c.stored[prefix+"ssl."+name] = value
	}
	return nil
}

// resolve replaces the references in the named settings with the config providers of the file.
func (c *conversion) resolve(settings map[string]string, names []string) error {
	for _, name := range names {
		if !reference.MatchString(settings[name]) {
			continue
		}
		one := maps.Clone(c.file)
		maps.DeleteFunc(one, func(key, _ string) bool { return !config.IsProviderKey(key) && key != "config.literal.keys" })
		one[name] = settings[name]
		one, err := config.ResolveClient(one, c.java)
		if err == nil {
			err = config.CheckPlaceholder(one, name)
		}
		if err != nil {
			return err
		}
		settings[name] = one[name]
	}
	return nil
}

// inlineLogin turns the login module of a JAAS file into sasl.jaas.config.
func (c *conversion) inlineLogin() error {
	text := c.stored["sasl.jaas.config"]
	if _, err := sasl.ParseJAAS(text); !c.logsIn() || err != nil && reference.MatchString(text) {
		return nil // Only the brokers can tell what the references mean.
	}
	modules, _, err := clientconfig.Modules(c.local)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(modules, c.isInUse)
	if at < 0 {
		return nil
	}
	m := modules[at]
	if text == "" {
		c.stored["sasl.jaas.config"] = sasl.FormatJAAS(m)
	}
	for _, option := range []string{"keyTab", "ticketCache", "ssl.truststore.location", "ssl.keystore.location"} {
		if m.Options[option] != "" {
			c.noteFile(m.Options[option], "the option "+option+" of the login module")
		}
	}
	return nil
}

// isInUse reports whether a module of a JAAS section is for the configured login.
func (c *conversion) isInUse(m sasl.LoginModule) bool {
	switch mechanism := clientconfig.Mechanism(c.file); {
	case mechanism == sasl.GSSAPI && c.useSASL:
		return strings.HasSuffix(m.Class, ".Krb5LoginModule")
	case mechanism == sasl.OAuthBearer:
		return m.Class == sasl.OAuthModule
	}
	_, err := sasl.CredentialsOf(m)
	return err == nil || m.Class == sasl.OAuthModule && !c.useSASL
}

func (c *conversion) noteFile(path, setting string) {
	c.needsBroker = true
	c.note("Each broker needs the file %s, which %s names.", path, setting)
}

// noteBrokerNeeds tells the user which files and config providers the brokers must have.
func (c *conversion) noteBrokerNeeds() error {
	var referring []string
	for _, name := range slices.Sorted(maps.Keys(c.stored)) {
		value := c.stored[name]
		if reference.MatchString(value) {
			referring = append(referring, name)
		}
		isFileURL := strings.HasSuffix(name, ".endpoint.url") && strings.HasPrefix(value, "file:")
		if isFileURL || strings.HasSuffix(name, "ssl.crl.location") && value != "" {
			c.noteFile(value, name)
		}
	}
	if len(referring) > 0 {
		c.needsBroker = true
		c.note("Each broker resolves the references in %s with its own config.providers.", strings.Join(referring, ", "))
	}
	if c.useSASL && clientconfig.Mechanism(c.file) == sasl.GSSAPI && c.stored["sasl.jaas.config"] != "" {
		c.needsBroker = true
		c.note("Each broker needs a krb5.conf that has the source's realm, and the keytab or the ticket cache of the login.")
	}
	asksProvider := strings.HasPrefix(c.stored["sasl.oauthbearer.token.endpoint.url"], "https:")
	if asksProvider && c.local["javax.net.ssl.trustStore"] != "" {
		c.note("For the identity provider the brokers use their own javax.net.ssl.trustStore, not that of this machine.")
	}
	return nil
}

// try loads the stored settings as a broker will, if that is possible on this machine.
func (c *conversion) try() error {
	if c.needsBroker {
		return nil
	}
	_, err := Dialer(c.stored, nil, slog.New(slog.DiscardHandler))
	if err == nil && c.stored[registry.URLKey] != "" {
		_, err = registry.FromProperties(c.stored, nil, io.Discard)
	}
	return err
}
