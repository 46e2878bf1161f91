package client

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"gregor/internal/cli/profile/store"
	"gregor/internal/cli/tool"
)

const (
	// BootstrapVariable is the environment variable that stands in for --bootstrap-server.
	BootstrapVariable = "GREGOR_BOOTSTRAP_SERVER"
	// BootstrapKey is the client's setting with the addresses of the brokers.
	BootstrapKey = "bootstrap.servers"
)

// activeProfile is the profile that --profile names, or else the current one.
type activeProfile struct {
	store.Profile
	name string
}

// Fill implements [tool.Defaults]. The address is the first of:
//
//  1. --bootstrap-server
//  2. bootstrap.servers in the settings on the command line
//  3. that of --profile
//  4. GREGOR_BOOTSTRAP_SERVER
//  5. that of the current profile
//
// The profile's settings apply only if the profile has every broker of that address. Nothing else
// sets c.profile, and the address does not change afterwards, so the login goes to no other broker.
func (c *Connection) Fill(io tool.IO) (origin string, err error) {
	if c.ignoresEnvironment(io) {
		return "", nil
	}
	variable := ""
	if !c.Profile.Seen() {
		variable = strings.TrimSpace(io.Getenv(BootstrapVariable))
	}
	p, err := c.findProfile(io)
	// A damaged file of profiles must not stop a command that has its address from elsewhere.
	if err != nil && (c.Profile.Seen() || c.isOnlyForRegistry || variable == "" && !c.Bootstrap.Seen() && !c.Sets(BootstrapKey)) {
		return "", err
	}
	if p == nil && variable == "" && !c.isTarget && !c.hasAddressOnlyInSettings() {
		return "", nil
	}
	if p == nil && c.isOnlyForRegistry {
		if variable != defaultBootstrap {
			fmt.Fprintf(io.Err, "WARN %s names no registry, so this command goes to %s. For another, give --url.\n",
				BootstrapVariable, DefaultRegistryURL)
		}
		return "", nil
	}
	own, err := c.ownSettings()
	if err != nil {
		return "", err
	}
	switch {
	case c.Bootstrap.Seen():
	case own[BootstrapKey] != "":
		origin, err = c.supply(BootstrapKey, own[BootstrapKey])
	case variable != "":
		origin, err = c.supply(BootstrapVariable, variable)
	case p != nil:
		origin, err = c.supply("the profile "+p.name, p.Bootstrap)
	}
	if err != nil || p == nil {
		return origin, err
	}
	if !p.hasBrokers(c.Bootstrap.Value()) {
		c.warnOfUnusedProfile(io, "it is for "+p.Bootstrap+", and not for "+c.Bootstrap.Value())
		return origin, nil
	}
	c.profile = p
	return fmt.Sprintf("the profile %s (%s)", p.name, c.Bootstrap.Value()), p.resolveBelow(own, io.Err)
}

// hasAddressOnlyInSettings reports whether the tool would miss its address, although its settings
// have one. A tool with a default address keeps that default, as Kafka's tool does.
func (c *Connection) hasAddressOnlyInSettings() bool {
	return !c.isOnlyForRegistry && c.Bootstrap.Value() == "" && c.Sets(BootstrapKey)
}

func (c *Connection) supply(source, address string) (origin string, err error) {
	c.Bootstrap.Supply(address)
	c.isSupplied = true
	_, err = parseSeeds(source, address)
	return fmt.Sprintf("%s (%s)", source, address), err
}

// ignoresEnvironment reports whether the command line alone says where the tool connects.
func (c *Connection) ignoresEnvironment(io tool.IO) bool {
	if i := slices.IndexFunc(c.alternatives, (*tool.Flag).Seen); i >= 0 {
		c.warnOfUnusedProfile(io, "--"+c.alternatives[i].Name()+" is given")
		return true
	}
	return !c.Profile.Seen() && !c.isTarget && c.IsComplete()
}

func (c *Connection) warnOfUnusedProfile(io tool.IO, reason string) {
	if c.Profile.Seen() {
		fmt.Fprintln(io.Err, tool.Cell("WARN The profile "+c.Profile.Value()+" and its login are not used, because "+reason+"."))
	}
}

// findProfile returns nil if no profile is named or current.
func (c *Connection) findProfile(io tool.IO) (*activeProfile, error) {
	// An unset variable in a script must not select the current profile.
	if c.Profile.Seen() && c.Profile.Value() == "" {
		return nil, tool.Usagef("--profile is empty, so nothing was done")
	}
	file, err := store.Read(store.Path(io.Getenv))
	if err != nil {
		return nil, err
	}
	file.WarnIfOpen(io.Err)
	name := cmp.Or(c.Profile.Value(), file.Current)
	if name == "" {
		return nil, nil
	}
	p, err := file.Get(name)
	if err != nil {
		return nil, err
	}
	return &activeProfile{Profile: p, name: name}, nil
}

// hasBrokers reports whether each address of a list is one of the profile's.
func (p *activeProfile) hasBrokers(list string) bool {
	known, _ := ParseBootstrap(strings.ToLower(p.Bootstrap))
	wanted, err := ParseBootstrap(strings.ToLower(list))
	return err == nil && containsAll(known, wanted)
}

func containsAll(known, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(address string) bool { return !slices.Contains(known, address) })
}

// resolveBelow prepares the profile's settings to be overridden by those of the command line.
func (p *activeProfile) resolveBelow(own map[string]string, warnings io.Writer) (err error) {
	p.Settings, err = ResolveProviders(p.Settings)
	if err != nil {
		return fmt.Errorf("The profile %s cannot be used: %w", p.name, err)
	}
	*p = p.onRouteOf(own, warnings)
	// The settings of a key store or a trust store only make sense together.
	hasKeys := own["ssl.keystore.location"] != "" || own["ssl.keystore.key"] != ""
	hasTrust := own["ssl.truststore.location"] != "" || own["ssl.truststore.certificates"] != ""
	maps.DeleteFunc(p.Settings, func(key, _ string) bool {
		return hasKeys && strings.HasPrefix(key, "ssl.key") || hasTrust && strings.HasPrefix(key, "ssl.truststore.")
	})
	return nil
}

// onRouteOf returns the part of the profile that may be combined with settings of the command line.
//
// If these change the protocol, the identity provider or a proxy, only the addresses are left. A
// mix of both could send the password in clear, or to another server.
func (p *activeProfile) onRouteOf(own map[string]string, warnings io.Writer) activeProfile {
	if len(p.Settings) == 0 && !strings.Contains(p.Registry, "@") {
		return *p
	}
	saved := tool.Merge(map[string]string{"security.protocol": "PLAINTEXT"}, p.Settings)
	for _, key := range slices.Sorted(maps.Keys(own)) {
		if isRoute(key) && !strings.EqualFold(strings.TrimSpace(own[key]), strings.TrimSpace(saved[key])) {
			fmt.Fprintln(warnings,
				tool.Cell("WARN The settings and the login of the profile "+p.name+" are not used, because the command changes "+key+"."))
			return activeProfile{Profile: store.Profile{Bootstrap: p.Bootstrap, Registry: WithoutLogin(p.Registry)}, name: p.name}
		}
	}
	return *p
}

// isRoute reports whether a setting decides which servers see a login.
func isRoute(key string) bool {
	return key == "security.protocol" || strings.HasSuffix(key, ".endpoint.url") ||
		strings.HasPrefix(key, "java.security.krb5.") || strings.Contains(strings.ToLower(key), "proxy")
}
