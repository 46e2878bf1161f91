package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/cli/container/images"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/zookeeper"
)

// ZooKeeper is the configuration of a ZooKeeper server.
type ZooKeeper struct {
	*Settings
	Config *zookeeper.Config
}

// ZooKeeper derives the settings of a ZooKeeper server.
func (c *Container) ZooKeeper(ctx context.Context) (*ZooKeeper, error) {
	if err := c.readJavaEnv(ctx); err != nil {
		return nil, err
	}
	z := &ZooKeeper{Settings: c.newSettings()}
	for _, step := range []func() error{z.readProperties, z.readServers, z.placeData, z.parse, z.addUsers} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	if len(z.Config.Whitelist) == 0 {
		// ZooKeeper 3.4 answered all commands, and health checks rely on these. The commands that
		// tell about clients are added only if anybody may use the server anyway.
		z.Config.Whitelist = []string{"ruok", "isro"}
		if ProtectionOf(z.Config) == (ZooKeeperProtection{}) {
			z.Config.Whitelist = append(z.Config.Whitelist, "stat", "mntr", "conf")
		}
	}
	return z, z.checkOtherFiles(images.ZooKeeper)
}

func (z *ZooKeeper) readProperties() error {
	err := z.readFileVariables(func(name string) bool {
		_, isListed := images.BitnamiZooKeeper.Renamed[name]
		return isListed || name == "JVMFLAGS"
	})
	if err != nil {
		return err
	}
	if err := z.addMountedFile(images.ZooKeeper); err != nil {
		return err
	}
	for _, variable := range sortedNames(z.env) {
		if err := z.addVariable(variable); err != nil {
			return err
		}
	}
	for entry := range strings.FieldsSeq(z.env["ZOO_CFG_EXTRA"]) {
		key, value, _ := strings.Cut(strings.Trim(entry, `"'`), "=")
		z.set(key, value, "ZOO_CFG_EXTRA")
	}
	if !isNo(cmp.Or(z.env["ZOO_TLS_CLIENT_ENABLE"], "no")) {
		z.set("secureClientPort", cmp.Or(z.env["ZOO_TLS_PORT_NUMBER"], "3181"), "ZOO_TLS_CLIENT_ENABLE")
	}
	if isYes(z.env["ZOO_ENABLE_PROMETHEUS_METRICS"]) {
		z.setDefault("metricsProvider.className", zookeeper.PrometheusProvider, "")
	}
	return nil
}

func (z *ZooKeeper) addVariable(variable string) error {
	prefix, name, _ := strings.Cut(variable, "_")
	value := z.env[variable]
	if prefix != "ZOO" && prefix != "ZOOKEEPER" || value == "" || z.isServiceLink(variable) {
		return nil
	}
	key, isListed := renamed(images.ZooKeeper, variable)
	if !isListed {
		key = zookeeper.SettingNamed(name)
	}
	switch {
	case key != "":
		if strings.Contains(name, "ENABLE") && (isYes(value) || isNo(value)) { // Bitnami's image writes yes and no.
			value = fmt.Sprint(isYes(value))
		}
		z.set(key, value, variable)
	case isListed:
	case config.IsAboutSecurity(name) && !isNo(value):
		return fmt.Errorf("%s asks for protection, but is not a setting of ZooKeeper; correct or remove the variable", variable)
	default:
		z.warn(variable, "unknown setting, ignored")
	}
	return nil
}

func (z *ZooKeeper) parse() (err error) {
	// With a port for TLS alone, no other port may be opened. Only Bitnami's image always has both.
	if z.Properties["secureClientPort"] == "" || z.variables["secureClientPort"] == "ZOO_TLS_CLIENT_ENABLE" {
		z.setDefault("clientPort", "2181", "")
	}
	z.Config, err = zookeeper.ParseProperties(z.Properties, jvm.Read(jvm.ZooKeeperServer, z.getenv))
	if err != nil {
		return z.Explain(err)
	}
	return nil
}

// addUsers applies the variables with which Bitnami's image asks for logins.
func (z *ZooKeeper) addUsers() error {
	names, passwords := splitList(z.env["ZOO_SERVER_USERS"]), splitList(z.env["ZOO_SERVER_PASSWORDS"])
	secure := &z.Config.Secure
	switch {
	case isNo(cmp.Or(z.env["ZOO_ENABLE_AUTH"], "no")):
		if isNo(z.env["ALLOW_ANONYMOUS_LOGIN"]) && len(secure.RequiredSchemes) == 0 {
			return errors.New("ALLOW_ANONYMOUS_LOGIN forbids clients without a login, but none is required: set ZOO_ENABLE_AUTH=yes")
		}
		if len(names) > 0 && z.env["ZOO_ENABLE_AUTH"] == "" {
			return errors.New("ZOO_SERVER_USERS alone would serve clients without a login: set ZOO_ENABLE_AUTH to yes, or to no")
		}
		return nil
	case len(names) != len(passwords) || len(names) == 0 && secure.LoginConfig == "":
		return fmt.Errorf("ZOO_ENABLE_AUTH asks for logins, but ZOO_SERVER_USERS has %d users and ZOO_SERVER_PASSWORDS %d passwords: "+
			"name at least one user, and give each a password", len(names), len(passwords))
	}
	secure.Users = map[string]string{}
	for i, name := range names {
		if placeholder, found := properties.Placeholder(passwords[i]); found {
			return fmt.Errorf("ZOO_SERVER_PASSWORDS has %s, which nothing has replaced; give user %s a password", placeholder, name)
		}
		secure.Users[name] = passwords[i]
	}
	secure.SASLACL = true
	if len(secure.RequiredSchemes) == 0 {
		secure.RequiredSchemes = []string{"sasl"}
	}
	return nil
}
